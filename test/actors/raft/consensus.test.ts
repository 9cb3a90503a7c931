/** When the proposals of callers reach the node, and in which batches. */

import { expect, test, vi } from 'vitest';
import { createConsensus } from '../../../actors/raft/consensus.ts';
import type { Post } from '../../../machines/routes.ts';
import { createSimulation } from '../../../src/world/simulated/simulation.ts';
import { elected } from '../../support/raft/scenes.ts';

/** A leader that has not applied its last `underWay` entries yet. */
function leaderWith(underWay: number) {
  const simulation = createSimulation({ seed: 1 });
  const { clock } = simulation.host({ name: 'one', addresses: ['10.0.0.1'] }).world;
  const node = elected([1, 1, 1, 1, 1], 1);
  node.appliedIndex = node.log.lastIndex - underWay;
  const batches: string[] = [];
  const send = (_: string, { proposals }: { proposals: readonly { data: Uint8Array }[] }) =>
    void batches.push(proposals.map(({ data }) => String(data)).join(''));
  const consensus = createConsensus({
    clock,
    node: () => node,
    post: { send, ask: vi.fn() } as Post<'consensus'>,
  });
  /** Proposes each letter, one in each millisecond. */
  const write = async (letters: string): Promise<void> => {
    for (const letter of letters) {
      void consensus.apply(Buffer.from(letter));
      await simulation.run(1);
    }
  };
  return { simulation, batches, write, applyAll: () => consensus.applied(node.log.lastIndex) };
}

test('a few writers never wait for each other', async () => {
  const { batches, write } = leaderWith(3);
  await write('abc');
  expect(batches).toEqual(['a', 'b', 'c']);
});

test('a busy leader gathers proposals in order, until its earlier entries are applied', async () => {
  const { simulation, batches, write, applyAll } = leaderWith(4);
  await write('abc');
  expect(batches).toEqual([]);
  applyAll();
  await simulation.run(0.5);
  expect(batches).toEqual(['abc']);
});

test('entries that take long, as to distant servers, delay a proposal by 5 ms at most', async () => {
  const { simulation, batches, write } = leaderWith(4);
  await write('abc');
  await simulation.run(2.5);
  expect(batches).toEqual(['abc']);
});
