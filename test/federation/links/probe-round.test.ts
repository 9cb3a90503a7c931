import { expect, it } from 'vitest';
import { ProbeRound } from '../../../src/federation/links/probe-round.ts';

const SERVERS = [{ node: 'a' }, { node: 'b' }, { node: 'c' }];

/** Begins five probes, of which those of `hanging` do not end. Returns their nodes. */
function probeFiveTimes(round: ProbeRound, hanging: readonly string[]): string {
  return Array.from({ length: 5 }, () => {
    const node = round.chooseServer(SERVERS)?.node ?? '';
    round.begin(node);
    if (!hanging.includes(node)) round.end(node);
    return node;
  }).join('');
}

it.each([
  { hanging: [], order: 'abcab', running: 0, hasIdle: true },
  { hanging: ['a'], order: 'abcbc', running: 1, hasIdle: true },
  { hanging: ['a', 'b', 'c'], order: 'abcab', running: 5, hasIdle: false },
])('probes $order while $hanging hang', ({ hanging, order, running, hasIdle }) => {
  const round = new ProbeRound();
  expect(probeFiveTimes(round, hanging)).toBe(order);
  expect(round.runningCount).toBe(running);
  expect(round.hasIdleServer(SERVERS)).toBe(hasIdle);
});
