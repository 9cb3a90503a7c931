/** Goal: a child process fits the memory of its agent, and none of its losses goes unnoticed. */

import { expect, test } from 'vitest';
import { createBus } from '../../../actors/bus.ts';
import { childProcessSpec } from '../../../actors/processes/child-process.ts';
import { limitsOf } from '../../../actors/processes/kinds.ts';
import { startRoot } from '../../../actors/supervisor.ts';
import { Warnings } from '../../../src/federation/status/warnings.ts';
import { type ChildRequest, UNKNOWN_LOOK } from '../../../src/world/child-processes.ts';
import { createMemoryLog } from '../../../src/world/log/log.ts';
import type { MemoryUse } from '../../../src/world/memory.ts';
import { Metrics } from '../../../src/world/metrics/metrics.ts';
import { createNodeWorld } from '../../../src/world/node/node-world.ts';
import { ManualClock } from '../../support/world/manual-clock.ts';
import { settle } from '../../support/world/stream-pair.ts';

const MIB = 2 ** 20;
const SMALL = { heapBytes: 256 * MIB, totalBytes: 512 * MIB };

/** The node for a gateway, whose processes never answer. Its user asks again after each loss. */
function gatewayNode(memoryUse?: () => MemoryUse) {
  const [clock, log, warnings] = [new ManualClock(), createMemoryLog(), new Warnings()];
  const bus = createBus({ clock, log });
  const started: ChildRequest[] = [];
  const start = (request: ChildRequest) => {
    started.push(request);
    const channel = { write: () => {}, backlogBytes: () => 0, listen: () => {} };
    return { pid: 0, channel, look: () => UNKNOWN_LOOK, kill: () => {} };
  };
  const spec = childProcessSpec('gateway', {
    world: { ...createNodeWorld(), clock, children: async () => ({ start }) },
    ...{ bus, log, warnings, metrics: new Metrics(clock, 'test'), inspect: () => undefined },
    ...{ memoryLimits: SMALL, memoryUse, plan: { datacenter: 'east', node: { name: 'east-1' } } },
  });
  const run = () => startRoot({ ...spec, name: spec.id, clock, bus }).actor;
  const need = () => bus.postFor('own-gateway').send('gateway-runner', { type: 'gateway.prepare' });
  bus.receive('own-gateway', need);
  const actor = run();
  need();
  return { actor, run, clock, started, causes: () => warnings.of('follower').map((w) => w.cause) };
}

test('the limits of a child are never above what its agent has', async () => {
  const { actor, started } = gatewayNode();
  await settle();
  expect(started).toMatchObject([{ heapBytesMax: 256 * MIB }]);
  expect(actor.getSnapshot().context).toMatchObject({ memoryBytesMax: 384 * MIB });
  const large = { heapBytes: 4_096 * MIB, totalBytes: 16_384 * MIB };
  expect(limitsOf('gateway', large)).toEqual(limitsOf('gateway', undefined));
  expect(limitsOf('sidecars', { ...SMALL, heapBytes: 64 * MIB }).heapBytesMax).toBe(128 * MIB);
});

test('a child below its own limit is replaced when the container is nearly full', async () => {
  let ownBytes = 200 * MIB;
  const children = [{ pid: 0, bytes: 200 * MIB }];
  const { actor, clock } = gatewayNode(() => ({
    limitBytes: SMALL.totalBytes,
    ownBytes,
    children,
  }));
  const reasonAfterPing = async () => {
    await settle();
    actor.send({ type: 'process.answered', memoryBytes: 200 * MIB, isUnused: false });
    await clock.advance(1_000);
    return actor.getSnapshot().context.reason;
  };
  expect(await reasonAfterPing()).toBe('');
  ownBytes = 300 * MIB;
  expect(await reasonAfterPing()).toContain('nearly no memory left');
});

test('a process that fails again and again is a warning, until that has stopped', async () => {
  const { actor, clock, started, causes } = gatewayNode();
  await settle();
  for (let losses = 0; losses < 3; losses += 1) {
    expect(causes()).toEqual([]);
    started[losses]?.ended('exited with code 1: Error\n    at somewhere');
    await settle();
    await clock.advance(1_000);
    await settle();
  }
  expect(causes()).toEqual([
    'The process mobius-gateway of east-1 in east has failed at least 3 times in 10 minutes. The last one exited with code 1.',
  ]);
  actor.stop();
  await clock.advance(600_000);
  expect(causes()).toEqual([]);
});

test('the pause before a replacement grows with each loss, until a process has run for long', async () => {
  const { actor, clock, started } = gatewayNode();
  const answer = () => actor.send({ type: 'process.answered', memoryBytes: 1, isUnused: false });
  const pauseAfterLoss = async () => {
    await settle();
    const before = started.length;
    answer();
    started.at(-1)?.ended('was ended by SIGSEGV');
    let waitedMs = 0;
    for (; started.length === before; waitedMs += 100) await clock.advance(100).then(settle);
    return waitedMs;
  };
  const pauses: number[] = [];
  while (pauses.length < 9) pauses.push(await pauseAfterLoss());
  expect(pauses).toEqual([100, 200, 400, 800, 1_600, 3_200, 6_400, 10_000, 10_000]);
  for (let seconds = 0; seconds < 31; seconds += 1) {
    answer();
    await clock.advance(1_000);
  }
  expect(await pauseAfterLoss()).toBe(100);
});

test('when the node itself is restarted, its users get a new process', async () => {
  const { actor, run, started } = gatewayNode();
  await settle();
  actor.stop();
  run();
  await settle();
  expect(started).toHaveLength(2);
});
