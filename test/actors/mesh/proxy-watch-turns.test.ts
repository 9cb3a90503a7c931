// A configuration that takes several turns to build.

import { expect, it } from 'vitest';
import { createActor } from 'xstate';
import { createProxyWatchActor } from '../../../actors/mesh/proxy-watch.ts';
import { COALESCE_MS } from '../../../machines/mesh/proxy-watch.ts';
import { silentLog } from '../../../src/world/log/log.ts';
import { TurnClock } from '../../support/world/turn-clock.ts';

async function beginBuilding() {
  const clock = new TurnClock();
  const published: string[] = [];
  let complete = (_: string): void => {};
  const logic = createProxyWatchActor<string>({
    clock,
    log: silentLog,
    watch: (_, listener) => {
      complete = (value) => listener.complete(value);
      return { stop: () => {}, skipSlow: () => {} };
    },
    publish: {
      *inSteps(_, value) {
        for (let step = 0; step < 5; step++) {
          clock.work(10);
          yield;
        }
        if (value === 'invalid') throw new Error('invalid setting');
        published.push(value);
      },
    },
  });
  const actor = createActor(logic, { input: { proxy: 'web', kind: 'connect-proxy' } }).start();
  const change = async (value: string): Promise<void> => {
    complete(value);
    await clock.advance(COALESCE_MS);
  };
  await change('first');
  await clock.turn();
  expect(published).toEqual([]);
  return { actor, clock, published, change };
}

it('is finished, and followed by the latest one', async () => {
  const { clock, published, change } = await beginBuilding();
  for (const value of ['second', 'third']) await change(value);
  await clock.finish();
  expect(published).toEqual(['first', 'third']);
});

it.each(['mesh-gateway', ''])('is dropped when the registration changes to "%s"', async (kind) => {
  const { actor, clock, published } = await beginBuilding();
  actor.send({ type: 'registration.changed', kind });
  await clock.finish();
  expect(published).toEqual([]);
});

it('reports a failure in a later turn', async () => {
  const { actor, clock, change } = await beginBuilding();
  await change('invalid');
  await clock.finish();
  expect(actor.getSnapshot().context.problem).toBe('invalid setting');
});
