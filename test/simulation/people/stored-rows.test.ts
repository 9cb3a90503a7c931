/** Goal: what a hub stores for its guests levels off. That takes a day, which `soak-federation` does not have. */

import { expect, test } from 'vitest';
import { HOUR_MS, MINUTE_MS } from '../../../src/base/time.ts';
import { useRepeatableSignatures, useSynchronousZlib } from '../../support/world/repeatable.ts';
import { LONG, PeopleScene } from './scene.ts';

useRepeatableSignatures();
useSynchronousZlib();

test('the rows of guests are gone a day after their access has ended', LONG, async () => {
  const people = await PeopleScene.start(1);
  const { scene, fleet } = people;
  await fleet.succeed('intention create people:it db');
  const countRows = async (): Promise<number> => {
    await fleet.succeed('snapshot save /rows.snap');
    const { Stats } = JSON.parse(await fleet.succeed('snapshot inspect -json /rows.snap'));
    return Stats.find(({ Name }: { Name: string }) => Name === 'SystemMetadata').Count;
  };
  const visit = async (): Promise<void> => {
    const laptop = await people.guest('-for=2m -group=it ann');
    await people.hold(laptop, 'db', 15_432, scene.hub);
    await people.pass(3 * MINUTE_MS);
  };
  // A name keeps its address for good.
  await visit();
  const before = await countRows();

  for (let visits = 0; visits < 5; visits += 1) await visit();
  expect(await countRows()).toBeGreaterThanOrEqual(before + 10);
  // A lone server believes its clock, and prunes once an hour.
  scene.hub.host.clockSkewMs = 25 * HOUR_MS;
  await people.pass(HOUR_MS);
  expect(await countRows()).toBeLessThanOrEqual(before);
});
