// The fair queue, on a clock where work takes exactly as long as each test says.

import * as fc from 'fast-check';
import { expect, it } from 'vitest';
import { LoadMeter } from '../../../src/world/load/meter.ts';
import { pause } from '../../../src/world/pause.ts';
import {
  findFairQueue,
  OVERLONG_PIECE_MS,
  ROUND_MS,
  WAITING_PIECES_MAX,
} from '../../../src/world/queue/fair-queue.ts';
import { createClientJob, type Job } from '../../../src/world/queue/job.ts';
import { TimeShare } from '../../../src/world/queue/time-share.ts';
import { inTurns, type Steps, Turns } from '../../../src/world/turns.ts';
import { ManualClock } from '../../support/world/manual-clock.ts';
import { TurnClock } from '../../support/world/turn-clock.ts';

const NOISY = createClientJob('noisy', '');
const QUIET = createClientJob('quiet', '');

function createQueue() {
  const clock = new TurnClock();
  const queue = findFairQueue(clock);
  const send = (job: Job, work: () => unknown) => queue.admit<unknown>(job, work, () => 'refused');
  /** The time for which others work while one small request waits. */
  const measureWait = async (job: Job): Promise<number> => {
    const sentMs = clock.monotonic();
    const servedMs = send(job, () => clock.monotonic());
    await clock.finish();
    return Number(await servedMs) - sentMs;
  };
  return { clock, queue, send, measureWait };
}

function* readRows(clock: TurnClock, count: number, eachMs: number): Steps<void> {
  for (let row = 0; row < count; row++) {
    clock.work(eachMs);
    yield;
  }
}

it('keeps each round short, and a bystander behind one piece at most, whatever another caller sends', async () => {
  const PIECE_MS_MAX = 30;
  const request = fc.record({
    shape: fc.constantFrom('at once', 'in a microtask', 'after a shared wait', 'in turns'),
    ms: fc.integer({ min: 1, max: PIECE_MS_MAX }),
  });
  const requests = fc.array(request, { minLength: 5, maxLength: 20 });
  const property = fc.property(requests, fc.nat(8), async (load, rounds) => {
    const { clock, queue, send, measureWait } = createQueue();
    const event = new Promise((resolve) => clock.setTimeout(() => resolve(0), 0));
    const all = load.map(({ shape, ms }) =>
      send(NOISY, () => {
        if (shape === 'at once') return clock.work(ms);
        if (shape === 'in turns') return inTurns(readRows(clock, 3, ms), clock);
        const waited = shape === 'in a microtask' ? Promise.resolve() : queue.resumeAfter(event);
        return waited.then(() => clock.work(ms));
      }),
    );
    await new Promise((resolve) => setImmediate(resolve));
    expect(clock.monotonic()).toBeLessThan(ROUND_MS + PIECE_MS_MAX);
    for (let round = 0; round < rounds; round++) {
      const beganMs = clock.monotonic();
      await clock.turn();
      // The shared event may use the rest of the round before.
      expect(clock.monotonic() - beganMs).toBeLessThan(
        (round === 0 ? 2 : 1) * (ROUND_MS + PIECE_MS_MAX),
      );
    }
    expect(await measureWait(QUIET)).toBeLessThanOrEqual(PIECE_MS_MAX);
    expect(await Promise.all(all)).not.toContain('refused');
  });
  await fc.assert(property, { seed: 1, numRuns: 40 });
});

it('gives busy callers the same time, whatever their pieces cost', async () => {
  const costs = fc.array(fc.integer({ min: 1, max: 9 }), { minLength: 2, maxLength: 12 });
  const property = fc.property(costs, (pieceMs) => {
    const root = new TimeShare<{ name: string; ms: number; usedMs: number }>();
    const callers = pieceMs.map((ms, at) => ({ name: `${at}`, ms, usedMs: 0 }));
    for (const caller of callers) root.child(caller.name).add(caller);
    for (let piece = 0; piece < 200; piece++) {
      const caller = root.take();
      if (caller?.usedMs !== Math.min(...callers.map(({ usedMs }) => usedMs))) return false;
      caller.usedMs += caller.ms;
      root.child(caller.name).add(caller);
      root.child(caller.name).charge(caller.ms);
    }
    return root.size === callers.length;
  });
  await fc.assert(property, { seed: 1, numRuns: 40 });
});

it('does not let a crowd of addresses delay a caller with a token', async () => {
  const { clock, send, measureWait } = createQueue();
  for (let at = 0; at < 200; at++) void send(createClientJob('', `${at}`), () => clock.work(5));
  expect(await measureWait(QUIET)).toBeLessThanOrEqual(5);
});

it('does not let the long lists of a caller delay its small requests', async () => {
  const { clock, send, measureWait } = createQueue();
  for (let at = 0; at < 10; at++) void send(NOISY, () => inTurns(readRows(clock, 20, 1), clock));
  for (let round = 0; round < 30; round++) await clock.turn();
  expect(await measureWait(NOISY)).toBeLessThanOrEqual(1);
});

it('lets the long work of raft and gossip go on in each round', async () => {
  const { clock, send } = createQueue();
  for (let at = 0; at < 20; at++) void send(NOISY, () => clock.work(ROUND_MS));
  const turns = new Turns(clock, 'raft or gossip');
  let steps = 0;
  void (async () => {
    for (; steps < 5; steps++) {
      clock.work(100);
      await turns.next();
    }
  })();
  for (let round = 0; round < 5; round++) await clock.turn();
  expect(steps).toBe(5);
});

it('lets a request of several rounds pass between two overlong pieces', async () => {
  const { clock, send } = createQueue();
  for (let at = 0; at < 2; at++) void send(NOISY, () => clock.work(OVERLONG_PIECE_MS));
  const endedMs = send(QUIET, async () => {
    await inTurns(readRows(clock, 5, 1), clock);
    for (let round = 0; round < 5; round++) await pause(clock, 0);
    return clock.monotonic();
  });
  await clock.finish();
  expect(await endedMs).toBe(OVERLONG_PIECE_MS + 5);
  const last = send(NOISY, () => 'served');
  await clock.advance(OVERLONG_PIECE_MS);
  await clock.finish();
  await clock.advance(OVERLONG_PIECE_MS);
  await clock.finish();
  expect(await last).toBe('served');
});

it('refuses the caller that has filled it, and no other', () => {
  const { clock, send } = createQueue();
  const work = () => clock.work(ROUND_MS);
  for (let at = 0; at <= WAITING_PIECES_MAX; at++) void send(NOISY, work);
  expect(send(NOISY, work)).toBe('refused');
  expect(send(QUIET, work)).toBeInstanceOf(Promise);
});

it('takes the concurrent requests of another caller while it is full, and keeps room for new callers', () => {
  const { clock, send } = createQueue();
  const work = () => clock.work(ROUND_MS);
  const countTaken = (job: Job): number => {
    let count = 0;
    while (send(job, work) !== 'refused') count += 1;
    return count;
  };
  countTaken(NOISY);
  expect(countTaken(QUIET)).toBe(64);
  const crowd = Array.from({ length: 1_000 }, (_, at) => countTaken(createClientJob(`${at}`, '')));
  expect([crowd[0], crowd.at(-1)]).toEqual([64, 1]);
});

it('goes on after a request has thrown', async () => {
  const { send, measureWait } = createQueue();
  expect(() => send(NOISY, () => JSON.parse('{'))).toThrow(SyntaxError);
  expect(await measureWait(QUIET)).toBe(0);
});

it('counts each turn of a request once for `top`', async () => {
  const { clock, send } = createQueue();
  const meter = new LoadMeter(clock);
  const call = meter.begin('noisy', '10.0.0.1', 'list', 0);
  void send(createClientJob('noisy', '', call), () => inTurns(readRows(clock, 10, 3), clock));
  call.pause();
  await clock.finish();
  call.end(0);
  expect(meter.periodAt(clock.monotonic()).total).toMatchObject({ requests: 1, cpuMs: 30 });
});

it('flushes once after the pieces of a round', async () => {
  const { clock, queue, send } = createQueue();
  const events: string[] = [];
  void send(QUIET, async () => queue.afterPieces(() => events.push('flushed')));
  for (const name of ['a', 'b']) void send(QUIET, async () => events.push(name));
  await clock.finish();
  expect(events).toEqual(['a', 'b', 'flushed']);
});

it('flushes before a turn of long work', async () => {
  const { clock, queue, send } = createQueue();
  void send(NOISY, () => inTurns(readRows(clock, 5, 30), clock));
  const delayMs = send(QUIET, () => {
    const answeredMs = clock.monotonic();
    return new Promise((resolve) =>
      queue.afterPieces(() => resolve(clock.monotonic() - answeredMs)),
    );
  });
  await clock.finish();
  expect(await delayMs).toBe(0);
});

it('adds no event on a simulated clock', () => {
  const clock = new ManualClock();
  const queue = findFairQueue(clock);
  const pending = Promise.resolve(1);
  for (const job of [NOISY, QUIET]) {
    expect(
      queue.admit(
        job,
        () => queue.resumeAfter(pending),
        () => 0,
      ),
    ).toBe(pending);
  }
  expect(clock.armed).toBe(0);
});
