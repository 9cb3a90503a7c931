/**
 * Goal: a host that hears of a withdrawal applies it or stops granting, and a place that hears nothing
 * goes on. `situations.ts` has the plays.
 */

import { describe, expect, test } from 'vitest';
import { DAY_MS } from '../../../src/base/time.ts';
import { seeds } from '../../support/seeds.ts';
import {
  useRepeatableSignatures,
  useSynchronousAge,
  useSynchronousZlib,
} from '../../support/world/repeatable.ts';
import { Scene } from '../everything/scene.ts';
import { SimulatedStage } from '../everything/simulated/stage.ts';
import { moveDevice, removeDevice } from './changed-devices.ts';
import { playSituation, SITUATIONS, type Situation } from './situations.ts';

useRepeatableSignatures();
useSynchronousZlib();
useSynchronousAge();

function expectToPass(seed: number, situation: Situation): Promise<void> {
  return expectPlayed(seed, (scene) => playSituation(scene, situation));
}

async function expectPlayed(seed: number, play: (scene: Scene) => Promise<void>): Promise<void> {
  const stage = new SimulatedStage(seed);
  const scene = new Scene(stage, seed);
  await stage.simulation
    .settle(play(scene), 30 * DAY_MS)
    .catch((error: Error) => expect.fail([...scene.story, '', error.stack].join('\n')));
}

/** These play an hour or a week, and so only before a release. */
const isSlow = (name: Situation): boolean => /^(hour|week)-/.test(name);

describe.each(seeds([1], [2, 3]))('seed %i', (seed) => {
  test.each(SITUATIONS.filter((name) => !isSlow(name)))('%s', (name) => expectToPass(seed, name));
});

// The third seed cuts off the first server, whose commands send the management token.
test.runIf(!seeds([1], [2, 3]).includes(3))('the first server says why it is behind', () =>
  expectToPass(3, 'cut-off-server'),
);

test('a device that moves to another group keeps its calls', () => expectPlayed(1, moveDevice));

test('a removed device leaves no intention for the next holder of its name', () =>
  expectPlayed(1, removeDevice));

test.runIf(process.env['MOBIUS_FIXED_SEEDS'] === 'all').each(SITUATIONS.filter(isSlow))(
  '%s',
  { timeout: 3_600_000 },
  (name) => expectToPass(1, name),
);
