/** The routes for pages and dashboards, on one simulated federation with ACLs. */

import { afterAll, beforeAll, describe, expect, it } from 'vitest';
import { httpGuards } from '../../../../src/api/http/guards.ts';
import type {
  FederationChange,
  OneTimeCode,
  RowsLine,
  Watch,
} from '../../../../src/api/http/watch/protocol.ts';
import { ROOT } from '../../../support/acl/acl-agent.ts';
import { type AclCluster, type Member, startAclCluster } from '../../../support/acl/acl-cluster.ts';
import { olderServers } from './older-servers.ts';
import { openStream } from './stream.ts';

let cluster: AclCluster;
beforeAll(async () => {
  cluster = await startAclCluster();
});
afterAll(() => cluster.stop());

const sendToOlder = olderServers(() => cluster);
const run = (ms: number) => cluster.simulation.run(ms);
const Index = expect.any(Number);
const SERVICES = { ID: 's', Path: '/v1/internal/ui/services' };

type Options = Parameters<typeof openStream>[2] & { readonly at?: Member };

async function watch(watches: readonly Watch[], { at = 'leader', ...more }: Options = {}) {
  const opened = openStream(cluster.agents[at].context, watches, { token: ROOT, ...more });
  const stream = await cluster.simulation.settle(opened);
  await run(300);
  return stream;
}

async function register(Service: string, Tags: readonly string[] = [], at: Member = 'leader') {
  const body = { Node: 'n1', Address: '10.9.0.1', Service: { Service, Tags } };
  await cluster.root('PUT /v1/catalog/register', body, at);
  await run(300);
}

const byId = (lines: readonly object[]) =>
  Object.fromEntries(lines.map((line) => [Reflect.get(line, 'ID'), line]));

describe('/v1/watch', () => {
  it.each<Member>(['leader', 'client'])('sends a list, then its changes, at the %s', async (at) => {
    const stream = await watch([SERVICES], { at });
    expect(stream.take()).toMatchObject([{ ID: 's', Reset: true, Set: { consul: {} } }]);
    await register(at);
    const added = { [at]: expect.objectContaining({ Name: at }) };
    expect(stream.take()).toEqual([{ ID: 's', Index, Set: added, Removed: [] }]);
    await cluster.root('PUT /v1/catalog/deregister', { Node: 'n1', ServiceID: at });
    await run(6_000);
    expect(stream.take()).toEqual([{ ID: 's', Index, Set: {}, Removed: [at] }]);
    expect(stream.heartbeats()).toBe(2);
    stream.close();
  });

  it('does not repeat a list that the client has', async () => {
    const first = await watch([SERVICES]);
    const [line] = first.take() as [RowsLine];
    first.close();
    const same = await watch([{ ...SERVICES, Index: line.Index }]);
    expect(same.take()).toEqual([{ ID: 's', Index: line.Index, Set: {}, Removed: [] }]);
    await register('web');
    expect(same.take()).toMatchObject([{ Set: { web: {} } }]);
    const other = await watch([{ ...SERVICES, Index: line.Index }]);
    expect(other.take()).toMatchObject([{ Reset: true, Set: { web: {}, consul: {} } }]);
    for (const stream of [same, other]) stream.close();
  });

  it('follows a missing key, and polls a route that does not block', async () => {
    const stream = await watch([
      { ID: 'k', Path: '/v1/kv/later' },
      { ID: 'local', Path: '/v1/agent/services' },
      { ID: 'file', Path: '/v1/%73napshot' },
    ]);
    expect(byId(stream.take())).toMatchObject({
      k: { Error: { Status: 404 } },
      local: { Value: {} },
      file: { Error: { Status: 400, Message: expect.stringContaining('JSON') } },
    });
    await cluster.root('PUT /v1/kv/later', 'x');
    await run(300);
    expect(stream.take()).toMatchObject([{ ID: 'k', Set: { later: { Value: 'eA==' } } }]);
    await cluster.root('PUT /v1/agent/service/register', { Name: 'mine' });
    await run(2_500);
    expect(stream.take()).toMatchObject([{ ID: 'local', Value: { mine: {} } }]);
    stream.close();
  });

  it('shows what the token may see now', async () => {
    const token = await cluster.token('service "web" { policy = "read" }');
    const stream = await watch([{ ID: 'c', Path: '/v1/catalog/services' }], {
      token: token.SecretID,
    });
    expect(stream.take()).toEqual([{ ID: 'c', Index, Value: { web: [] } }]);
    const Rules = 'service "consul" { policy = "read" }';
    await cluster.root(`PUT /v1/acl/policy/${token.policy}`, { Name: 'other', Rules });
    await run(1_500);
    expect(stream.take()).toEqual([{ ID: 'c', Index, Value: { consul: [] } }]);
    await cluster.root(`DELETE /v1/acl/token/${token.AccessorID}`);
    await run(1_500);
    expect(stream.take()).toEqual([{ ID: 'c', Error: { Status: 403, Message: 'ACL not found' } }]);
    await register('consul2');
    expect(stream.take()).toEqual([]);
    stream.close();
  });

  it('is no write, and does not read blocked routes', async () => {
    const guards = httpGuards({
      ...{ blockEndpoints: ['/v1/kv'], allowWriteFrom: ['10.0.0.0/8'] },
      ...{ responseHeaders: {}, unprintable: 'refused' },
    });
    const stream = await watch([SERVICES, { ID: 'k', Path: '/v1/%6bv/later' }], { guards });
    expect(byId(stream.take())).toMatchObject({
      s: { Reset: true },
      k: { Error: { Status: 403 } },
    });
    stream.close();
  });

  it('joins the changes that a slow client has not taken', async () => {
    const stream = await watch([SERVICES]);
    stream.take();
    const goOn = stream.pause();
    for (let version = 1; version <= 8; version += 1) await register('web', [`v${version}`]);
    goOn();
    await run(20_000);
    expect(stream.take()).toMatchObject([
      { Set: { web: { Tags: ['v1'] } } },
      { Set: { web: { Tags: ['v8'] } } },
    ]);
    stream.close();
  });

  const many = (count: number) =>
    Array.from({ length: count }, (_, at) => ({ ID: `${at}`, Path: '/v1/status/leader' }));

  it.each<[readonly Watch[], string]>([
    [many(257), '256 watches at most'],
    [[SERVICES, SERVICES], 'an ID of its own'],
    [[{ ID: 'a', Path: '/ui/' }], 'must begin with /v1/'],
    [[{ ID: 'a', Path: '/v1/kv/a?token=x' }], 'parameter "token"'],
    [[{ ID: 'a', Path: '/v1/kv/a?wait=1ms' }], 'from 1s to 10m'],
  ])('refuses request %#', async (watches, text) => {
    expect(await watch(watches)).toMatchObject({
      status: 400,
      text: expect.stringContaining(text),
    });
  });

  it('limits the watches of a client, until it closes a stream', async () => {
    const open = [];
    for (let count = 0; count < 8; count += 1) open.push(await watch(many(256)));
    expect((await watch(many(1))).status).toBe(429);
    for (const stream of open) stream.close();
    await run(100);
    const next = await watch(many(1));
    expect(next.take()).toHaveLength(1);
    next.close();
  });

  it.each(['', 'invented'])(
    'streams with the token "%s" give way to a valid one',
    async (token) => {
      const open = [];
      for (let count = 0; count < 8; count += 1) open.push(await watch(many(256), { token }));
      expect((await watch(many(1), { token: '' })).status).toBe(429);
      const known = await watch(many(1));
      expect(known.take()).toHaveLength(1);
      const before = open.map((stream) => stream.heartbeats());
      await run(6_000);
      const isAlive = open.map((stream, at) => stream.heartbeats() !== before[at]);
      expect(isAlive).toEqual([false, ...Array(7).fill(true)]);
      for (const stream of [known, ...open]) stream.close();
      await run(100);
    },
  );
});

describe('/v1/federation/all', () => {
  it('passes parameters and the token to each datacenter', async () => {
    await cluster.root('PUT /v1/kv/only/a%20b%3F', 'x', 'secondary');
    const line = 'GET /v1/federation/all/kv/only/a%20b%3F?keys';
    expect(await cluster.root(line, undefined, 'client')).toEqual([
      { Datacenter: 'dc1', Error: { Status: 404, Message: 'status 404' } },
      { Datacenter: 'dc2', Value: ['only/a b?'] },
    ]);
    const { text } = await cluster.ask('client', 'GET /v1/federation/all/kv/later');
    expect(JSON.parse(text)).toMatchObject([
      { Error: { Status: 403 } },
      { Error: { Status: 403 } },
    ]);
  });

  it.each([
    ['agent/members', 400],
    ['federation/all/catalog/nodes', 400],
    ['catalog/nodes?dc=dc1', 400],
    ['catalog/nodes?index=3', 400],
    ['catalog/nodes?timeout=1h', 400],
    ['catalog/register', 404],
  ])('refuses %s', async (route, status) => {
    const answer = await cluster.ask('leader', `GET /v1/federation/all/${route}`, { token: ROOT });
    expect(answer.status).toBe(status);
  });
});

describe('/v1/kv-search', () => {
  const KEYS = ['app/a/Config', 'app/a/x', 'app/b/config', 'app/c', 'app/d/config', 'apple'];
  const page = async (query: string, token = ROOT, ask = cluster.send) => {
    const asked = ask('client', `GET /v1/kv-search?${query}`, { token });
    return JSON.parse((await cluster.simulation.settle(asked)).text);
  };
  beforeAll(async () => {
    for (const key of KEYS) await cluster.root(`PUT /v1/kv/${key}`, 'x');
  });

  describe.each(['mobius', 'older'])('with %s servers', (servers) => {
    const ask = () => (servers === 'older' ? sendToOlder : cluster.send);

    it('pages through the keys that have a part, in any case', async () => {
      const first = await page('contains=CONF&limit=2', ROOT, ask());
      expect(first).toEqual({ Keys: ['app/a/Config', 'app/b/config'], Next: 'app/b/config' });
      const next = await page(`contains=CONF&limit=2&after=${first.Next}`, ROOT, ask());
      expect(next).toEqual({ Keys: ['app/d/config'], Next: null });
    });

    it('pages through a folder', async () => {
      expect(await page('prefix=app/&separator=/&limit=2&after=app/a/', ROOT, ask())).toEqual({
        Keys: ['app/b/', 'app/c'],
        Next: 'app/c',
      });
    });

    it('fills a page only with keys that the token may read', async () => {
      const { SecretID } = await cluster.token('key_prefix "app/b/" { policy = "read" }');
      const first = await page('limit=1', SecretID, ask());
      expect(first).toEqual({ Keys: ['app/b/config'], Next: null });
    });
  });

  it('has 100 keys on a page by default', async () => {
    for (let at = 0; at <= 100; at += 1) await cluster.root(`PUT /v1/kv/many/${at}`, 'x');
    expect((await page('prefix=many/')).Keys).toHaveLength(100);
  });

  it('blocks', async () => {
    const stream = await watch([{ ID: 'k', Path: '/v1/kv-search?prefix=apple' }]);
    await cluster.root('PUT /v1/kv/apples', 'x');
    await run(300);
    expect(stream.take().at(-1)).toMatchObject({ Value: { Keys: ['apple', 'apples'] } });
    stream.close();
  });

  it.each(['limit=0', 'limit=10001', 'limit=x', 'filter=a'])('refuses %s', async (query) => {
    expect((await cluster.ask('leader', `GET /v1/kv-search?${query}`)).status).toBe(400);
  });
});

describe('a one-time code', () => {
  const MAKE = 'POST /v1/acl/one-time-code';
  const make = async () => (await cluster.root<OneTimeCode>(MAKE, undefined, 'client')).Code;
  const use = (Code: string, at: Member = 'client') =>
    cluster.ask(at, `${MAKE}/exchange`, { body: { Code } });

  it('gives the token once, at its agent', async () => {
    const code = await make();
    expect((await use(code, 'leader')).status).toBe(403);
    expect(JSON.parse((await use(code)).text)).toEqual({ SecretID: ROOT });
    expect((await use(code)).status).toBe(403);
  });

  it('ends after a minute, or with the eighth later code of its token', async () => {
    const codes = [];
    for (let count = 0; count < 9; count += 1) codes.push(await make());
    const statusOf = async (code = '') => (await use(code)).status;
    expect([await statusOf(codes[0]), await statusOf(codes[1])]).toEqual([403, 200]);
    await run(60_000);
    expect(await statusOf(codes[8])).toBe(403);
  });

  it('outlasts the codes of another token', async () => {
    const [code, { SecretID: token }] = [await make(), await cluster.token('operator = "read"')];
    for (let count = 0; count < 9; count += 1) await cluster.ask('client', MAKE, { token });
    expect((await use(code)).status).toBe(200);
  });

  it('is not made for an unknown token, or for the default token of the agent', async () => {
    expect((await cluster.ask('client', MAKE, { token: 'unknown' })).status).toBe(403);
    await cluster.root('PUT /v1/agent/token/default', { Token: ROOT }, 'follower');
    expect((await cluster.ask('follower', MAKE)).status).toBe(400);
    await cluster.root('PUT /v1/agent/token/default', { Token: '' }, 'follower');
  });
});

describe('/v1/federation/changes', () => {
  const PATH = '/v1/federation/changes';
  const changes = async (token = ROOT): Promise<FederationChange[]> =>
    JSON.parse((await cluster.ask('leader', `GET ${PATH}`, { token })).text);
  const texts = (all: readonly FederationChange[]) => all.map(({ Text }) => Text);
  const check = async (Status: string, ids = ['up']) => {
    const Checks = ids.map((CheckID) => ({ CheckID, Name: CheckID, ServiceID: 'db', Status }));
    const body = { Node: 'n1', Address: '10.9.0.1', Service: { Service: 'db' }, Checks };
    await cluster.root('PUT /v1/catalog/register', body);
    await run(1_200);
  };

  it('has what happened before it was asked', async () => {
    expect(texts(await changes())).toEqual(
      expect.arrayContaining([
        'leader is the leader of dc1.',
        'client of dc1 is alive.',
        'secondary of dc2 is alive.',
        'dc1 reaches dc2.',
      ]),
    );
  });

  it('blocks until a check or a gateway changes', async () => {
    const stream = await watch([{ ID: 'c', Path: PATH }], { at: 'client' });
    stream.take();
    await check('critical');
    await check('passing');
    const Service = { Service: 'gw', Kind: 'mesh-gateway', Address: '10.9.0.1', Port: 8443 };
    await cluster.root('PUT /v1/catalog/register', { Node: 'n1', Address: '10.9.0.1', Service });
    await run(1_200);
    const lines = stream.take() as RowsLine<FederationChange>[];
    expect(lines.flatMap(({ Set: rows }) => Object.values(rows))).toEqual(
      expect.arrayContaining([
        expect.objectContaining({ Text: 'The check "up" of db on n1 is critical.', Name: 'db' }),
        expect.objectContaining({ Text: 'The check "up" of db on n1 is passing.' }),
        expect.objectContaining({ Kind: 'gateway', Name: 'gw' }),
      ]),
    );
    stream.close();
    await cluster.root('PUT /v1/catalog/deregister', { Node: 'n1', ServiceID: 'gw' });
  });

  it('shows only what the token may read', async () => {
    const seen = async (rules: string) => {
      const all = await changes((await cluster.token(rules)).SecretID);
      return [...new Set(all.map(({ Kind }) => Kind))].sort();
    };
    const nodes = 'node "n1" { policy = "read" }\nnode "client" { policy = "read" }';
    expect(await seen('service "db" { policy = "read" }')).toEqual([]);
    expect(await seen(nodes)).toEqual(['member']);
    expect(await seen(`${nodes}\nservice "db" { policy = "read" }`)).toEqual(['health', 'member']);
    expect(await seen('operator = "read"')).toEqual(['gateway', 'leader', 'link']);
  });

  it('keeps the leader when many checks fail', async () => {
    await check(
      'warning',
      Array.from({ length: 150 }, (_, at) => `c${at}`),
    );
    const all = await changes();
    expect(all.filter(({ Kind }) => Kind === 'health')).toHaveLength(100);
    expect(texts(all)).toContain('leader is the leader of dc1.');
  });
});

describe('what the page of Consul 1.16 needs', () => {
  it('may ask for the rights to every resource', async () => {
    const asked = ['peering', 'mesh'].map((Resource) => ({ Resource, Access: 'write' }));
    const answers = await cluster.root('POST /v1/internal/acl/authorize', asked);
    expect(answers).toMatchObject([{ Allow: true }, { Allow: true }]);
  });

  it('names intentions with partition and namespace', async () => {
    const exact = (source: string) => `/v1/connect/intentions/exact?source=${source}&destination=b`;
    await cluster.root(`PUT ${exact('default/default/a')}`, { Action: 'allow' });
    for (const source of ['a', '/default/a', '//a', 'default/default/a']) {
      expect(await cluster.root(`GET ${exact(source)}`)).toMatchObject({ SourceName: 'a' });
    }
    const put = (source: string) =>
      cluster.ask('leader', `PUT ${exact(source)}`, { token: ROOT, body: { Action: 'allow' } });
    expect((await put('other/default/c')).status).toBe(500);
    expect((await put('peer:other/c')).status).toBe(200);
    const ofPeer = { SourceName: 'c', SourcePeer: 'other' };
    expect(await cluster.root(`GET ${exact('c@other')}`)).toMatchObject(ofPeer);
  });

  it.each([
    ['', 'x.default.dc1'],
    ['?partition=default', 'x.default.default.dc1'],
  ])('a chain asked for with "%s" has the target %s', async (query, id) => {
    const chain = await cluster.root(`GET /v1/discovery-chain/x${query}`);
    expect(chain).toMatchObject({ Chain: { Targets: { [id]: { ID: id } } } });
  });

  it('has versions of nodes, labels of the topology, and addresses without a dot', async () => {
    const Upstreams = [{ DestinationName: 'native', LocalBindPort: 1 }];
    const proxy = { DestinationServiceName: 'front', Upstreams };
    for (const Service of [
      { Service: 'native', Connect: { Native: true } },
      { Service: 'front-proxy', Kind: 'connect-proxy', Port: 1, Proxy: proxy },
    ]) {
      await cluster.root('PUT /v1/catalog/register', { Node: 'n1', Address: '10.9.0.1', Service });
    }
    expect(await cluster.root('GET /v1/internal/ui/service-topology/front?kind=')).toMatchObject({
      TransparentProxy: false,
      Upstreams: [
        { ConnectNative: true, Source: 'proxy-registration', Intention: { DefaultAllow: false } },
      ],
    });
    const Meta = { 'consul-version': expect.stringMatching(/^2\.\d+\.\d+$/) };
    expect(await cluster.root('GET /v1/internal/ui/node/client')).toMatchObject({ Meta });
    expect(await cluster.root('GET /v1/internal/ui/nodes?dc=dc2')).toMatchObject([{ Meta }]);
    const Listeners = [{ Port: 8080, Services: [{ Name: 'native' }] }];
    await cluster.root('PUT /v1/config', { Kind: 'ingress-gateway', Name: 'in', Listeners });
    expect(await cluster.root('GET /v1/internal/ui/gateway-services-nodes/in')).toMatchObject([
      { GatewayConfig: { Addresses: ['native.ingress.dc1.consul:8080'] } },
    ]);
  });
});

it('a datacenter that does not answer holds up no other', async () => {
  cluster.simulation.network.partition(['secondary'], ['leader', 'follower', 'client']);
  const remote = { ID: 'far', Path: `${SERVICES.Path}?dc=dc2` };
  const stream = await watch([remote, SERVICES]);
  expect(stream.take()).toMatchObject([{ ID: 's' }]);
  const began = cluster.agents.leader.context.clock.monotonic();
  expect(await cluster.root('GET /v1/federation/all/catalog/nodes?timeout=1s')).toEqual([
    { Datacenter: 'dc1', Value: expect.any(Array) },
    { Datacenter: 'dc2', Error: { Status: 504, Message: 'no answer for 1s' } },
  ]);
  expect(cluster.agents.leader.context.clock.monotonic() - began).toBeLessThan(1_100);
  await run(5_000);
  expect(stream.take()[0]).toMatchObject({ ID: 'far', Error: { Status: 504 } });
  cluster.simulation.network.heal();
  await run(45_000);
  expect(stream.take().at(-1)).toMatchObject({ ID: 'far', Reset: true });
  stream.close();
});
