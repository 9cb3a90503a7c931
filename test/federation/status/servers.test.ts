/** Goal: whatever the facts about servers are, no remedy starts, removes or gives up one that runs. */

import { expect, test } from 'vitest';
import { remedyText } from '../../../src/base/shell/remedy.ts';
import type { StatusSources } from '../../../src/federation/status/server-report.ts';
import { explainMissingLeader, judgeServer } from '../../../src/federation/status/servers.ts';
import { ServerStatus } from '../../../src/model/federation/federation-status.ts';
import { Store, type StoreSource } from '../../../src/state/store/store.ts';

const SOURCES = {
  datacenter: 'east',
  node: 'e1',
  renews: true,
  store: new Store() as StoreSource,
} as StatusSources;

function combineFacts(Node: string): readonly ServerStatus[] {
  return ['alive', 'failed', 'unseen'].flatMap((Status) =>
    ['works', 'tls-fails', ''].flatMap((Connection) =>
      ['voter', 'none'].map((Vote) => ServerStatus.of({ Node, Status, Connection, Vote })),
    ),
  );
}

function runs({ Status, Connection }: ServerStatus): boolean {
  return Status === 'alive' || Connection !== '';
}

test('a server that shows any sign of life is neither started nor removed', () => {
  const faults = combineFacts('e2')
    .filter(runs)
    .flatMap((server) =>
      [null, 0, 7200].map(
        (ClockOffsetSeconds) =>
          judgeServer(SOURCES, { ...server, ClockOffsetSeconds }, 'no answer')[0]?.Fault,
      ),
    );
  for (const fault of faults) expect(fault?.Remedy).not.toMatch(/\bstart\b|expel/i);
  expect(new Set(faults.map((fault) => fault?.ID))).toEqual(
    new Set(['server.clock', 'server.isolated', 'server.lost', 'server.tls']),
  );
});

test('a datacenter without a leader waits only for voters that are away, and only if it needs them', () => {
  const first = ServerStatus.of({ Node: 'e1', Status: 'alive', Vote: 'voter' });
  for (const second of combineFacts('e2')) {
    for (const third of combineFacts('e3')) {
      const servers = [first, second, third];
      const voters = servers.filter(({ Vote }) => Vote === 'voter');
      const lacksMajority = voters.filter(runs).length <= voters.length / 2;
      const remedy = remedyText(explainMissingLeader('east', servers).remedy);
      expect(remedy.includes('peers.json')).toBe(lacksMajority);
      expect(remedy.includes('mobius join')).toBe(lacksMajority);
      for (const server of servers) {
        expect(remedy.includes(server.Node)).toBe(
          lacksMajority && voters.includes(server) && !runs(server),
        );
      }
    }
  }
});
