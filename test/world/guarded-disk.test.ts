/** Goal: a place that hangs keeps one thread, fails by itself, and works again when it answers. */

import { expect, it } from 'vitest';
import { withTimeLimits } from '../../src/server/backups/time-limits.ts';
import { guardedDisk, longestCallMs } from '../../src/world/guarded-disk.ts';
import { createMemoryDisk } from '../../src/world/memory-disk.ts';
import type { Disk, DiskFile } from '../../src/world/world.ts';
import { ManualClock } from '../support/world/manual-clock.ts';

/** Each call below `/share` takes `takesMs`, and is noted. */
async function mount(takesMs: number) {
  const clock = new ManualClock();
  const real = createMemoryDisk();
  await real.makeDirectory('/share');
  const calls: string[] = [];
  const slow = <Target extends Disk | DiskFile>(target: Target): Target =>
    new Proxy(target, {
      get(_, name) {
        const member = Reflect.get(target, name);
        if (typeof member !== 'function') return member;
        return async (...given: unknown[]) => {
          if (given[0] === '/other') return member.apply(target, given);
          calls.push(String(name));
          await new Promise<void>((end) => clock.setTimeout(() => end(), takesMs));
          const result = await member.apply(target, given);
          return name === 'open' ? slow(result) : result;
        };
      },
    });
  return { clock, calls, world: { disk: slow(real), clock } };
}

function outcomeOf(call: Promise<unknown>) {
  const seen: { value?: unknown; error?: string } = {};
  call.then(
    (value) => Object.assign(seen, { value }),
    ({ message }: Error) => Object.assign(seen, { error: message }),
  );
  return seen;
}

it('has one call outstanding, and fails all others at once when that is overdue', async () => {
  const { clock, calls, world } = await mount(100_000);
  const list = () => outcomeOf(guardedDisk(world, 'share', 'brief').list('/share'));
  const first = [list(), list(), list()];
  const patient = outcomeOf(guardedDisk(world, 'share').exists('/share'));
  const elsewhere = outcomeOf(guardedDisk(world, 'other').exists('/other'));
  await clock.advance(5_000);
  const later = list();
  await clock.advance(0);
  const error = 'open /share: the file system has not answered for 5 s';
  expect([...first, later]).toEqual(Array(4).fill({ error }));
  expect([patient, elsewhere]).toEqual([{}, { value: false }]);
  expect(longestCallMs(world.disk)).toBe(5_000);
  await clock.advance(200_000);
  // It names the call that hangs, and not its own.
  expect(patient.error).toBe('open /share: the file system has not answered for 15 s');
  expect(calls).toEqual(['list']);
  expect([longestCallMs(world.disk), clock.armed]).toEqual([0, 0]);
  list();
  expect(calls).toEqual(['list', 'list']);
});

it('fails no call of a place that is busy, but answers', async () => {
  const { clock, world } = await mount(4_000);
  const disk = guardedDisk(world, 'share', 'brief');
  const all = outcomeOf(Promise.all([1, 2, 3, 4].map(() => disk.exists('/share'))));
  await clock.advance(16_000);
  expect(all).toEqual({ value: [true, true, true, true] });
});

it('closes a file that opens after its caller has given up', async () => {
  const { clock, calls, world } = await mount(20_000);
  const opening = outcomeOf(guardedDisk(world, 'share').open('/share/file', 'create'));
  await clock.advance(60_000);
  expect(opening.error).toContain('has not answered');
  expect(calls).toEqual(['open', 'close']);
});

it('a silent store is given up early when the next backup waits for it', async () => {
  const clock = new ManualClock();
  const never = () => new Promise<never>(() => {});
  const silent = { list: never, piece: never, put: never, remove: never };
  let isAwaited = false;
  const alone = outcomeOf(withTimeLimits(silent, 's3', clock).list());
  const awaited = outcomeOf(withTimeLimits(silent, 's3', clock, () => isAwaited).list());
  await clock.advance(20_000);
  isAwaited = true;
  await clock.advance(1_000);
  expect([alone, awaited]).toEqual([{}, { error: 'the store has not answered for 21 s' }]);
  await clock.advance(300_000);
  expect(alone).toEqual({ error: 'the store has not answered for 300 s' });
});
