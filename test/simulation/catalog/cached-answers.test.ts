/**
 * Goal: an answer from any cache equals what that caller, at that address, gets without it. A server
 * and a client agent use all their caches. Another client agent uses none, and while it is asked the
 * servers keep no answers. All three get the same questions after each change, in random order.
 *
 * `callers.test.ts` does the same for what waiting callers share: queries, streams and proxies.
 */

import { expect, test, vi } from 'vitest';
import { keptAnswers } from '../../../src/rpc/kept-answers.ts';
import { silentLog } from '../../../src/world/log/log.ts';
import { createSeededRandom } from '../../../src/world/simulated/random.ts';
import { createSimulation, type Simulation } from '../../../src/world/simulated/simulation.ts';
import { ROOT } from '../../support/acl/acl-agent.ts';
import { startSimulatedAgent } from '../../support/agents/simulated-agent.ts';
import type { Asking } from '../../support/protocols/dns-messages.ts';
import { seeds } from '../../support/seeds.ts';
import { StoreHarness } from '../../support/store/store-harness.ts';
import { type Place, User } from '../../support/two-datacenters/user.ts';
import { shuffled } from '../../support/whole/random-faults.ts';
import { useRepeatableSignatures } from '../../support/world/repeatable.ts';

useRepeatableSignatures();

const SERVER = { name: 'server', dc: 'dc1', address: '10.1.0.1' };
const CLIENT = { name: 'client', dc: 'dc1', address: '10.1.0.2' };
const PLAIN = { name: 'plain', dc: 'dc1', address: '10.1.0.3' };
const FAR = { name: 'far', dc: 'dc2', address: '10.2.0.1' };
const LOCAL = [SERVER, CLIENT, PLAIN];

/** Time for a change to reach the caches that follow it. Shorter than the life of any entry. */
const AT_ONCE_MS = 200;
/** The life of a cached result of a prepared query, which nothing follows. */
const QUERY_MS = 16_000;
const [WIDE, NARROW] = ['1', '2'].map((n) => `5ec2e700-0000-4000-8000-00000000000${n}`) as [
  string,
  string,
];
const NODES = [1, 2, 3];

const rulesFor = (node: string) =>
  `service_prefix "" { policy = "read" } node_prefix "${node}" { policy = "read" }
   key_prefix "${node}" { policy = "read" } query_prefix "" { policy = "read" }`;

function settingsOf(at: Place, dns: object): object {
  const isServer = at === SERVER || at === FAR;
  const tokens = {
    agent: ROOT,
    replication: ROOT,
    ...(at === SERVER && { initial_management: ROOT }),
  };
  const ttl = at === PLAIN ? '1ms' : '2s';
  const slow = { gossip_interval: '1s', probe_interval: '10s' };
  return {
    ...{ node_name: at.name, datacenter: at.dc, primary_datacenter: 'dc1', data_dir: '/data' },
    ...{ bind_addr: at.address, client_addr: at.address, alt_domain: 'example' },
    ...{ server: isServer, bootstrap: isServer, gossip_lan: slow, gossip_wan: slow },
    ...(at === FAR
      ? { retry_join_wan: [SERVER.address] }
      : !isServer && { retry_join: [SERVER.address] }),
    limits: { http_max_conns_per_client: 0 },
    acl: { enabled: true, default_policy: 'deny', token_ttl: ttl, policy_ttl: ttl, tokens },
    dns_config: { use_cache: at === CLIENT, ...dns },
  };
}

/** Returns a function that writes its file with other settings of DNS. */
async function start(simulation: Simulation, at: Place): Promise<(dns: object) => Promise<void>> {
  const { world } = simulation.host({ name: at.name, addresses: [at.address] });
  const write = (dns: object) =>
    simulation.settle(
      world.disk.writeFileAtomic('/conf/a.json', Buffer.from(JSON.stringify(settingsOf(at, dns)))),
    );
  await simulation.settle(world.disk.makeDirectory('/conf'));
  await write({});
  await simulation.settle(startSimulatedAgent(world, silentLog, [], { directory: '/conf' }));
  return write;
}

interface Question {
  readonly name: string;
  /** With `?cached` or `use_cache`, the result of a prepared query may be old. */
  readonly isQuery: boolean;
  ask(at: Place, cached: boolean): Promise<string>;
}

function dnsQuestions(users: readonly User[]): readonly Question[] {
  const question = (asking: Asking, from = 0): Question => ({
    name: `DNS ${JSON.stringify(asking)} from user ${from}`,
    isQuery: asking.name.includes('.query.'),
    ask: async (at) => {
      const told = await users[from]?.dns(at, asking);
      // Only the order of a query with `Near` is not random.
      const answers = asking.name.startsWith('near') ? told?.answers : told?.answers.toSorted();
      const more = [...(told?.authorities ?? []), ...(told?.additionals ?? [])].sort();
      return [told?.flags, ...(answers ?? []), ...more].join('\n');
    },
  });
  const all = (type: Asking['type'], ...names: readonly string[]) =>
    names.map((name) => question({ name, type, udpBytes: 4_096 }));
  const near = { name: 'near.query.consul', type: 'A', udpBytes: 4_096 } as const;
  const subnet = (n: number) => ({
    family: 1,
    prefixLength: 32,
    address: Uint8Array.of(10, 9, 0, n),
  });
  return [
    ...all('A', 'web.service.consul', 't1.web.service.consul', 'web.service.dc2.consul'),
    ...all('A', 'n1.node.consul', 'n2.node.consul', 'n1.node.dc2.consul', 'alias.service.consul'),
    ...all('SRV', 'web.service.consul', 'web.service.example', '_web._t2.service.consul'),
    ...all('TXT', 'n1.node.consul'),
    ...all('PTR', '1.0.9.10.in-addr.arpa', '2.0.9.10.in-addr.arpa'),
    ...all('NS', 'consul', 'example'),
    question({ name: 'web.service.consul', type: 'A' }),
    question({ ...near, name: 'web.service.consul', subnet: subnet(2) }),
    ...[0, 1].map((from) => question(near, from)),
    ...[2, 3].map((n) => question({ ...near, subnet: subnet(n) })),
  ];
}

function httpQuestions(users: readonly User[]): readonly Question[] {
  const question = (path: string, token: string, from = 0): Question => ({
    name: `${path} with token "${token.slice(-1)}" from user ${from}`,
    isQuery: path.startsWith('query/'),
    ask: async (at, cached) => {
      const line = `GET /v1/${path}${cached ? '&cached' : ''}`;
      const answer = await users[from]?.http1(at, { line, token });
      return `${answer?.status} ${answer?.text.replace(/"ConsistencyLevel":"\w*"/, '')}`;
    },
  });
  const near = (path: string) => [0, 1].map((from) => question(path, WIDE, from));
  const paths = ['health/service/web?passing', 'catalog/services?', 'kv/?keys&separator=/'];
  return [
    // Without a token, the agent's default one decides.
    ...[WIDE, NARROW, ''].flatMap((token) => paths.map((path) => question(path, token))),
    ...['tag=t1', 'near=n1', 'near=n3', 'dc=dc2'].map((more) =>
      question(`catalog/service/web?${more}`, WIDE),
    ),
    ...near('query/near/execute?'),
    question('query/near/execute?', NARROW),
  ];
}

/** The users have the addresses of `n1` and `n2`. */
function registration(n: number, more: { Status?: string; Port?: number; dc?: string } = {}) {
  const { Status = 'passing', Port = 80, dc = 'dc1' } = more;
  return {
    ...{ Datacenter: dc, Node: `n${n}`, Address: `10.${dc === 'dc1' ? 9 : 8}.0.${n}` },
    NodeMeta: { port: `${Port}` },
    Service: { Service: 'web', Port, Tags: [`t${n}`] },
    Check: { Name: 'up', ServiceID: 'web', Status },
  };
}

async function startAll(seed: number) {
  const simulation = createSimulation({ seed });
  const users = ['10.9.0.1', '10.9.0.2'].map(
    (address) =>
      new User(simulation.host({ name: address, addresses: [address] }).world, address, {
        caPem: [],
      }),
  );
  const send = async (line: string, body?: unknown, at: Place = SERVER) => {
    const answer = await simulation.settle(
      (users[0] as User).http1(at, { line, token: ROOT, body }),
    );
    expect(answer.status, `${line}: ${answer.text}`).toBe(200);
    return JSON.parse(answer.text || '{}');
  };
  const put = (path: string, body?: unknown, at?: Place) => send(`PUT /v1/${path}`, body, at);
  const writers = new Map<Place, (dns: object) => Promise<void>>();
  for (const at of [...LOCAL, FAR]) writers.set(at, await start(simulation, at));
  await simulation.run(20_000);

  const policies: string[] = [];
  for (const [SecretID, Name, node] of [
    [WIDE, 'wide', ''],
    [NARROW, 'narrow', 'n1'],
  ] as const) {
    policies.push((await put('acl/policy', { Name, Rules: rulesFor(node) })).ID);
    await put('acl/token', { SecretID, Policies: [{ Name }] });
  }
  const useToken = async (kind: string, Token: string): Promise<void> => {
    for (const at of LOCAL) await put(`agent/token/${kind}`, { Token }, at);
  };
  /** Coordinates are written in batches. */
  const place = async (places: readonly number[]): Promise<void> => {
    for (const [at, x] of places.entries()) {
      const Coord = { Vec: [x / 100, 0, 0, 0, 0, 0, 0, 0], Error: 0.1, Height: 1e-5 };
      await put('coordinate/update', { Node: `n${at + 1}`, Coord });
    }
    await simulation.run(6_000);
  };
  await useToken('default', WIDE);
  for (const n of NODES) {
    for (const dc of ['dc1', 'dc2']) await put('catalog/register', registration(n, { dc }));
    await put(`kv/n${n}/key`, n);
  }
  const alias = { Service: 'alias', Address: 'n2.node.consul' };
  await put('catalog/register', { ...registration(3), Service: alias });
  const query = { Name: 'near', Service: { Service: 'web', Near: '_ip' } };
  const { ID } = await send('POST /v1/query', query);
  await place([1, 2, 4]);

  const reload = async (dns: object): Promise<void> => {
    for (const at of LOCAL) await writers.get(at)?.(dns);
    for (const at of LOCAL) await put('agent/reload', undefined, at);
  };
  const changes: Readonly<Record<string, () => Promise<unknown>>> = {
    'a check warns': () => put('catalog/register', registration(2, { Status: 'warning' })),
    'a port changes': () => put('catalog/register', registration(1, { Port: 81 })),
    'an instance of dc2 fails': () =>
      put('catalog/register', registration(1, { dc: 'dc2', Status: 'critical' })),
    'nodes move': () => place([1, 5, 2]),
    'a query changes': () => put(`query/${ID}`, { ...query, DNS: { TTL: '3s' } }),
    'settings are reloaded': () =>
      reload({ only_passing: true, node_ttl: '7s', service_ttl: { '*': '9s' } }),
    'the default token changes': () => useToken('default', NARROW),
    'rights change': () =>
      put(`acl/policy/${policies[1]}`, { Name: 'narrow', Rules: rulesFor('n2') }),
    'DNS gets a token': () => useToken('dns', WIDE),
    'an instance leaves': () => put('catalog/deregister', { Node: 'n1', ServiceID: 'web' }),
  };
  return { simulation, users, changes };
}

async function withoutKeptAnswers<T>(work: () => Promise<T>): Promise<T> {
  const all: ReturnType<typeof keptAnswers> = Object.getPrototypeOf(
    keptAnswers(new StoreHarness().store),
  );
  const find = vi.spyOn(all, 'find').mockReturnValue(undefined);
  try {
    return await work();
  } finally {
    find.mockRestore();
  }
}

test.each(seeds([1]))('seed %i: caches change no answer', { timeout: 600_000 }, async (seed) => {
  const { simulation, users, changes } = await startAll(seed);
  const random = createSeededRandom(seed);
  const [dns, http] = [dnsQuestions(users), httpQuestions(users)];
  const questions = [...dns, ...http];
  const callers = [
    ...questions.map((question) => ({ question, at: SERVER, cached: false })),
    ...questions.map((question) => ({ question, at: CLIENT, cached: true })),
  ];
  /** Close together, so that all entries are young, and apart, so that each finds the earlier ones. */
  const look = async (asking: typeof callers) => {
    const answers = [];
    for (const caller of shuffled(asking, random)) {
      const { question, at, cached } = caller;
      answers.push(question.ask(at, cached).then((text) => ({ ...caller, text })));
      await simulation.run(2);
    }
    return simulation.settle(Promise.all(answers));
  };

  let before = '';
  for (const [name, change] of Object.entries({ 'nothing changes': async () => {}, ...changes })) {
    await change();
    await simulation.run(AT_ONCE_MS);
    // A client agent may use the rights that it knows for `policy_ttl`, and old distances too.
    const mayLag = ({ question, at }: (typeof callers)[number]): boolean =>
      at === CLIENT && (question.isQuery || ['rights change', 'nodes move'].includes(name));
    const first = await look(callers.filter((caller) => !mayLag(caller)));
    await simulation.run(QUERY_MS);
    const plain = await withoutKeptAnswers(() =>
      look(questions.map((question) => ({ question, at: PLAIN, cached: false }))),
    );
    const right = new Map(plain.map(({ question, text }) => [question, text]));
    // This also fills the caches for the next change.
    for (const { question, at, text } of [...first, ...(await look(callers))]) {
      expect(text, `${name}: ${at.name}: ${question.name}`).toBe(right.get(question));
    }

    const now = questions.map((question) => right.get(question));
    expect(now.join(), `${name}, without an effect`).not.toBe(before);
    // Equal answers, such as errors, would hide that one caller gets that of another.
    if (before === '') expect(new Set(now).size).toBeGreaterThanOrEqual(questions.length - 8);
    before = now.join();
  }
});
