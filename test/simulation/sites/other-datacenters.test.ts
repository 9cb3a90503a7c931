/** Goal: a site and any datacenter of its hub's federation call each other, and only as far as each has allowed. */

import { expect, test } from 'vitest';
import { MINUTE_MS, SECOND_MS } from '../../../src/base/time.ts';
import type { Overview } from '../../../src/model/federation/overview.ts';
import { useRepeatableSignatures, useSynchronousZlib } from '../../support/world/repeatable.ts';
import { FleetScene } from './fleet-scene.ts';

useRepeatableSignatures();
useSynchronousZlib();

test.each([
  ['a datacenter', 'gateway'],
  ['a spoke', 'dials out'],
] as const)(
  'a site and %s call each other through the hub',
  { timeout: 600_000 },
  async (_, gateway) => {
    const fleet = await FleetScene.start(1, ['api']);
    const { scene, hub } = fleet;
    const { simulation } = scene;
    const cloud = await scene.add(scene.host('cloud-1', gateway), 'kind=datacenter&name=cloud');
    const clinic = await fleet.openShop(
      'clinic-1',
      `reach "api.cloud" { as = "app", port = 15001 }
     reach "api.cloud" { as = "guest", port = 15002 }
     reach "api.hub" { as = "app", port = 15003 }
     reach "secret.cloud" { as = "app", port = 15004 }
     expose "xray" { to = 443, allow = ["monitor@cloud"] }`,
    );
    simulation.network.partition(clinic.name, cloud.name);
    await scene.serve(cloud, 8080);
    await scene.serve(clinic, 443);
    const inCloud = (path: string, body: object) =>
      scene.eventually(() => scene.json(cloud, 'PUT', `/v1/agent/${path}`, body));
    await inCloud('expose/api', { Port: 8080, Allow: ['app@clinic-1'] });
    await inCloud('expose/secret', { Port: 8080, Allow: ['app'] });
    await inCloud('reach/15443', { As: 'monitor', Service: 'xray', Datacenter: 'clinic-1' });
    await inCloud('reach/15444', { As: 'guest', Service: 'xray', Datacenter: 'clinic-1' });
    await fleet.succeed('reach -as=monitor xray.clinic-1 15443');
    await scene.reaches(clinic, 15_001, cloud);
    await scene.reaches(cloud, 15_443, clinic);
    const refused = [
      [clinic, 15_002],
      [clinic, 15_003],
      [clinic, 15_004],
      [cloud, 15_444],
      [hub, 15_443],
    ] as const;
    for (const [from, port] of refused) expect(await scene.call(from, port), `${port}`).toBe('');
    const imports = await scene.own(clinic, 'GET', '/v1/catalog/services?peer=cloud');
    expect(Object.keys(imports).sort()).toEqual(['api', 'api-sidecar-proxy']);

    // The hub has a service of the same name, and the same trust domain.
    await scene.json(hub, 'PUT', '/v1/agent/expose/api', { Port: 5432, Allow: ['app@clinic-1'] });
    await scene.reaches(clinic, 15_003, hub);
    await scene.reaches(clinic, 15_001, cloud);
    await simulation.run(5 * MINUTE_MS);
    const { Problems } = await scene.json<Overview>(hub, 'GET', '/v1/overview');
    expect(Problems.filter(({ Kind }) => /^(site|peering)\./.test(Kind))).toEqual([]);

    await cloud.stop();
    await cloud.start();
    await scene.serve(cloud, 8080);
    await inCloud('expose/secret', { Port: 8080, Allow: ['app@clinic-1'] });
    await scene.reaches(clinic, 15_004, cloud);
    await scene.reaches(cloud, 15_443, clinic);

    const open = [await scene.connect(clinic, 15_001), await scene.connect(cloud, 15_443)];
    expect(open.map(({ isOpen }) => isOpen)).toEqual([true, true]);
    await fleet.succeed('federation remove -yes clinic-1');
    await simulation.run(5 * SECOND_MS);
    expect(open.map(({ isOpen }) => isOpen)).toEqual([false, false]);
    await scene.eventually(async () =>
      expect(await scene.json(cloud, 'GET', '/v1/peerings')).toEqual([]),
    );
  },
);

test('a site that has just joined is called by another within seconds', {
  timeout: 600_000,
}, async () => {
  const fleet = await FleetScene.start(1, []);
  const { scene } = fleet;
  const kiosk = await fleet.openShop('kiosk', 'reach "xray.plant" { as = "till", port = 15001 }');
  const plant = await fleet.openShop('plant', 'expose "xray" { to = 443, allow = ["till@kiosk"] }');
  await scene.serve(plant, 443);
  const beganMs = scene.simulation.nowMs;
  await scene.reaches(kiosk, 15_001, plant);
  expect(scene.simulation.nowMs - beganMs).toBeLessThan(10 * SECOND_MS);
});
