/** Goal: what API gateways and JWTs give a proxy, say in their status, and refuse at a write. */

import { beforeAll, describe, expect, it } from 'vitest';
import { configEntryRow } from '../../../src/model/config-entry/config-entry.ts';
import { CONFIG_ENTRY_APPLY } from '../../../src/rpc/methods/config-entry.ts';
import type { MsgpackAny } from '../../../src/wire/msgpack/reader.ts';
import { any, encode } from '../../../src/wire/msgpack/schema.ts';
import { createSimulation } from '../../../src/world/simulated/simulation.ts';
import { ROOT, startAclAgent } from '../../support/acl/acl-agent.ts';
import { type MeshAgent, startMeshAgent } from '../../support/agents/mesh-agents.ts';
import {
  certificateFor,
  createIssuer,
  httpRoute,
  path,
  RULES,
  to,
} from '../../support/mesh/api-gateways.ts';
import { withoutChance } from '../../support/mesh/gateway-resources.ts';
import { SimulatedEnvoy } from '../../support/mesh/simulated-envoy.ts';

const simulation = createSimulation({ seed: 1 });
const [one, two] = [certificateFor('one.test'), certificateFor('two.test')];
const login = createIssuer('https://login.test');
const web = { Name: 'web', Port: 8080, Protocol: 'http' };
const gateway = (...Listeners: readonly object[]) => ({
  Kind: 'api-gateway',
  Name: 'edge',
  Listeners,
});
const tcpRoute = (Name: string) => ({
  Kind: 'tcp-route',
  Name,
  Parents: to('edge'),
  Services: to('db'),
});
const BLUE = [{ Services: to('blue') }];
let agent: MeshAgent;
let envoy: SimulatedEnvoy;

async function write(...entries: readonly object[]): Promise<void> {
  for (const entry of entries) await agent.write('config', entry);
  await simulation.run(1_000);
}

/** All values of a field in what the Envoy has, at any depth. */
function all(field: string, of = envoy): readonly unknown[] {
  const found: unknown[] = [];
  JSON.stringify(withoutChance(of), (key, value) => {
    if (key === field) found.push(value);
    return value;
  });
  return found;
}

const ports = () => all('portValue').toSorted();
const read = async (entry: string) => JSON.parse((await agent.ask('GET', `config/${entry}`)).text);

/** The conditions that are not good. */
async function faults(entry: string): Promise<readonly string[]> {
  const conditions: Record<string, string>[] = (await read(entry)).Status.Conditions;
  return conditions
    .filter(({ Type, Status }) => (Status === 'True') === (Type === 'Conflicted'))
    .map(({ Reason, Message }) => `${Reason}: ${Message}`);
}

beforeAll(async () => {
  agent = await startMeshAgent(simulation);
  await agent.write('agent/service/register', { Kind: 'api-gateway', Name: 'edge' });
  envoy = new SimulatedEnvoy(await agent.connect(), 'edge');
  await write(
    ...['blue', 'green'].map((Name) => ({ Kind: 'service-defaults', Name, Protocol: 'http' })),
    gateway(
      web,
      { Name: 'raw', Port: 7070, Protocol: 'tcp' },
      {
        ...web,
        Name: 'secure',
        Port: 8443,
        Hostname: '*.shop.test',
        TLS: { Certificates: to('one.test') },
      },
    ),
    httpRoute('main', 'web', RULES),
    httpRoute('safe', 'secure', BLUE),
    tcpRoute('first'),
  );
});

describe('an API gateway', () => {
  it('has its rules in the order of Consul 1.16, and its weights', () => {
    const matches = all('match') as Record<string, unknown>[];
    expect(
      matches.map((match) =>
        [match['path'] ?? match['prefix'], ...Object.keys(match).sort()].join(' '),
      ),
    ).toEqual([
      '/green/but path',
      ' safeRegex',
      '/green prefix',
      '/split prefix',
      '/form headers prefix',
      '/old prefix',
      '/ headers prefix',
      '/ prefix queryParameters',
      '/ prefix',
    ]);
    expect(all('weight')).toEqual([2_500, 7_500]);
    expect(JSON.stringify(all('virtualHosts'))).toContain('"edge-web-9b9265b"');
  });

  it('normalizes paths before it routes', () => expect(all('normalizePath')).toEqual([true]));

  it('rewrites no path into one that leaves the new prefix', async () => {
    const rule = { Matches: [path('/v1')], Filters: { URLRewrite: { Path: '/open/' } } };
    await write(httpRoute('inner', 'web', [{ ...rule, Services: to('blue') }]));
    const matches = all('match').filter((match) => JSON.stringify(match).includes('/v1'));
    await agent.write('config/http-route/inner', undefined, 'DELETE');
    await write();
    expect(matches).toEqual([{ prefix: '/v1/' }, { path: '/v1' }]);
  });

  it('closes only the listener whose certificate is missing', async () => {
    expect(ports()).toEqual([7070, 8080]);
    expect(await faults('api-gateway/edge')).toContain(
      'InvalidCertificateRef: certificate "one.test" not found',
    );
    expect((await faults('http-route/safe')).join()).toContain('secure has no valid certificate');
    expect(await faults('http-route/main')).toEqual([]);
    await write(one);
    expect(ports()).toEqual([7070, 8080, 8443]);
    expect(await faults('api-gateway/edge')).toEqual([]);
  });

  it('closes a TCP listener while it has two routes', async () => {
    await write(tcpRoute('second'));
    expect(ports()).toEqual([8080, 8443]);
    expect((await faults('api-gateway/edge')).join()).toMatch(/^RouteConflict/);
    await agent.write('config/tcp-route/second', undefined, 'DELETE');
    await write();
    expect(ports()).toEqual([7070, 8080, 8443]);
  });

  it.each([
    [httpRoute('odd', 'web', []), /^NoUpstreamServicesTargeted.*not been accepted$/],
    [httpRoute('odd', 'web', [{ Services: to('db') }]), /^InvalidDiscoveryChain.*"db" has tcp/],
    [httpRoute('odd', 'raw', BLUE), /^FailedToBind.*raw is for tcp$/],
    [httpRoute('odd', 'other', BLUE), /^FailedToBind.*no listener "other"$/],
    [httpRoute('odd', 'secure', BLUE, { Hostnames: ['myshop.test'] }), /any hostnames that match/],
    [httpRoute('odd', '', BLUE, { Parents: to('nowhere') }), /^GatewayNotFound/],
  ])('says why a route is not bound, and serves the others: %#', async (route, reason) => {
    const before = all('virtualHosts');
    await write(route);
    expect((await faults('http-route/odd')).join()).toMatch(reason);
    expect(all('virtualHosts')).toEqual(before);
  });

  it('binds a route once its service has the protocol, and keeps the status from clients', async () => {
    await write(httpRoute('odd', 'web', [{ Services: to('rpc') }], { Hostnames: ['rpc.test'] }));
    await write({ Kind: 'service-defaults', Name: 'rpc', Protocol: 'grpc' });
    expect(await faults('http-route/odd')).toEqual([]);
    expect(all('domains')).toContainEqual(['rpc.test', 'rpc.test:8080']);
    const stored = await read('http-route/odd');
    await write(
      { ...stored, Status: { Conditions: [{ Type: 'Bound', Status: 'False' }] } },
      stored,
    );
    expect((await read('http-route/odd')).Status).toEqual(stored.Status);
  });

  it('fails the requests of a route with a filter that only Consul knows', async () => {
    const Filters = { JWT: { Providers: to('login') } };
    const route = httpRoute('odd', 'web', [
      { Matches: [path('/admin')], Filters, Services: to('blue') },
    ]);
    const Entry = configEntryRow(encode(any, route as MsgpackAny));
    const request = { Kind: route.Kind, Datacenter: 'dc1', Op: 'upsert', Token: '', Entry };
    await simulation.settle(agent.running.context.rpc.call(CONFIG_ENTRY_APPLY, request));
    await write();
    expect(all('directResponse')).toEqual([{ status: 503 }]);
    expect((await read('http-route/odd')).Rules[0].Filters).toMatchObject(Filters);
  });

  it('has the limits, timeouts and retries of later versions', async () => {
    const Filters = {
      TimeoutFilter: { RequestTimeout: '3s' },
      RetryFilter: { RetryOn: ['reset'] },
    };
    const Services = [{ Name: 'rpc', Limits: { MaxConnections: 7 } }];
    const ResponseFilters = { Headers: [{ Remove: ['server'] }] };
    await write(httpRoute('odd', 'web', [{ Filters, ResponseFilters, Services }]), {
      ...gateway({ ...web, MaxRequestHeadersKB: 96 }),
      Defaults: { MaxConnections: 5 },
    });
    expect(new Set(all('maxConnections'))).toEqual(new Set([5, 7]));
    expect([all('retryOn'), all('timeout').length, all('maxRequestHeadersKb')]).toEqual([
      ['reset'],
      1,
      [96],
    ]);
    expect(all('responseHeadersToRemove').flat()).toEqual(['server']);
  });
});

it('a JWT is checked for requests, and denies where there are only connections', async () => {
  await agent.write('agent/service/register', {
    Name: 'vault',
    Port: 80,
    Connect: { SidecarService: {} },
  });
  const sidecar = new SimulatedEnvoy(await agent.connect(), 'vault-sidecar-proxy');
  const Sources = [{ Name: 'edge', Action: 'allow' }];
  await write(login.provider('login'), {
    Kind: 'service-intentions',
    Name: 'vault',
    JWT: { Providers: to('login') },
    Sources,
  });
  expect(all('rules', sidecar)).toMatchObject([
    { action: 'DENY', policies: { 'consul-intentions-layer4': {} } },
  ]);
  const ClientCertURI = 'spiffe://a.consul/ns/default/dc/dc1/svc/edge';
  const { text } = await agent.ask('POST', 'agent/connect/authorize', {
    Target: 'vault',
    ClientCertURI,
  });
  expect(text).toMatch(/"Authorized":false.*only Envoy checks its JWT/);
  await write({ Kind: 'service-defaults', Name: 'vault', Protocol: 'http' });
  expect(all('issuer', sidecar)).toEqual(['https://login.test']);
  await write(login.provider('login', { Issuer: 'next' }));
  expect([all('issuer', sidecar), all('stringMatch', sidecar)]).toEqual([
    ['next'],
    [{ exact: 'next' }],
  ]);
});

it('refuses a key with which every reader of the provider can make JWTs', async () => {
  const JWKS = btoa(JSON.stringify({ keys: [{ kty: 'oct', k: 'c2VjcmV0' }] }));
  const entry = login.provider('shared', { JSONWebKeySet: { Local: { JWKS } } });
  await expect(write(entry)).rejects.toThrow('symmetric or private key');
});

const rule = (fields: object) => httpRoute('bad', '', [{ Services: to('blue'), ...fields }]);
const keys = (JSONWebKeySet: object) => login.provider('bad', { JSONWebKeySet });

it.each([
  [gateway(), 'at least one listener'],
  [gateway({ ...web, Protocol: 'udp' }), 'unsupported listener protocol "udp"'],
  [gateway({ ...web, Port: 0 }), 'not in the range'],
  [gateway(web, { ...web, Name: 'b', TLS: { Certificates: to('a') } }), 'cannot be merged'],
  [gateway({ ...web, TLS: { MinVersion: '1.3' } }), 'TLS.MinVersion cannot be'],
  [httpRoute('bad', '', BLUE, { Hostnames: ['a\nb'] }), 'valid DNS hostname'],
  [rule({ Matches: [path('(', 'regex')] }), 'Rule[0], Match[0], PathRegex'],
  [rule({ Matches: [{ Path: { Value: '/only' } }] }), 'one of exact, prefix, or regex'],
  [rule({ Filters: { Headers: [{ Set: { Host: 'a' } }] } }), '"Host" cannot be changed'],
  [rule({ Filters: { JWT: { Providers: to('login') } } }), 'required in service-intentions'],
  [
    rule({ Services: [{ Name: 'a', Filters: { URLRewrite: { Path: '/a' } } }, { Name: 'b' }] }),
    'may differ only',
  ],
  [{ ...tcpRoute('bad'), Services: to('a', 'b') }, 'only supports one service'],
  [{ ...one, PrivateKey: two.PrivateKey }, 'does not match'],
  [{ ...one, Certificate: '/one.pem' }, 'failed to parse certificate PEM'],
  [keys({ Local: { JWKS: '{}' } }), 'valid base64'],
  [keys({ Local: { JWKS: btoa('{"keys":[]}') } }), 'must encode a key set'],
  [keys({ Local: { JWKS: btoa(login.keys.replace('ES256', 'RS256')) } }), 'keys[0].alg'],
  [keys({ Remote: { URI: 'login.test/keys' } }), 'URI is invalid'],
  [keys({ Remote: { URI: 'https://login.test', CacheDuration: 300 } }), 'at least 1ms'],
])('a write is refused: %#', async (entry, violation) => {
  expect((await agent.ask('PUT', 'config', entry)).text).toContain(violation);
});

it('the token of a gateway reads the keys of its own listeners, and no others', async () => {
  const server = await startAclAgent();
  const put = (path: string, body: object) =>
    server.ask('PUT', `/v1/${path}`, { token: ROOT, body });
  const listing = (name: string) => gateway({ ...web, TLS: { Certificates: to(name) } });
  for (const entry of [one, two, listing(one.Name), { ...listing(two.Name), Name: 'other' }]) {
    await put('config', entry);
  }
  const TemplatedPolicies = [
    { TemplateName: 'builtin/api-gateway', TemplateVariables: { Name: 'edge' } },
  ];
  const own = JSON.parse((await put('acl/token', { TemplatedPolicies })).text).SecretID;
  const get = (name: string, token = own) =>
    server.ask('GET', `/v1/config/inline-certificate${name}`, { token });
  expect([(await get('/one.test')).status, (await get('/two.test')).status]).toEqual([200, 403]);
  expect(JSON.parse((await get('')).text)).toEqual([]);
  expect(JSON.parse((await get('', ROOT)).text)).toHaveLength(2);
  await server.stop();
});
