/**
 * Goal: a declared call that would fail is a problem although nobody makes it, in every place that shows
 * calls, and its printed remedy ends the problem.
 */

import { expect, test } from 'vitest';
import { MINUTE_MS, SECOND_MS } from '../../../src/base/time.ts';
import { PORT_REPORTS } from '../../../src/federation/overview/closed-ports.ts';
import type { Overview, Problem } from '../../../src/model/federation/overview.ts';
import {
  OPERATOR_CLOSED_PORTS,
  OPERATOR_STORE_ACCEPTANCE,
} from '../../../src/rpc/methods/overview.ts';
import type { InvitedHost } from '../../support/federation/invited-hosts.ts';
import { useRepeatableSignatures, useSynchronousZlib } from '../../support/world/repeatable.ts';
import { cure } from './remedies.ts';
import { SiteScene } from './scene.ts';

useRepeatableSignatures();
useSynchronousZlib();

const LONG = { timeout: 900_000 };
const STANDING = /^(spare\.|backup\.no-copy)/;
/** The failing call of these tests is the only one to `stock`. */
const OUTAGE = 'service.unreachable:hub:stock';

async function problems(scene: SiteScene): Promise<readonly Problem[]> {
  const { Problems }: Overview = await scene.json(scene.hub, 'GET', '/v1/overview');
  return Problems.filter(({ Kind }) => !STANDING.test(Kind));
}

/** Waits until the status at the hub has exactly these keys, and returns its last problem. */
async function shows(scene: SiteScene, ...keys: readonly string[]): Promise<Problem | undefined> {
  const untilMs = scene.simulation.nowMs + 50 * SECOND_MS;
  for (;;) {
    const all = await problems(scene);
    const isRight = all.map(({ Key }) => Key).join() === keys.join();
    if (isRight) return all.at(-1);
    if (scene.simulation.nowMs > untilMs) expect(all).toEqual(keys);
    await scene.simulation.run(3 * SECOND_MS);
  }
}

/** The series of the declared calls in a scrape of the hub. */
async function scraped({ hub, token }: SiteScene): Promise<readonly string[]> {
  const { text } = await hub.ask(token, 'GET', '/v1/federation/metrics');
  return text.match(/(?<=^consul_service_call_ready).*/gm) ?? [];
}

/** The calls that the answer to a write names as cut off; `undefined` if it has no such header. */
async function cutOff(scene: SiteScene, verb: 'PUT' | 'DELETE', path: string, body?: object) {
  const answer = scene.hub.answer(scene.token, verb, path, body && JSON.stringify(body));
  const { status, headers } = await scene.simulation.settle(answer);
  expect(status).toBe(200);
  const header = headers['x-mobius-cut-off-calls'];
  return header && JSON.parse(`${header}`);
}

test('calls between a hub and a site', LONG, async () => {
  const scene = await SiteScene.of(1, { 'backup.enabled': true });
  const { hub } = scene;
  const shop = scene.host('shop-1', 'dials out');
  shop.settings.set('backup.enabled', true);
  await scene.site('shop', shop);
  const atShop = async (line: string) => scene.run(shop, line, await scene.tokenOf(shop));
  const stock = await scene.serve(hub, 5432);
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
  await shows(scene, OUTAGE, 'calls.failing:till@shop:stock');
  expect(await scraped(scene)).toEqual([
    '{dc="hub",source="till@shop",destination="stock",place="hub",problem="calls.failing"} 0',
    '{dc="hub",source="office",destination="printer",place="shop",problem=""} 1',
  ]);
  await cure(scene, 'calls.failing:till@shop:stock');
  expect((await scene.run(hub, 'intention create -replace -deny till@shop stock')).text).toContain(
    'denied by the intention till@shop => stock',
  );
  await cure(scene, 'calls.failing:till@shop:stock');
  await shows(scene);

  const defaults = (Protocol: string) => ({ Kind: 'service-defaults', Name: 'stock', Protocol });
  const save = (Protocol: string) => {
    const entry = Buffer.from(JSON.stringify(defaults(Protocol)));
    return scene.simulation.settle(hub.host.world.disk.writeFileAtomic('/entry.json', entry));
  };
  const write = async (Protocol: string) => {
    await save(Protocol);
    return (await scene.run(hub, 'config write /entry.json')).text;
  };
  expect(await write('http')).toMatch(
    /Warning: All calls from shop to stock in hub fail: it has the protocol http/,
  );
  await shows(scene, OUTAGE, 'calls.protocol:hub:stock');
  await scene.simulation.run(35 * SECOND_MS);
  const { Problems: there }: Overview = await scene.own(shop, 'GET', '/v1/overview');
  expect(there.map(({ Kind }) => Kind)).toContain('calls.refused');
  expect((await atShop('troubleshoot call -as=till stock.hub')).text).toMatch(
    /its protocol there is not tcp/,
  );
  expect(await cutOff(scene, 'PUT', '/v1/config?check-calls', defaults('grpc'))).toEqual([
    expect.stringMatching(/^All calls from shop to stock in hub fail: it has the protocol grpc/),
  ]);
  const values = { FILE: '/entry.json' };
  await cure(scene, 'calls.protocol:hub:stock', { first: () => save('tcp'), values });
  expect(await write('tcp')).not.toMatch(/Warning/);
  await shows(scene);

  // The link and its gateways stay healthy when the service behind them stops.
  await scene.simulation.settle(stock.close());
  await shows(scene, 'service.failing:hub:stock');
  await scene.eventually(async () =>
    expect((await atShop('reach')).text).toMatch(
      /hub exports no healthy instance.*\n.*"mobius reach -remove stock\.hub"/,
    ),
  );
  expect((await atShop('troubleshoot call')).text).toMatch(
    /FAILS +catalog +stock fails its health/,
  );
  await scene.serve(hub, 5432);
  await shows(scene);

  // An operator's intention outlasts the last instance.
  await atShop('intention create -replace office@hub printer');
  await atShop('expose -remove printer');
  const token = await scene.tokenOf(shop);
  const atSite = { on: shop, token, values: { PORT: '631' } };
  await shows(scene, 'calls.no-instance:office:printer@shop');
  await cure(scene, 'calls.no-instance:office:printer@shop', atSite);
  await shows(scene);
  await scene.reaches(hub, 10_631, shop);

  await scene.run(hub, 'federation remove -yes shop');
  await shows(scene, 'calls.no-way:office:printer@shop');
  await cure(scene, 'calls.no-way:office:printer@shop');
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

  await scene.run(hub, 'intention create -replace till stock');
  await scene.run(west, 'expose -remove stock');
  const gone = await shows(scene, OUTAGE, 'calls.no-instance:till:stock@hub');
  expect((await scene.run(hub, 'reach')).text).toContain(gone?.Cause);
  expect((await scene.run(hub, 'troubleshoot call')).text).toContain(
    `In the status: ${gone?.Cause}`,
  );
  expect(await scraped(scene)).toEqual([
    '{dc="hub",source="till",destination="stock",place="",problem="calls.no-instance"} 0',
  ]);

  // As a release has stored it that knew only of calls that had failed.
  const Key = 'calls.failing:till:stock';
  const stored = { Datacenter: 'hub', Token: scene.token, Key, Accept: true };
  await simulation.settle(
    Promise.resolve(hub.agent?.context.rpc.call(OPERATOR_STORE_ACCEPTANCE, stored)),
  );
  await shows(scene);
  const { Accepted }: Overview = await scene.json(hub, 'GET', '/v1/overview');
  expect(Accepted).toMatchObject([{ Key, Kind: 'calls.no-instance' }]);
  expect((await scene.run(hub, `status unaccept ${Key}`)).exit).toBe(0);

  await cure(scene, 'calls.no-instance:till:stock@hub', { on: west, values: { PORT: '5432' } });
  await shows(scene);

  for (const line of [
    'intention delete till stock',
    'intention create -replace -deny till stock',
    'config delete -kind=service-intentions -name=stock',
  ]) {
    expect((await scene.run(hub, line)).text, line).toMatch(/Warning: till may not call stock/);
    await cure(scene, 'calls.denied:till:stock');
  }
  const exact = '/v1/connect/intentions/exact?source=till&destination=stock';
  expect(await cutOff(scene, 'PUT', exact, { Action: 'deny' })).toBeUndefined();
  expect(await cutOff(scene, 'DELETE', `${exact}&check-calls`)).toEqual([
    'till may not call stock: no intention allows it.',
  ]);
  expect(await cutOff(scene, 'PUT', `${exact}&check-calls`, { Action: 'allow' })).toEqual([]);
  await shows(scene);

  await scene.json(hub, 'PUT', '/v1/config', {
    ...{ Kind: 'service-defaults', Name: 'stock', Protocol: 'http' },
  });
  const Permissions = [{ Action: 'allow', HTTP: { PathPrefix: '/' } }];
  expect(await cutOff(scene, 'PUT', `${exact}&check-calls`, { Permissions })).toEqual([
    expect.stringMatching(/^till cannot call stock through a built-in sidecar/),
  ]);
  await scene.eventually(async () =>
    expect((await scene.run(hub, 'troubleshoot call')).text).toMatch(
      /FAILS +intention .*\nRemedy: .*"mobius intention create -replace till stock"/,
    ),
  );
  await cure(scene, 'calls.denied:till:stock:requests');
  await shows(scene);

  // False reports push true ones out, and are then taken back.
  const port = {
    Source: 'a',
    Service: 'b',
    Place: '',
    Port: ':1',
    IsTaken: true,
    LacksAddress: false,
  };
  for (const Ports of [[port], []]) {
    const reports = Array.from({ length: PORT_REPORTS.nodesMax + 1 }, (_, at) => {
      const report = { Datacenter: 'hub', Token: scene.token, Node: `n${at}`, Ports };
      return hub.agent?.context.rpc.call(OPERATOR_CLOSED_PORTS, report);
    });
    await simulation.settle(Promise.all(reports));
  }
  expect(await shows(scene, 'report.dropped:hub')).toMatchObject({ Acceptable: false });
  expect(await scraped(scene)).toEqual([expect.stringMatching(/"calls.unchecked"\} 0$/)]);
  await shows(scene);

  await hub.stop();
  const other = await scene.serve(hub, 15_432);
  await hub.start();
  await simulation.run(MINUTE_MS);
  await shows(scene, OUTAGE, 'calls.port:hub:hub-1:127.0.0.1:15432');
  await simulation.settle(other.close());
  await shows(scene);
  await scene.reaches(hub, 15_432, west);

  const [{ SidecarPort: sidecarPort }] = JSON.parse(
    (await scene.run(west, 'expose -format=json')).text,
  );
  await west.stop();
  await scene.eventually(async () =>
    expect((await scene.run(hub, 'reach')).text).toMatch(
      /that are reached, and the link to west is down\.\n +If stock runs there, restore the link/,
    ),
  );
  await scene.serve(west, 5432);
  const stranger = await simulation.settle(
    west.host.world.network.listenTcp({ address: '0.0.0.0', port: sidecarPort }, (stream) =>
      stream.destroy(),
    ),
  );
  await west.start();
  await simulation.run(MINUTE_MS);
  expect((await shows(scene, 'service.failing:west:stock'))?.Cause).toMatch(
    /Another program has the port of the sidecar/,
  );
  await simulation.settle(stranger.close());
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
    await scene.run(hub, 'expose -allow=till@shop stock 5432');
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
