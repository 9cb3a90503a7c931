/** Goal: a person whose call fails learns why, and what to do, without any right in the site. */

import { expect, test } from 'vitest';
import { MINUTE_MS } from '../../../src/base/time.ts';
import { withEmptyStream } from '../../support/agents/stdio.ts';
import { useRepeatableSignatures, useSynchronousZlib } from '../../support/world/repeatable.ts';
import { LONG, PeopleScene } from '../people/scene.ts';
import { askPort } from '../sites/named-calls.ts';

useRepeatableSignatures();
useSynchronousZlib();

test('each form of reach names a device that is down, and a site that is off', LONG, async () => {
  const people = await PeopleScene.start(1);
  const { scene, fleet } = people;
  const clinic = await fleet.openShop(
    'clinic-1',
    'expose "xray" { to = 443, allow = ["people:it@hub"] }\nexpose "scale" { to = 444, allow = ["people:it@hub"] }',
  );
  await scene.serve(clinic, 443);
  const laptop = await people.guest('-for=2h -group=it bob');
  await people.hold(laptop, 'xray.clinic-1', 15_443, clinic);
  await laptop.reach('-all 1080');
  const expectCause = async (name: string, port: number, cause: string) => {
    await people.pass(2 * MINUTE_MS);
    const request = `GET / HTTP/1.1\r\nHost: ${name}.localhost\r\n\r\n`;
    expect(await askPort(scene, laptop, request, '\0')).toContain(cause);
    expect((await laptop.run(`reach -stdio ${name}`, withEmptyStream)).text).toContain(cause);
    const single = await laptop.reach(`${name} ${port}`);
    await scene.call(laptop, port);
    expect(single.text()).toContain(cause);
  };

  await expectCause(
    'scale.clinic-1',
    1081,
    'scale does not answer in clinic-1: ask somebody there',
  );
  scene.simulation.network.partition(scene.hub.name, clinic.name);
  await expectCause('xray.clinic-1', 1082, 'the site clinic-1 is offline: ask somebody there');

  const path = '/v1/internal/people/targets/xray?in=clinic-1&fault';
  const other = await people.guest('-for=2h -allow=db eve');
  const session = await scene.simulation.settle(other.files.readSession());
  expect(await people.ask('GET', path, undefined, session?.token)).toEqual({ Targets: [] });
});
