/** What happens in the run whose events are replayed. It is meant to make many machines run. */

// Agents load these when they first need them. Loading takes real time, which no seed determines.
import '../../../actors/mesh/proxy-streams.ts';
import '../../../actors/mesh/served-proxies.ts';
import { expect } from 'vitest';
import { DAY_MS, SECOND_MS } from '../../../src/base/time.ts';
import { BackupDirectory } from '../../../src/federation/backups/directory.ts';
import { newestFirst } from '../../../src/federation/backups/names.ts';
import { createSimulation, type Simulation } from '../../../src/world/simulated/simulation.ts';
import { ROOT } from '../../support/acl/acl-agent.ts';
import { InvitedHost } from '../../support/federation/invited-hosts.ts';
import { PacedCalls } from '../../support/federation/paced-calls.ts';
import { cluster, exportsEntry, peer } from '../../support/federation/peers.ts';
import { plainBackup, restoreInto } from '../../support/federation/restored.ts';
import { once } from '../../support/store/store-harness.ts';
import { TwoDatacenters } from '../../support/two-datacenters/datacenters.ts';
import { Envoy } from '../../support/two-datacenters/followers.ts';
import { findLine, SimulatedLaptop } from '../laptops/laptop.ts';
import { SiteScene } from '../sites/scene.ts';

const PATH = '/v1/operator/federation';
const PATIENCE_MS = 300 * SECOND_MS;

/** Hosts of `start`: a primary with two servers and a client, a secondary, and one that dials out. */
class Federation {
  readonly simulation: Simulation;
  readonly east: InvitedHost;
  readonly second: InvitedHost;
  readonly app: InvitedHost;
  readonly west: InvitedHost;
  readonly shop: InvitedHost;
  token = '';

  constructor(seed: number) {
    this.simulation = createSimulation({ seed });
    this.east = this.#host('east-1', '10.1.0.11', 'gateway');
    this.second = this.#host('east-2', '10.1.0.12', 'none');
    this.app = this.#host('app', '10.1.0.20', 'none');
    this.west = this.#host('west-1', '10.2.0.11', 'gateway');
    this.shop = this.#host('shop-1', '10.3.0.11', 'dials out');
  }

  #host(name: string, address: string, gateway: 'gateway' | 'dials out' | 'none'): InvitedHost {
    const host = new InvitedHost(this.simulation, name, address, gateway);
    if (name !== 'app') host.settings.set('backup.enabled', true).set('backup.keeper_max_mb', 64);
    return host;
  }

  /** Repeats a write until it is accepted: an earlier change may still be spreading. */
  async put(at: InvitedHost, path: string, body: object | string = '') {
    const sent = typeof body === 'string' || Buffer.isBuffer(body) ? body : JSON.stringify(body);
    const endMs = this.simulation.nowMs + PATIENCE_MS;
    for (;;) {
      const { status, text } = await at.ask(this.token, 'PUT', path, sent);
      if (status === 200) return JSON.parse(text || 'null');
      expect(this.simulation.nowMs, `${path}: ${status} ${text}`).toBeLessThan(endMs);
      await this.simulation.run(SECOND_MS);
    }
  }

  until(at: InvitedHost, path: string, part = ''): Promise<void> {
    return at.until(this.token, path, (text) => text.includes(part));
  }

  untilHealthy(at = this.east): Promise<void> {
    return at.until(this.token, '/v1/federation/status', (text) => JSON.parse(text).Healthy);
  }
}

async function join(run: Federation): Promise<void> {
  const { east, second, app, west, shop } = run;
  east.settings.set('config_entries.bootstrap', [{ Kind: 'service-defaults', Name: 'web' }]);
  app.settings.set('enable_script_checks', true);
  run.token = await east.found('east', 90 * DAY_MS);
  await west.join(await east.invite(run.token, 'name=west'));
  await shop.join(await east.invite(run.token, 'name=shop'));
  await second.join(await east.invite(run.token, 'kind=server&name=east-2'));
  await app.join(await east.invite(run.token, 'kind=client&name=app'));
  await run.until(shop, '/v1/catalog/nodes?dc=west');
  await run.untilHealthy();
}

async function exposeAndReach(run: Federation): Promise<void> {
  const { simulation, west, shop, app } = run;
  const serving = west.host.world.network.listenTcp(
    { address: '127.0.0.1', port: 5432 },
    (stream) => stream.listen({ data: () => {}, end: () => stream.end() }),
  );
  await simulation.settle(serving);
  await run.put(west, '/v1/agent/expose/stock', { Port: 5432, Allow: ['till'] });
  await run.put(shop, '/v1/agent/reach/15432', { As: 'till', Service: 'stock' });
  await shop.until(run.token, '/v1/agent/troubleshoot/stock?as=till', (text) =>
    JSON.parse(text).every(({ OK }: { readonly OK: boolean }) => OK),
  );
  const port = { host: '127.0.0.1', port: 15_432, timeoutMs: SECOND_MS };
  const call = await simulation.settle(shop.host.world.network.connectTcp(port));
  await simulation.settle(
    new Promise((resolve) => {
      call.listen({ data: () => {}, closed: resolve });
      call.end();
    }),
  );
  await run.put(app, '/v1/agent/service/register', { Name: 'web', Check: { TTL: '10s' } });
  await run.put(app, '/v1/agent/check/pass/service:web');
  await run.put(app, '/v1/agent/check/register', { Name: 'disk', Args: ['df'], Interval: '10s' });
  await app.until(run.token, '/v1/agent/checks', (text) => text.includes('file not found'));
  await run.put(app, '/v1/agent/check/deregister/disk');
  await run.put(app, '/v1/event/fire/deploy');
  await run.put(app, '/v1/agent/reload');
  const { ID } = await run.put(app, '/v1/session/create', { TTL: '10s', Behavior: 'delete' });
  await run.put(app, `/v1/kv/lock?acquire=${ID}`);
  await run.put(app, '/v1/txn', [{ KV: { Verb: 'set', Key: 'kept', Value: 'eWVz' } }]);
}

async function shareKeys(run: Federation): Promise<void> {
  const { east, shop } = run;
  await run.put(east, '/v1/kv/prices/milk', '1');
  await run.put(east, '/v1/operator/kv-shares?prefix=prices/&to=shop');
  await run.until(shop, '/v1/kv/prices/milk');
}

async function inviteAndRemoveSite(run: Federation): Promise<void> {
  const { simulation, east } = run;
  const kiosk = new InvitedHost(simulation, 'kiosk-1', '10.4.0.11', 'dials out');
  await kiosk.join(await east.invite(run.token, 'kind=site&name=kiosk'));
  await run.until(east, '/v1/catalog/nodes?dc=kiosk', 'kiosk-1');
  await run.put(east, `${PATH}/remove?name=kiosk`);
  await simulation.run(2 * SECOND_MS);
  await kiosk.stop();
}

async function crashAndCut(run: Federation): Promise<void> {
  const { simulation, east, west } = run;
  east.crash();
  await simulation.run(3 * SECOND_MS);
  await east.start();
  await run.put(east, '/v1/kv/after-crash');
  simulation.network.isolate(west.name);
  await simulation.run(20 * SECOND_MS);
  simulation.network.heal();
  await run.until(east, '/v1/catalog/nodes?dc=west');
  await run.untilHealthy();
}

async function backUpAndRestore(run: Federation): Promise<void> {
  const { simulation, east, west } = run;
  const { Ordered } = await run.put(west, '/v1/operator/backups');
  const isServed = (text: string): boolean => JSON.parse(text).Served >= Ordered;
  await west.until(run.token, '/v1/operator/backups/status', isServed);
  const { disk } = west.host.world;
  const stored = await simulation.settle(new BackupDirectory(disk, '/data/backups').list());
  const path = `/data/backups/${newestFirst(stored)[0]?.Name}`;
  const archive = await simulation.settle(disk.readFile(path));
  await run.put(west, '/v1/snapshot', Buffer.from(archive));

  west.crash();
  await simulation.settle(west.host.world.disk.remove('/data'));
  await simulation.run(10 * SECOND_MS);
  await simulation.settle(restore(west, archive));
  await west.start();
  await run.until(east, '/v1/catalog/nodes?dc=west');
  await run.untilHealthy();
}

async function restore({ host: { world }, name, address }: InvitedHost, archive: Uint8Array) {
  const place = { datacenter: 'west', node: name, address, wanAddress: `${address}:8443` };
  const listenAt = async () => [{ host: address, port: 8443 }];
  const federation = { place, invitation: undefined, listenAt, silence: 'refuse' } as const;
  await restoreInto(world, plainBackup(once(archive)), { source: 'backup', address, federation });
}

async function rotateExpelAndPromote(run: Federation): Promise<void> {
  const { east, app, west } = run;
  const { ManagementToken } = await run.put(east, `${PATH}/rotate`);
  run.token = ManagementToken || run.token;
  await run.until(east, `${PATH}/rotation`, '"Phase":"done"');

  await run.put(east, `${PATH}/expel?name=${app.name}`);
  await east.until(run.token, '/v1/catalog/nodes', (text) => !text.includes('"app"'));
  app.crash();
  await run.untilHealthy();

  const { RunsIn } = await run.put(east, `${PATH}/promote?name=west`);
  await run.until(east, `${PATH}/progress?dc=${RunsIn}`, '"Phase":"done"');
  await run.untilHealthy(west);
  await run.put(run.second, '/v1/agent/leave');
  await run.shop.stop();
}

/** The life of a federation of `start`. */
export async function playFederation(seed: number): Promise<void> {
  const run = new Federation(seed);
  await join(run);
  await exposeAndReach(run);
  await shareKeys(run);
  await inviteAndRemoveSite(run);
  await crashAndCut(run);
  await backUpAndRestore(run);
  await rotateExpelAndPromote(run);
}

/** Two clusters that become peers, and end their peering. */
export async function playPeering(seed: number): Promise<void> {
  const simulation = createSimulation({ seed });
  const [east, west] = [await cluster(simulation, 'east', 1), await cluster(simulation, 'west', 2)];
  await east.json('PUT', '/v1/config', exportsEntry('to-b', ['*']));
  await peer(east, west);
  await west.json('DELETE', '/v1/peering/to-a');
  await simulation.run(5 * SECOND_MS);
}

/** Agents with configuration files, `auto_encrypt`, and an Envoy. */
export async function playEnvoy(seed: number): Promise<void> {
  const sites = await TwoDatacenters.start({ seed, servers: 1 });
  const at = sites.agent('client1');
  const Upstreams = [{ DestinationName: 'db', LocalBindPort: 5432 }];
  const Connect = { SidecarService: { Proxy: { Upstreams } } };
  const register = (Name: string) =>
    sites.root(at, 'PUT /v1/agent/service/register', { Name, Port: 80, Connect });
  await register('web');
  const proxying = { proxy: 'web-sidecar-proxy', token: ROOT, form: 'changes' } as const;
  const envoy = new Envoy(sites.users[0], at, proxying);
  await sites.eventually(PATIENCE_MS, () => (envoy.failure === undefined ? [] : [envoy.failure]));
  await register('db');
  await sites.simulation.run(5 * SECOND_MS);
}

/** A guest logs in from a laptop, calls a service, and is removed. */
export async function playLaptop(seed: number): Promise<void> {
  const scene = await SiteScene.of(seed);
  const succeed = async (line: string): Promise<string> => {
    const { exit, text } = await scene.run(scene.hub, line);
    expect(exit, text).toBe(0);
    return text;
  };
  await scene.serve(scene.hub, 8080);
  await succeed('expose wiki 8080');
  const laptop = new SimulatedLaptop(scene, 1);
  await laptop.succeed(`login ${findLine(await succeed('people invite -for=1h -allow=wiki bob'))}`);
  await laptop.reach('wiki 18080');
  expect(await scene.call(laptop, 18_080)).toBe(scene.hub.name);
  await succeed('people remove bob');
  await scene.simulation.run(5 * SECOND_MS);
}

/** A download spreads over subflows. Only this model of TCP has the losses that cause that. */
export async function playLossyLine(seed: number): Promise<void> {
  const line = { bytesPerMs: 1_250, roundTripMs: 120, queueMs: 100, loss: 0.015 };
  const calls = new PacedCalls({ ...line, congestion: 'cubic' }, seed);
  calls.allowSubflows();
  const download = calls.download(await calls.connect());
  await calls.clock.advance(10 * SECOND_MS);
  download.stream.reset();
  await calls.clock.advance(10 * SECOND_MS);
}
