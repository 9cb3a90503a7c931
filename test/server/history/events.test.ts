/** Which of the states that a server observes become events, and at which time. */

import { describe, expect, it } from 'vitest';
import { writeResult } from '../../../src/federation/backups/records.ts';
import type { BackupSettings } from '../../../src/federation/backups/settings.ts';
import type { State } from '../../../src/federation/changes/subjects.ts';
import { writeCharter } from '../../../src/federation/charter/charter.ts';
import { writeSharedSecrets } from '../../../src/federation/secrets/shared-secrets.ts';
import { CARequest, CARoot } from '../../../src/model/ca/connect-ca.ts';
import { Move } from '../../../src/model/federation/charter.ts';
import { EventNotes, storedSubjects } from '../../../src/server/history/events.ts';
import { COMMAND_TYPES } from '../../../src/state/fsm/command-types.ts';
import { T0 } from './builders.ts';
import { started } from './server.ts';

async function setUp() {
  const server = await started();
  const sources = {
    ...{ datacenter: 'dc1', store: server.store, term: () => 3 },
    backups: { directory: '', s3: { url: '' } } as BackupSettings,
    isServer: (node: string) => node === 'server',
  };
  const [subject] = storedSubjects(sources);
  const states = () => [...(subject?.states() ?? [])];
  return { server, subject, states, notes: new EventNotes(server.history, sources) };
}

function state(Kind: string, Name: string, stage: string, more: Partial<State> = {}): State {
  return {
    ...{ Datacenter: 'dc1', Kind, Name, stage, key: `${Kind} ${Name}` },
    ...{ Node: '', Service: '', Health: 'passing', Text: '', ...more },
  };
}

describe('the store', () => {
  it.each([
    ['b1', '', state('backup', 'local', 'b1', { Text: 'The backup b1 is saved in local.' })],
    [
      'b1',
      'a.b is full.',
      state('backup', 'local', 'failed', {
        Text: 'A backup to local has failed: a.b is full.',
        Health: 'critical',
      }),
    ],
  ])('shows the backup %s with the error %j', async (Name, error, shown) => {
    const { server, states } = await setUp();
    expect(states()).toEqual([]);
    const stores = [
      { Store: 'local', Name, Error: error, Warning: '', Lack: '', Remark: '', CurrentMs: 0 },
    ];
    await writeResult(server.raftApply, { served: 0, atMs: 0, failures: 0, digest: '', stores });
    expect(states()).toEqual([shown]);
  });

  it.each([
    ['switching', 'in the phase "switching"'],
    ['done', 'done'],
  ] as const)('shows a rotation that is %s', async (phase, words) => {
    const { server, states } = await setUp();
    const rotation = {
      ...{ version: 1, id: 'r1', phase, parts: ['tokens', 'gossip-key'] as const, datacenters: [] },
      ...{ generation: 0, by: '', gossipKey: 'secret', absent: [], left: [] },
    };
    await writeSharedSecrets(server.raftApply, server.view, { datacenters: [], rotation });
    const Text = `The rotation of secrets (tokens, gossip-key) is ${words}.`;
    expect(states()).toEqual([state('rotation', 'secrets', `r1 ${phase}`, { Text })]);
  });

  it('shows the active root and the last move, and is read again only when such rows change', async () => {
    const { server, subject, states } = await setUp();
    const isChangedBy = async (write: () => unknown) => {
      const before = subject?.version() ?? [];
      await write();
      return subject?.version().some((one, at) => one !== before[at]);
    };
    const Roots = [CARoot.of({ ID: 'old' }), CARoot.of({ ID: 'new', Active: true })];
    const Moves = ['east', 'north', 'west'].map((To) => Move.of({ To }));
    expect([
      await isChangedBy(() => server.put('a')),
      await isChangedBy(() =>
        server.apply(COMMAND_TYPES.ConnectCA, CARequest, CARequest.of({ Op: 'set-roots', Roots })),
      ),
      await isChangedBy(() =>
        writeCharter(server.raftApply, { charter: { Revision: 1, Moves, Removed: [] } }),
      ),
    ]).toEqual([false, true, true]);
    expect(states()).toEqual([
      state('rotation', 'mesh', 'new', { Text: 'The mesh signs with the root certificate new.' }),
      state('server', 'primary', '3', { Text: 'west is the primary datacenter.' }),
    ]);
    expect(subject?.gone(state('rotation', 'mesh', 'new'))).toBeNull();
  });
});

describe('an event', () => {
  it('has the state that it has led to as its action', async () => {
    const { server, notes } = await setUp();
    server.capture.latestTerm = { term: 3, beganMs: T0 - 100 };
    const about = { Node: 'n', Health: 'passing', Text: 'It is up.' };
    notes.add([
      state('link', 'west', 'up', about),
      state('leader', '', 'one'),
      state('leader', '', '', { Health: 'critical' }),
    ]);
    expect(server.pending()).toMatchObject([
      { Kind: 'link', Name: 'west', Action: 'up passing', TimeMs: T0, ...about },
      { Kind: 'leader', Action: 'one 3' },
      { Kind: 'leader', Action: 'none', TimeMs: T0 },
    ]);
  });

  it('is none if it is of another datacenter, or of a check', async () => {
    const { server, notes } = await setUp();
    notes.add([
      state('gateway', 'g', 'up', { Datacenter: 'dc2' }),
      state('health', 'c', 'passing'),
    ]);
    expect(server.pending()).toEqual([]);
  });

  it.each([
    ['server', ['passing', 'critical', 'passing', 'passing']],
    ['client', ['critical', 'passing']],
  ])('of a %s that is alive, fails and returns is recorded as %j', async (Node, recorded) => {
    const { server, notes } = await setUp();
    notes.add(
      ['passing', 'critical', 'passing', 'passing'].map((Health) =>
        state('member', '', '', { Node, Health }),
      ),
    );
    expect(server.pending().map(({ Health }) => Health)).toEqual(recorded);
  });

  it.each([
    [3, -4_999, -4_999],
    [3, -5_000, 0],
    [2, -100, 0],
    [3, 100, 0],
  ])('of a leader, in the term %i that began at %i ms, is at %i ms', async (term, began, at) => {
    const { server, notes } = await setUp();
    server.capture.latestTerm = { term, beganMs: T0 + began };
    notes.add([state('leader', '', 'one')]);
    expect(server.pending()).toMatchObject([{ TimeMs: T0 + at }]);
  });

  it('of a leader comes after the one that says that there is none', async () => {
    const { server, notes } = await setUp();
    notes.add([state('leader', '', '', { Health: 'critical' })]);
    server.capture.latestTerm = { term: 3, beganMs: T0 - 100 };
    server.clock.pass(1_000);
    notes.add([state('leader', '', 'one')]);
    expect(server.pending().map(({ TimeMs }) => TimeMs - T0)).toEqual([0, 1]);
  });
});
