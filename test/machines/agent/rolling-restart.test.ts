import { expect, test } from 'vitest';
import {
  healthyLooksNeeded,
  LOOK_MS,
  type RollingRestartContext,
  type RollingRestartEvent,
  rollingRestartMachine,
} from '../../../machines/agent/rolling-restart.ts';
import { RestartNode } from '../../../src/model/cluster/restart.ts';
import { resultsOf } from '../../support/invoked-events.ts';
import { modelTest } from '../../support/model-test.ts';

const NAMES = ['a', 'b', 'c'];

/** Three servers, of which `leader` leads. `changes` apply to the one named `odd`. */
function look(leader: string, Run: string, odd = '', changes: Partial<RestartNode> = {}) {
  const nodes = NAMES.map((Node) =>
    RestartNode.of({
      ...{ Node, Run, Role: Node === leader ? 'leader' : 'server', Status: 'alive', Healthy: true },
      ...(Node === odd && changes),
    }),
  );
  return { type: 'look.succeeded', look: { nodes, passing: ['gateway'] } } as const;
}

const events: readonly RollingRestartEvent[] = [
  ...['a', 'c'].flatMap((leader) => [look(leader, 'old'), look(leader, 'new')]),
  look('', 'old'),
  look('c', 'new', 'a', { Role: 'client' }),
  look('c', 'old', 'b', { Healthy: false }),
  look('c', 'new', 'a', { Healthy: false }),
  look('c', 'old', 'a', { Status: 'failed', Healthy: false }),
  look('c', 'old', 'a', { Run: '' }),
  { type: 'look.succeeded', look: { ...look('c', 'new').look, passing: [] } },
  { type: 'look.failed', error: 'connection refused' },
  { type: 'order.failed', error: 'No cluster leader' },
  { type: 'order.refused', error: 'Permission denied' },
];

test('a node restarts only beside healthy servers, the leader last, and counts only when it is back', () => {
  modelTest(rollingRestartMachine, {
    inputs: [{ pending: NAMES, limitMs: 60_000, lookMs: LOOK_MS }],
    events: (snapshot) => [
      ...events,
      ...resultsOf(snapshot, { compare: ['', 'b differs', new Error('b is away')] }),
    ],
    key: ({ pending, run, passing, healthyLooks }: RollingRestartContext) => [
      ...[pending, run, passing, healthyLooks],
    ],
    invariant: ({ before, snapshot, event }) => {
      const [was, is]: RollingRestartContext[] = [before.context, snapshot.context];
      const seen = 'look' in event ? (event as ReturnType<typeof look>).look : undefined;
      const node = seen?.nodes.find(({ Node }) => Node === was?.pending[0]);
      if (before.matches('preparing') && snapshot.matches('restarting')) {
        expect(seen?.nodes.every(({ Healthy }) => Healthy)).toBe(true);
        expect(node?.Run).toBeTruthy();
        if (node?.Role === 'leader') expect(is?.pending).toHaveLength(1);
      }
      if (
        !before.matches({ restarting: 'ordering' }) &&
        snapshot.matches({ restarting: 'ordering' })
      ) {
        expect(node).toMatchObject({ Status: 'alive', Run: is?.run });
      }
      if (seen !== undefined && snapshot.matches({ restarting: 'ordering' })) {
        expect(seen.nodes.filter((one) => one !== node && !one.Healthy)).toEqual([]);
      }
      if (
        before.matches('comparing') &&
        (snapshot.matches('preparing') || snapshot.matches('done'))
      ) {
        expect(event).toMatchObject({ output: '' });
      }
      if (is?.pending.length !== was?.pending.length) {
        expect(snapshot.matches('comparing')).toBe(node?.Role !== 'client');
        expect(node).toMatchObject({
          Healthy: true,
          Run: expect.not.stringMatching(`${was?.run}`),
        });
        expect(seen?.passing).toEqual(expect.arrayContaining([...(was?.passing ?? [])]));
        expect(was?.healthyLooks).toBe(healthyLooksNeeded({ lookMs: LOOK_MS }) - 1);
      }
    },
  });
});
