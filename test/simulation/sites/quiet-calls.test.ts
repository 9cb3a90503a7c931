/**
 * Goal: a declared call that would fail is a problem although nobody makes it, in every place that shows
 * calls, and its printed remedy ends the problem.
 */

import { expect, test } from 'vitest';
import { MINUTE_MS, SECOND_MS } from '../../../src/base/time.ts';
import type { Overview, Problem } from '../../../src/model/federation/overview.ts';
import type { InvitedHost } from '../../support/federation/invited-hosts.ts';
import { useRepeatableSignatures, useSynchronousZlib } from '../../support/world/repeatable.ts';
import { SiteScene } from './scene.ts';

useRepeatableSignatures();
useSynchronousZlib();

const LONG = { timeout: 900_000 };
const STANDING = /^(spare\.|backup\.no-copy)/;

async function problems(scene: SiteScene): Promise<readonly Problem[]> {
  const { Problems }: Overview = await scene.json(scene.hub, 'GET', '/v1/overview');
  return Problems.filter(({ Kind }) => !STANDING.test(Kind));
}

/** Waits until the status at the hub has exactly these keys, and returns its first problem. */
async function shows(scene: SiteScene, ...keys: readonly string[]): Promise<Problem | undefined> {
  const untilMs = scene.simulation.nowMs + 50 * SECOND_MS;
  for (;;) {
    const all = await problems(scene);
    const isRight = all.map(({ Key }) => Key).join() === keys.join();
    if (isRight) return all[0];
    if (scene.simulation.nowMs > untilMs) expect(all).toEqual(keys);
    await scene.simulation.run(3 * SECOND_MS);
  }
}

/** The command at this position in the remedy, with `port` for its placeholder. */
function printed(problem: Problem | undefined, at = 0, port = ''): string {
  const commands = problem?.RemedyParts.filter(({ Program }) => Program === 'mobius') ?? [];
  return commands[at]?.Args.join(' ').replace('PORT', port) ?? '';
}

test('calls between a hub and a site', LONG, async () => {
  const scene = await SiteScene.of(1, { 'backup.enabled': true });
  const { hub } = scene;
  const shop = scene.host('shop-1', 'dials out');
  shop.settings.set('backup.enabled', true);
  await scene.site('shop', shop);
  const atShop = async (line: string) => scene.run(shop, line, await scene.tokenOf(shop));
  await scene.serve(hub, 5432);
  await scene.connectBothWays(shop, 'shop', 10_631);
  await scene.simulation.run(MINUTE_MS);
  await shows(scene);
  const { Problems }: Overview = await scene.json(hub, 'GET', '/v1/overview');
  expect(Problems.map(({ Key }) => Key).sort()).toEqual([
    ...['backup.no-copy:hub', 'backup.no-copy:hub:shop', 'spare.server:hub'],
  ]);
  expect((await scene.run(hub, 'status accept backup.no-copy:hub:shop')).exit).toBe(0);

  expect((await atShop('intention delete office@hub printer')).text).toMatch(
    /Warning: Calls from office@hub/,
  );
  await shows(scene, 'calls.failing:hub:shop:office@hub:printer');
  expect((await scene.run(hub, 'reach')).text).toMatch(
    /Warning: The site shop reports: .*no intention/,
  );
  await atShop('expose -allow=office@hub printer 631');
  await shows(scene);

  expect((await scene.run(hub, 'intention delete till@shop stock')).text).toMatch(
    /Warning: .*till@shop/,
  );
  await shows(scene, 'calls.failing:till@shop:stock');
  await scene.run(hub, 'expose -allow=till@shop stock 5432');
  await shows(scene);

  const defaults = (Protocol: string) => ({ Kind: 'service-defaults', Name: 'stock', Protocol });
  const write = async (Protocol: string) => {
    const entry = Buffer.from(JSON.stringify(defaults(Protocol)));
    await scene.simulation.settle(hub.host.world.disk.writeFileAtomic('/entry.json', entry));
    return (await scene.run(hub, 'config write /entry.json')).text;
  };
  expect(await write('http')).toMatch(
    /Warning: All calls from shop to stock in hub fail: it has the protocol http/,
  );
  await shows(scene, 'calls.protocol:hub:stock');
  await scene.simulation.run(35 * SECOND_MS);
  const { Problems: there }: Overview = await scene.own(shop, 'GET', '/v1/overview');
  expect(there.map(({ Kind }) => Kind)).toContain('calls.refused');
  expect((await atShop('troubleshoot call -as=till stock.hub')).text).toMatch(
    /its protocol there is not tcp/,
  );
  expect(await write('tcp')).not.toMatch(/Warning/);
  await shows(scene);

  await atShop('expose -remove printer');
  const gone = await shows(scene, 'calls.no-instance:office:printer@shop');
  await atShop(printed(gone, 0, '631'));
  await shows(scene);
  await scene.reaches(hub, 10_631, shop);

  await scene.run(hub, 'federation remove -yes shop');
  await scene.run(hub, printed(await shows(scene, 'calls.no-way:office:printer@shop')));
  await shows(scene);
});

test('calls within a federation', LONG, async () => {
  const scene = await SiteScene.of(2);
  const { hub, simulation } = scene;
  const west = await scene.add(scene.host('west-1', 'gateway'), 'kind=datacenter&name=west');
  await scene.serve(west, 5432);
  await scene.eventually(async () =>
    expect((await scene.run(west, 'expose -allow=till stock 5432')).exit).toBe(0),
  );
  await scene.run(hub, 'reach -as=till stock 15432');
  await scene.reaches(hub, 15_432, west);
  await shows(scene);

  await scene.run(west, 'expose -remove stock');
  const gone = await shows(scene, 'calls.no-instance:till:stock@hub');
  expect((await scene.run(hub, 'reach')).text).toContain(gone?.Cause);
  await scene.run(west, printed(gone, 0, '5432'));
  await shows(scene);

  await scene.run(hub, 'intention delete till stock');
  await scene.run(hub, printed(await shows(scene, 'calls.denied:till:stock')));
  await shows(scene);

  await hub.stop();
  const other = await scene.serve(hub, 15_432);
  await hub.start();
  await simulation.run(MINUTE_MS);
  await shows(scene, 'calls.port:hub:hub-1:127.0.0.1:15432');
  await simulation.settle(other.close());
  await shows(scene);
  await scene.reaches(hub, 15_432, west);

  const Meta = { 'reach-as': 'billing', 'reach-service': 'stock', 'reach-datacenter': 'west' };
  await scene.json(hub, 'PUT', '/v1/agent/service/register', { Name: 'web', Meta });
  await simulation.run(10 * SECOND_MS);
  await shows(scene);
});

test('an hour of deployments and restarts that go well leaves no problem', LONG, async () => {
  const scene = await SiteScene.of(3);
  const { hub, simulation } = scene;
  const shop = await scene.site('shop');
  await scene.serve(hub, 5432);
  await scene.connectBothWays(shop, 'shop', 10_631);
  const deploy = async () => {
    await scene.run(hub, 'expose -remove stock');
    await simulation.run(5 * SECOND_MS);
    await scene.run(hub, 'expose stock 5432');
  };
  const restart = (host: InvitedHost, port: number) => async () => {
    await host.stop();
    await scene.serve(host, port);
    await host.start();
  };
  const endMs = simulation.nowMs + 60 * MINUTE_MS;
  const steps = [deploy, restart(shop, 631), restart(hub, 5432)];
  for (let turn = 0; simulation.nowMs < endMs; turn += 1) {
    await steps[turn % steps.length]?.();
    await simulation.run(90 * SECOND_MS);
    for (let look = 0; look < 4; look += 1) {
      expect(await problems(scene)).toEqual([]);
      await simulation.run(2 * MINUTE_MS);
    }
  }
});
