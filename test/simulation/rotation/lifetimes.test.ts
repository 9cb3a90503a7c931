/**
 * Goal: whole agents apply the short lifetimes, as server and as client, in the primary and in the
 * secondary, connected or cut off. An expired token opens nothing, a session and a check end in time,
 * and what is renewed stays. The seed selects the mode: twelve seeds in a row play all of them.
 */

import { expect, test } from 'vitest';
import { ROOT } from '../../support/acl/acl-agent.ts';
import { seeds } from '../../support/seeds.ts';
import { type DatacenterAgent, TwoDatacenters } from '../../support/two-datacenters/datacenters.ts';
import {
  Envoy,
  type Follower,
  Reader,
  Subscriber,
} from '../../support/two-datacenters/followers.ts';
import { useRepeatableSignatures } from '../../support/world/repeatable.ts';

useRepeatableSignatures();

/** The shortest that is allowed. */
const TOKEN_MS = 60_000;
/** Agents keep tokens for longer than they live. */
const CACHE_TTL = '10m';
/** The tokens of open subscriptions are checked once a second. */
const STREAMS_MS = 1_000;
const TTL_MS = 10_000;
const RULES =
  'service_prefix "" { policy = "write" }\nnode_prefix "" { policy = "write" }\nagent_prefix "" { policy = "read" }';
/** The token's end decides, and not the removal of its row, which only a connected leader does. */
const CUTS = ['nothing', 'the WAN', 'every agent'] as const;

function modeOf(seed: number) {
  return {
    cut: CUTS[seed % 3],
    copiesTokens: seed % 2 === 1,
    downPolicy: seed % 4 < 2 ? 'extend-cache' : 'async-cache',
  };
}

const register = (sites: TwoDatacenters, at: DatacenterAgent, Port: number) =>
  sites.root(at, 'PUT /v1/agent/service/register', {
    ...{ Name: 'web', Port },
    Connect: { SidecarService: { Port: 20_000 + Port } },
  });

function followersAt(
  { users: [user] }: TwoDatacenters,
  at: DatacenterAgent,
  token: string,
): readonly Follower[] {
  const reader = (target: string) => new Reader(user, at, { target, token });
  return [
    reader('/v1/health/service/web?stale'),
    reader('/v1/health/service/web?cached'),
    new Envoy(user, at, { proxy: 'web-sidecar-proxy', token, form: 'changes' }),
    ...(at.isServer ? [new Subscriber(user, at, { service: 'web', token })] : []),
  ];
}

/** What a follower keeps when its token ends. An Envoy loses its listeners. */
function keptView(follower: Follower): string {
  if (!(follower instanceof Envoy)) return follower.view;
  return JSON.stringify([follower.resources('clusters'), follower.resources('endpoints')]);
}

/** Those that an agent answers from what it has, also while it is cut off. */
const READS = [
  'agent/self',
  'agent/service/web',
  'agent/connect/ca/leaf/web',
  'catalog/service/web?cached',
];

async function statuses(
  sites: TwoDatacenters,
  tokenAt: (at: DatacenterAgent) => readonly string[],
) {
  const asked = sites.agents.flatMap((at) =>
    tokenAt(at).flatMap((token, n) =>
      READS.map(async (path) => {
        const { status } = await sites.users[0].http1(at, { line: `GET /v1/${path}`, token });
        return { status, what: `${at.name}, token ${n}: ${path}: ${status}` };
      }),
    ),
  );
  return sites.simulation.settle(Promise.all(asked));
}

test.each(seeds([2]))(
  'seed %i: an expired token opens nothing',
  { timeout: 600_000 },
  async (seed) => {
    const { cut, copiesTokens, downPolicy } = modeOf(seed);
    const ttls = { token_ttl: CACHE_TTL, policy_ttl: CACHE_TTL, role_ttl: CACHE_TTL };
    const more = { acl: { ...ttls, down_policy: downPolicy } };
    const sites = await TwoDatacenters.start({ seed, servers: 1, copiesTokens, more });
    const { simulation, agents } = sites;
    sites.note(JSON.stringify(modeOf(seed)));
    for (const at of agents) await register(sites, at, 1);
    const brief = { ExpirationTTL: `${TOKEN_MS}ms` };
    // A secondary has local tokens only if it copies the global ones.
    const local = copiesTokens
      ? [await sites.token(RULES, { ...brief, Local: true }, sites.agent('server9'))]
      : [];
    const global = await sites.token(RULES, brief);
    const endMs = simulation.nowMs + TOKEN_MS;
    const tokenAt = ({ dc }: DatacenterAgent) =>
      [global, ...(dc === 'dc2' ? local : [])].map(({ secret }) => secret);
    await simulation.run(5_000);
    const followers = agents.flatMap((at) =>
      tokenAt(at).flatMap((token) => followersAt(sites, at, token)),
    );
    await simulation.run(5_000);
    const failing = followers.filter(({ failure }) => failure !== undefined);
    sites.expectNone(failing.map(({ name, failure }) => `${name}: ${failure}`));
    await statuses(sites, tokenAt);

    if (cut === 'the WAN') simulation.network.partition(sites.hostsOf('dc1'), sites.hostsOf('dc2'));
    for (const { name } of cut === 'every agent' ? agents : []) {
      simulation.network.partition(
        name,
        agents.map((other) => other.name).filter((other) => other !== name),
      );
    }
    await simulation.run(endMs - simulation.nowMs - 5_000);
    const before = await statuses(sites, tokenAt);
    sites.expectNone(
      before.filter(({ status }) => status !== 200).map(({ what }) => `too early: ${what}`),
    );

    await simulation.run(endMs - simulation.nowMs);
    const views = followers.map(keptView);
    const after = await statuses(sites, tokenAt);
    await simulation.run(STREAMS_MS);
    // An agent that is cut off accepts a registration, although it cannot sync it.
    for (const at of agents) await register(sites, at, 2);
    await simulation.run(20_000);
    sites.expectNone([
      // A client that is cut off may fail to ask a server, instead of refusing by itself.
      ...after
        .filter(({ status }) => status !== 403 && !(status === 500 && cut === 'every agent'))
        .map(({ what }) => `too late: ${what}`),
      ...followers
        .filter((one, at) => keptView(one) !== views[at])
        .map(({ name }) => `${name} got a change`),
      ...followers
        .filter((one) => one instanceof Envoy && one.resources('listeners').length > 0)
        .map(({ name }) => `${name} still listens`),
    ]);
  },
);

test.each(seeds([1]))(
  'seed %i: sessions and checks end unless they are renewed',
  { timeout: 600_000 },
  async (seed) => {
    const sites = await TwoDatacenters.start({ seed, servers: 3 });
    const { simulation, agents } = sites;
    const places = agents.filter(({ name }) => !/server[23]/.test(name));
    const TTL = `${TTL_MS}ms`;
    const renewals: (readonly [DatacenterAgent, string])[] = [];
    for (const at of places) {
      for (const kind of ['kept', 'left']) {
        const Name = `${kind}-${at.name}`;
        const { ID } = await sites.root<{ ID: string }>(at, 'PUT /v1/session/create', {
          TTL,
          Behavior: 'delete',
        });
        await sites.root(at, `PUT /v1/kv/${Name}?acquire=${ID}`, 1);
        const Check = { TTL, Status: 'passing', DeregisterCriticalServiceAfter: '1m' };
        await sites.root(at, 'PUT /v1/agent/service/register', { Name, Check });
        if (kind === 'kept')
          renewals.push([at, `session/renew/${ID}`], [at, `agent/check/pass/service:${Name}`]);
      }
    }
    const renewFor = async (ms: number): Promise<void> => {
      for (let passed = 0; passed < ms; passed += TTL_MS / 4) {
        for (const [at, path] of renewals)
          void sites.users[0].http1(at, { line: `PUT /v1/${path}`, token: ROOT });
        await simulation.run(TTL_MS / 4);
      }
    };
    const found = async (path: string): Promise<readonly string[]> => {
      const texts = [];
      for (const at of places.filter(({ isServer }) => isServer))
        texts.push(JSON.stringify(await sites.root(at, `GET /v1/${path}`)));
      return [...new Set(texts.join().match(/(kept|left)-\w+/g))].sort();
    };
    const all = (kind: string): readonly string[] =>
      places.map(({ name }) => `${kind}-${name}`).sort();

    // A new leader and a new process must take the lifetimes over.
    const leader = await sites.root<string>(sites.agent('server1'), 'GET /v1/status/leader');
    const restarted =
      seed % 2 === 0
        ? sites.agent('client1')
        : agents.find(({ address }) => leader.startsWith(`${address}:`));
    await simulation.run(simulation.random.between(500, 2_000));
    restarted?.end('kill');
    restarted?.start();
    await renewFor(5 * TTL_MS);
    expect(await found('kv/?keys')).toEqual(all('kept'));
    expect(await found('health/state/passing')).toEqual(all('kept'));
    expect(await found('health/state/critical')).toEqual(all('left'));
    await renewFor(7 * TTL_MS);
    expect(await found('kv/?keys')).toEqual(all('kept'));
    expect(await found('catalog/services')).toEqual(all('kept'));
  },
);
