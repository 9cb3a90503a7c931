/**
 * Goal: proxies, subscribers and readers of cached and blocking answers follow a service while
 * agents crash, freeze and are cut off. None ever sees what its token may not read, and soon after
 * the last fault all have what the leaders have. Even seeds use the default election timers.
 */

import { expect, test } from 'vitest';
import type { SeededRandom } from '../../../src/world/simulated/random.ts';
import { ROOT } from '../../support/acl/acl-agent.ts';
import { seeds } from '../../support/seeds.ts';
import { TwoDatacenters } from '../../support/two-datacenters/datacenters.ts';
import {
  Envoy,
  type Follower,
  Reader,
  Subscriber,
} from '../../support/two-datacenters/followers.ts';
import { pick } from '../../support/whole/faults.ts';
import { useRepeatableSignatures } from '../../support/world/repeatable.ts';

useRepeatableSignatures();

const FAULTS = 6;
/** A server that has lost power leaves connections open: TCP and the pool notice it in this time. */
const HEAL_LIMIT_MS = 180_000;
/** Once all is healed, a change is pushed: it waits for no timer. */
const CHANGE_LIMIT_MS = 5_000;
const DATACENTERS = ['dc1', 'dc2'] as const;
const NODES = ['open-1', 'open-2', 'open-3', 'hidden'] as const;
const HIDDEN_PORTS = 50_000;
const RULES = `
  service_prefix "" { policy = "read" }
  service_prefix "web" { policy = "write" }
  node_prefix "open-" { policy = "read" }
  node_prefix "client" { policy = "write" }`;

/** A follower of the proxies of `db` in one datacenter. */
interface Following {
  readonly follower: Follower;
  readonly dc: string;
  /** `port status` of each instance that it knows. */
  instances(): readonly string[];
}

interface Instance {
  readonly Service: { readonly Port: number };
  readonly Checks: readonly { readonly Status: string }[];
}

function instancesIn(json: string): readonly string[] {
  return (JSON.parse(json || '[]') as Instance[]).map(
    ({ Service, Checks }) => `${Service.Port} ${Checks[0]?.Status}`,
  );
}

function endpointsOf(envoy: Envoy, dc: string): readonly string[] {
  const [ours] = envoy
    .resources('endpoints')
    .filter((one) => `${one['clusterName']}`.includes(`.${dc}.`));
  const found = JSON.stringify(ours ?? {}).matchAll(/"portValue":(\d+).*?"healthStatus":"(\w+)"/g);
  return [...found].map(([, port, is]) => `${port} ${is === 'HEALTHY' ? 'passing' : 'critical'}`);
}

async function follow(sites: TwoDatacenters, token: string): Promise<readonly Following[]> {
  const [user] = sites.users;
  const all: Following[] = [];
  for (const at of sites.agents) {
    const envoys = at.isServer ? [] : await sidecars(sites, at.name, token);
    for (const dc of DATACENTERS) {
      for (const follower of envoys)
        all.push({ follower, dc, instances: () => endpointsOf(follower, dc) });
      for (const [mode, over] of [
        ['cached', 'http1'],
        ['stale', 'http2'],
      ] as const) {
        const target = `/v1/health/connect/db?dc=${dc}&${mode}`;
        const follower = new Reader(user, at, { target, token, over, waitMs: 40_000 });
        all.push({ follower, dc, instances: () => instancesIn(follower.view) });
      }
      if (!at.isServer) continue;
      const follower = new Subscriber(user, at, { service: 'db', connect: true, token, dc });
      all.push({ follower, dc, instances: () => follower.view.match(/(?<=:).*/g) ?? [] });
    }
  }
  return all;
}

async function sidecars(
  sites: TwoDatacenters,
  client: string,
  token: string,
): Promise<readonly Envoy[]> {
  const at = sites.agent(client);
  const Upstreams = DATACENTERS.map((Datacenter, n) => {
    return { DestinationName: 'db', Datacenter, LocalBindPort: 9_000 + n };
  });
  const proxying = { DestinationServiceName: 'web', Upstreams };
  const service = { Name: 'web-proxy', Kind: 'connect-proxy', Port: 21_000, Proxy: proxying };
  expect(await sites.ask(at, 'PUT /v1/agent/service/register', token, service)).toMatchObject({
    status: 200,
  });
  const forms = ['changes', 'whole state'] as const;
  return forms.map((form) => new Envoy(sites.users[0], at, { proxy: 'web-proxy', token, form }));
}

/** Each registration has a new port, so that an outdated view never looks like a current one. */
function change(random: SeededRandom, port: number, dc: string, Node: string) {
  const node = { Datacenter: dc, Node, Address: `10.5.0.${1 + NODES.indexOf(Node as 'hidden')}` };
  if (random.chance(0.2)) return { line: 'PUT /v1/catalog/deregister', body: node };
  const Port = Node === 'hidden' ? HIDDEN_PORTS + port : port;
  const proxying = { DestinationServiceName: 'db' };
  const Service = { ID: 'p', Service: 'db-proxy', Kind: 'connect-proxy', Port, Proxy: proxying };
  const Check = {
    CheckID: 'c',
    Name: 'c',
    ServiceID: 'p',
    Status: pick(random, ['passing', 'critical']),
  };
  return { line: 'PUT /v1/catalog/register', body: { ...node, Service, Check } };
}

/** Begins a fault; `heal` ends it. */
function strike({ simulation: { network }, agents }: TwoDatacenters, random: SeededRandom): string {
  const victim = pick(random, agents);
  const names = (dc: string) => agents.filter((one) => one.dc === dc).map(({ name }) => name);
  const faults = {
    'is killed': () => victim.end('kill'),
    'loses power': () => victim.end('crash'),
    freezes: () => victim.host.freeze(random.between(1_000, 20_000)),
    'is cut off': () => network.isolate(victim.name),
    'is cut off from the other agents': () =>
      network.partition(victim.name, DATACENTERS.flatMap(names)),
    'has its connections reset': () => network.reset(victim.name, '*'),
    'sees the WAN fail': () => network.partition(names('dc1'), names('dc2')),
  };
  const [text, begin] = pick(random, Object.entries(faults));
  begin();
  return `${victim.name} ${text}`;
}

function heal(sites: TwoDatacenters): void {
  sites.simulation.network.heal();
  for (const agent of sites.agents) agent.start();
  sites.note('healed');
}

async function outdated(sites: TwoDatacenters, all: readonly Following[], token: string) {
  const wrong: string[] = [];
  for (const dc of DATACENTERS) {
    const server = sites.agent(dc === 'dc1' ? 'server1' : 'server9');
    const { status, text } = await sites.ask(server, 'GET /v1/health/connect/db?consistent', token);
    if (status !== 200) return [`${dc}: ${status} ${text}`];
    const truth = [...instancesIn(text)].sort().join();
    for (const { follower, instances } of all.filter((one) => one.dc === dc)) {
      const known = [...instances()].sort().join();
      if (known !== truth)
        wrong.push(`${follower.name}: ${known}; ${dc} has ${truth} (${follower.failure})`);
    }
  }
  return wrong;
}

async function play(seed: number, faults: number): Promise<string> {
  const more = seed % 2 === 0 ? {} : { performance: { raft_multiplier: 1 } };
  const sites = await TwoDatacenters.start({ seed, servers: 3, more });
  const { simulation } = sites;
  const random = simulation.random.fork('followers');
  const { secret } = await sites.token(RULES);
  await simulation.run(2_000);
  const all = await follow(sites, secret);
  const leaks: string[] = [];
  for (const follower of new Set(all.map((one) => one.follower))) {
    follower.changed = () => {
      const seen = all.filter((one) => one.follower === follower).flatMap((one) => one.instances());
      const hidden = seen.filter((one) => Number.parseInt(one, 10) > HIDDEN_PORTS);
      if (hidden.length > 0) leaks.push(`${follower.name} has seen ${hidden}`);
    };
  }
  let port = 1_000;
  const write = (dc: string, node: string) => {
    port += 1;
    const request = { ...change(random, port, dc, node), token: ROOT };
    return sites.users[1].http1(pick(random, sites.agents), request);
  };

  for (let fault = 0; fault < faults; fault += 1) {
    sites.note(strike(sites, random));
    for (let writes = 0; writes < 5; writes += 1) {
      void write(pick(random, DATACENTERS), pick(random, NODES));
      await simulation.run(random.between(0, 4_000));
    }
    if (random.chance(0.6)) heal(sites);
  }
  heal(sites);
  await sites.eventually(HEAL_LIMIT_MS, () => outdated(sites, all, secret));

  // A follower whose connection is dead looks current until the next change.
  for (const limitMs of [HEAL_LIMIT_MS, CHANGE_LIMIT_MS]) {
    for (const dc of DATACENTERS) {
      await sites.eventually(HEAL_LIMIT_MS, async () => {
        const { status, text } = await simulation.settle(write(dc, 'open-1'));
        const server = sites.agent('server1');
        const now = await sites.ask(server, `GET /v1/health/connect/db?dc=${dc}`, secret);
        return status === 200 && now.text.includes(`"Port":${port},`) ? [] : [`${status} ${text}`];
      });
    }
    sites.note(`changed; all must follow within ${limitMs} ms`);
    await sites.eventually(limitMs, () => outdated(sites, all, secret));
  }
  sites.expectNone(leaks);
  return simulation.trace.hash;
}

test.each(seeds([1]))(
  'seed %i: all followers end with the truth',
  { timeout: 600_000 },
  async (seed) => {
    await play(seed, FAULTS);
  },
);

test('the same seed gives the same bytes on the network', { timeout: 600_000 }, async () => {
  expect(await play(2, 1)).toBe(await play(2, 1));
});
