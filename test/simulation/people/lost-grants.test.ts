/** Goal: the hub notices that a site has lost what `people invite -allow` has written there. */

import { expect, test } from 'vitest';
import { MINUTE_MS } from '../../../src/base/time.ts';
import type { Overview } from '../../../src/model/federation/overview.ts';
import { useRepeatableSignatures, useSynchronousZlib } from '../../support/world/repeatable.ts';
import { declarePorts } from '../sites/fleet-scene.ts';
import { cure } from '../sites/remedies.ts';
import { LONG, PeopleScene } from './scene.ts';

useRepeatableSignatures();
useSynchronousZlib();

const PORTS = 'expose "xray" { to = 443, allow = ["admin@hub"] }\nexpose "scale" { to = 443 }';

test("the status names each device that a site's successor denies a guest", LONG, async () => {
  const people = await PeopleScene.start(1);
  const { scene, fleet } = people;
  const listLost = async () => {
    await people.pass(2 * MINUTE_MS);
    const { Problems }: Overview = await people.ask('GET', '/v1/overview');
    return Problems.filter(({ Kind }) => Kind === 'guest.not-allowed');
  };
  const clinic = await fleet.openShop('clinic-1', PORTS);
  await scene.serve(clinic, 443);
  await people.pass(MINUTE_MS);
  await fleet.succeed('people invite -for=3h -allow=scale.clinic-1 bob');
  const laptop = await people.guest('-for=2h -allow=xray.clinic-1 bob');
  await fleet.succeed('people invite -for=2h -allow=scale.clinic-1 eve');
  expect(await listLost()).toEqual([]);

  scene.simulation.network.partition(scene.hub.name, clinic.name);
  expect(await listLost()).toEqual([]);
  await fleet.succeed('federation remove -yes -replace clinic-1');
  const spare = await scene.site(
    'clinic-1',
    declarePorts(scene.host('spare-box', 'dials out'), PORTS),
  );
  await scene.serve(spare, 443);
  const lost = await listLost();
  expect(lost.map(({ Cause }) => Cause).sort()).toEqual([
    expect.stringMatching(/^guest:bob .* xray\.clinic-1/),
    expect.stringMatching(/^guest:eve .* scale\.clinic-1/),
  ]);

  const keyOf = (name: string) => lost.find(({ Cause }) => Cause.includes(name))?.Key ?? '';
  await cure(scene, keyOf('guest:bob'));
  await people.hold(laptop, 'xray.clinic-1', 15_443, spare);
  await cure(scene, keyOf('guest:eve'));
});
