/** Goal: fifty simulated sites follow one file quickly, return by themselves, and stay readable in Chromium. */

import { beforeAll, expect, onTestFinished, test } from 'vitest';
import { SECOND_MS } from '../../../src/base/time.ts';
import { declarePorts, FleetScene, FOLLOW, shopsFile } from '../../simulation/sites/fleet-scene.ts';
import type { InvitedHost } from '../../support/federation/invited-hosts.ts';
import { useSynchronousZlib } from '../../support/world/repeatable.ts';
import { figure } from '../program.ts';
import { CHROMIUM, flawsOf, openTab, startBrowser, visit, WAIT } from './browser.ts';
import { SimulatedAgentPage } from './simulated-agent.ts';

useSynchronousZlib();

const LONG = { timeout: 900_000 };
const NAMES = Array.from({ length: 50 }, (_, index) => `shop-${index + 1}`);
const WITH_MAIL = `${shopsFile(NAMES, 'reach "mail.hub" { as = "till", port = 15025 }')}
service "mail" { allow = ["till@shop-*"] }`;

let fleet: FleetScene;
const shops: InvitedHost[] = [];

beforeAll(async () => {
  fleet = await FleetScene.start(1, ['db', 'mail']);
  const { scene } = fleet;
  await fleet.apply(shopsFile(NAMES));
  for (const name of NAMES) {
    const shop = declarePorts(scene.host(`${name}-box`, 'dials out'), FOLLOW);
    await scene.simulation.settle(
      shop.redeem(await fleet.hub.invite(scene.token, `kind=site&name=${name}`)),
    );
    shops.push(shop);
  }
  await scene.simulation.settle(Promise.all(shops.map((shop) => shop.begin())));
  await callFromAll(15_432);
}, LONG.timeout);

async function callFromAll(port: number): Promise<void> {
  for (const shop of shops) await fleet.scene.reaches(shop, port, fleet.hub);
}

test('a new port works in all sites within 10 s', LONG, async () => {
  const { simulation } = fleet.scene;
  const beganMs = simulation.nowMs;
  expect(await fleet.apply(WITH_MAIL)).toContain('The ports are as the file says in 50 sites');
  await callFromAll(15_025);
  figure(`a new port in 50 sites: ${Math.round(simulation.nowMs - beganMs)} simulated ms`);
  expect(simulation.nowMs - beganMs).toBeLessThan(10 * SECOND_MS);
});

test('all sites return after a restart of the hub', LONG, async () => {
  const { scene, hub } = fleet;
  await hub.stop();
  await hub.start();
  for (const port of [5432, 5433]) await scene.serve(hub, port);
  for (const port of [15_432, 15_025]) await callFromAll(port);
  await scene.eventually(async () =>
    expect(await fleet.apply(WITH_MAIL)).toContain('The ports are as the file says in 50 sites'),
  );
});

test.skipIf(!CHROMIUM)(
  'the page shows a group once, and the effect of a change',
  LONG,
  async () => {
    const { scene, hub } = fleet;
    await fleet.succeed('reach -as=office printer.shop-1 15001');
    await fleet.succeed('reach -as=office db 15002');
    await scene.call(hub, 15_001);
    await fleet.apply(WITH_MAIL.replace('15025', '25'));
    await fleet.awaitProblem('node.ports', 'shop-50');
    await scene.simulation.run(30 * SECOND_MS);
    const { text: status } = await scene.run(hub, 'status');
    expect(status.match(/cannot open port 25.*\n.*/g), status).toEqual([
      expect.stringContaining('The same for 49 more sites'),
    ]);

    const served = new SimulatedAgentPage(scene.simulation, hub);
    await served.start('hub');
    const browser = await startBrowser();
    onTestFinished(async () => {
      await browser.close();
      served.stop();
    });
    const { page } = await openTab(browser, served.url, scene.token);
    await page.clock.setSystemTime(served.now);
    await page.getByText('The same for 49 more sites').first().waitFor();
    await page.getByText('Ports differ from the file').first().waitFor();
    expect.soft(await flawsOf(page, 'fleet-status')).toEqual([]);

    await visit(page, 'calls');
    const calls = () => page.getByRole('row').filter({ hasText: '→' }).allInnerTexts();
    await expect.poll(async () => (await calls()).join(), WAIT).toContain('till@50 sites → db');
    expect.soft(await flawsOf(page, 'fleet-calls')).toEqual([]);
    expect.soft(await calls()).toHaveLength(4);
    await page.getByRole('link', { name: 'Allow…' }).click();
    await page.getByRole('button', { name: 'Allow this call' }).click();
    await page.getByLabel('Effect of the change').getByText('office gains db.').waitFor();
    expect(await flawsOf(page, 'fleet-effect')).toEqual([]);
  },
);
