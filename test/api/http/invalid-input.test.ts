/**
 * Goal: invalid input gets 500 only where Consul has the same rule and gives 500 for it. Consul 1.16.4
 * accepts the requests of this table, refuses them with 400, or lacks their routes.
 */

import { beforeAll, expect, it } from 'vitest';
import { invalidInputStatus } from '../../../src/api/http/invalid-input.ts';
import { type AclAgent, ROOT, startAclAgent } from '../../support/acl/acl-agent.ts';

let agent: AclAgent;
beforeAll(async () => {
  agent = await startAclAgent();
});

type Case = readonly [request: string, body: object | undefined];

const instance = (Service: object): Case => [
  'PUT /v1/catalog/register',
  { Node: 'n', Address: '127.0.0.1', Service: { Service: 'web', ...Service } },
];
const entry = (Kind: string, fields: object): Case => [
  'PUT /v1/config',
  { Kind, Name: 'web', ...fields },
];
const route = (one: object): Case => entry('service-router', { Routes: [one] });
const template = (holder: string, one: object): Case => [
  `PUT /v1/acl/${holder}`,
  { Name: holder === 'role' ? 'r' : undefined, TemplatedPolicies: [one] },
];
const SLOW = { HTTP: { PathRegex: `(?i)${'[B-\u{1e900}]'.repeat(50)}` } };
const HEALTH = { PassiveHealthCheck: { EnforcingConsecutiveGatewayFailure: 101 } };
const NORMALIZATION = { RequestNormalization: { PathWithEscapedSlashesAction: 'x' } };

const ask = ([request, body]: Case) => {
  const [method = '', path = ''] = request.split(' ');
  return agent.ask(method, path, { token: ROOT, body });
};

it.each<readonly [string, Case]>([
  ['Ports.Name cannot be empty', instance({ Ports: [{}] })],
  ['Ports.Port must be greater', instance({ Ports: [{ Name: 'a' }] })],
  ['Cannot set both', instance({ Port: 1, Ports: [{ Name: 'a', Port: 1 }] })],
  ['must be marked as Default', instance({ Ports: [{ Name: 'a', Port: 1 }] })],
  ['PeerMeta cannot be set', instance({ Connect: { PeerMeta: {} } })],
  ['Invalid Mode', entry('service-defaults', { Mode: 'x' })],
  ['Invalid MeshGateway.Mode', entry('service-defaults', { MeshGateway: { Mode: 'x' } })],
  ['must be one line', entry('service-defaults', { ExternalSNI: 'a\nb' })],
  ['MaxRequestHeadersKB', entry('service-defaults', { MaxRequestHeadersKB: 9_000 })],
  ['enforcing_consecutive', entry('service-defaults', { UpstreamConfig: { Defaults: HEALTH } })],
  ['no expression for Envoy', route({ Match: { HTTP: { PathRegex: '(' } } })],
  ['elements together', route({ Match: SLOW })],
  [
    'elements together',
    [
      'PUT /v1/connect/intentions/exact?source=a&destination=b',
      { Permissions: [{ Action: 'allow', ...SLOW }] },
    ],
  ],
  ['requires Consul Enterprise', route({ Destination: { Partition: 'x' } })],
  ['must be one line', route({ Destination: { RequestHeaders: { Add: { a: 'b\n' } } } })],
  ['cannot be changed', route({ Destination: { ResponseHeaders: { Remove: ['a b'] } } })],
  [
    'ChoiceCount must be at least 2',
    entry('service-resolver', {
      LoadBalancer: { Policy: 'least_request', LeastRequestConfig: { ChoiceCount: 1 } },
    }),
  ],
  [
    'the chain of "web" is too large',
    entry('service-resolver', {
      DefaultSubset: 'a',
      Subsets: { a: { Filter: `Service.ID == "${'a'.repeat(20_000)}"` } },
      Failover: { '*': { Datacenters: Array.from({ length: 1_000 }, (_, at) => `dc${at}`) } },
    }),
  ],
  ['must be one line', entry('terminating-gateway', { Services: [{ Name: 'a', SNI: 'a\n' }] })],
  ['RequestNormalization', entry('mesh', { Name: undefined, HTTP: { Incoming: NORMALIZATION } })],
  [
    'not a valid peer name',
    entry('exported-services', {
      Name: 'default',
      Services: [{ Name: 'a', Consumers: [{ Peer: 'A!' }] }],
    }),
  ],
  [
    'JWKS must encode a key set',
    entry('jwt-provider', { JSONWebKeySet: { Local: { JWKS: 'e30=' } } }),
  ],
  ['missing the template name', template('role', {})],
  ['no such ACL templated policy', template('token', { TemplateName: 'x' })],
  ['validation error for templated policy', template('token', { TemplateName: 'builtin/node' })],
  ["can't find method", ['POST /v1/internal/acl/why', { Method: 'No.Such' }]],
  ['RelayFactor must be in range', ['POST /v1/operator/keyring', { RelayFactor: 256 }]],
  ['Invalid max_stale', ['GET /v1/connect/intentions/exact?max_stale=x', undefined]],
  ['nested too deeply', [`GET /v1/catalog/nodes?filter=${'('.repeat(130)}`, undefined]],
  ['at most 32768 list items', entry('service-router', { Routes: Array(32_768).fill(null) })],
  [
    'may have at most 16384',
    [
      'POST /v1/query',
      {
        Template: { Type: 'name_prefix_match' },
        Service: { Service: '$'.repeat(1_000), Tags: ['$'.repeat(16_000)] },
      },
    ],
  ],
  ['joins no other', ['GET /v1/operator/primary-join', undefined]],
])('400 for request %#: %s', async (cause, request) => {
  expect(await ask(request)).toMatchObject({ status: 400, text: expect.stringContaining(cause) });
});

it('an unknown ID of a service gets 404', async () => {
  expect((await ask(['PUT /v1/agent/service/deregister/nope', undefined])).status).toBe(404);
});

it('a rule that Consul has too keeps its status', async () => {
  const splits = entry('service-splitter', { Splits: [{ Weight: 5 }] });
  expect((await ask(splits)).status).toBe(500);
});

it.each([
  ['rpc error making call: Invalid Mode "x"', 400],
  ['rpc error making call: codec.decoder: more than 600000 values', 413],
  ['rpc error making call: the request has more than 67108864 bytes', 413],
  ['No cluster leader', undefined],
])('the error %j of another server has the status %s', (text, status) => {
  expect(invalidInputStatus(text)).toBe(status);
});

it('a very long name finds the template with its longest prefix', async () => {
  const Template = { Type: 'name_prefix_match' };
  for (const Name of ['a', 'aaa', 'aab']) {
    await ask(['POST /v1/query', { Name, Template, Service: { Service: `of-${Name}` } }]);
  }
  const { text } = await ask([`GET /v1/query/${'a'.repeat(500_000)}/explain`, undefined]);
  expect(JSON.parse(text).Query.Service.Service).toBe('of-aaa');
});

it('refuses a match of intentions that repeats too much, and one of no name without the right', async () => {
  const Sources = Array.from({ length: 100 }, (_, at) => ({ Name: `s${at}`, Action: 'allow' }));
  await ask(entry('service-intentions', { Name: '*', Sources }));
  const path = '/v1/connect/intentions/match?by=destination';
  const match = (names: number) => ask([`GET ${path}${'&name=a'.repeat(names)}`, undefined]);
  expect((await match(100)).status).toBe(200);
  expect(await match(4_096)).toMatchObject({
    status: 400,
    text: expect.stringContaining('64 MiB'),
  });
  expect(await match(4_097)).toMatchObject({
    status: 400,
    text: expect.stringContaining('4096 names'),
  });
  expect((await agent.ask('GET', `${path}&name=`, { token: '' })).status).toBe(403);
});
