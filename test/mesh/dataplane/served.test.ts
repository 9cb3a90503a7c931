/** Goal: a server answers the calls of consul-dataplane, and serves proxies that have no agent. */

import 'jose';
import { setTimeout } from 'node:timers/promises';
import { beforeAll, describe, expect, it } from 'vitest';
import { checkNewRules } from '../../../src/acl/parse.ts';
import { ENDPOINT_TYPE, LISTENER_TYPE } from '../../../src/mesh/xds/envoy.ts';
import { type Message, messageOf, numberOf, textOf } from '../../../src/wire/protobuf.ts';
import { createSimulation } from '../../../src/world/simulated/simulation.ts';
import type { Http2Client } from '../../../src/world/world.ts';
import { ROOT } from '../../support/acl/acl-agent.ts';
import { type MeshAgent, startMeshAgent } from '../../support/agents/mesh-agents.ts';
import { certificateFor, to } from '../../support/mesh/api-gateways.ts';
import {
  BOOTSTRAP,
  bearerToken,
  DNS_QUERY,
  FEATURES,
  fields,
  LOGIN,
  LOGOUT,
  loginWrites,
  openCall,
  POD_NODE,
  unaryCall,
  WATCH_SERVERS,
} from '../../support/mesh/dataplane-calls.ts';
import { SimulatedEnvoy } from '../../support/mesh/simulated-envoy.ts';
import { rootWrites } from './root-writes.ts';

const simulation = createSimulation({ seed: 1 });
const UNKNOWN = '00000000-1111-4111-8111-000000000000';
let agent: MeshAgent;
let client: Http2Client;

const { write, register } = rootWrites(simulation, () => agent);

/** A login's signature is verified in real time, for which simulated time does not wait. */
async function call(method: string, request: Message, token = '') {
  const called = unaryCall(client, method, request, token);
  for (;;) {
    await simulation.run(20);
    // The pace of the poll.
    const answer = await Promise.race([called, setTimeout(1)]);
    if (answer !== undefined) return answer;
  }
}

async function login(service: string): Promise<string> {
  const pod = fields({ 1: 'pod', 2: `default/${service}` });
  const bearer = bearerToken(service, agent.world.clock.now());
  const { code, reply } = await call(LOGIN, fields({ 1: 'pods', 2: bearer, 3: pod }));
  expect(code).toBe('OK');
  return textOf(messageOf(reply, 1) ?? [], 2);
}

async function envoy(id: string, token: string, node = POD_NODE): Promise<SimulatedEnvoy> {
  const started = new SimulatedEnvoy(client, id, 'changes', token, node);
  await simulation.run(3_000);
  return started;
}

const textIn = (proxy: SimulatedEnvoy, type: string): string =>
  JSON.stringify([...(proxy.has.get(type)?.values() ?? [])]);

const TO_API = { Upstreams: [{ DestinationName: 'api', LocalBindPort: 9191 }] };

beforeAll(async () => {
  const tokens = `tokens { initial_management = "${ROOT}" }`;
  agent = await startMeshAgent(
    simulation,
    1,
    `acl { enabled = true, default_policy = "deny", ${tokens} }`,
  );
  client = await agent.connect();
  for (const [path, body] of loginWrites('pods')) await write(path, body);
  await register({ service: 'web', address: '10.1.0.1', proxy: TO_API });
  await register({ service: 'api', address: '10.1.0.2' });
});

describe('the calls before xDS', () => {
  it('a login makes the token that the controller looks for, and a logout deletes it', async () => {
    const token = await login('web');
    const descriptions = async () =>
      (await write('acl/tokens', undefined, 'GET')).map((one: never) => one['Description']);
    expect(await descriptions()).toContain('token created via login: {"pod":"default/web"}');
    expect((await call(LOGOUT, fields({ 1: token }))).code).toBe('OK');
    expect((await descriptions()).join()).not.toContain('default/web');
  });

  it.each([
    [LOGIN, { 1: 'none', 2: 'x' }, '', 'InvalidArgument', 'auth method "none" not found'],
    [LOGIN, { 1: 'pods', 2: 'x' }, '', 'Unauthenticated', ''],
    [LOGIN, { 1: 'pods', 2: 'x', 4: 'team' }, '', 'InvalidArgument', 'namespace'],
    [LOGIN, { 1: 'pods', 2: 'x', 6: 'far' }, '', 'Unavailable', 'No path to datacenter'],
    [LOGOUT, {}, '', 'InvalidArgument', 'token is required'],
    [LOGOUT, { 1: UNKNOWN }, '', 'OK', ''],
    [LOGOUT, { 1: ROOT }, '', 'PermissionDenied', 'Permission denied'],
    [FEATURES, {}, '', 'Unauthenticated', 'An ACL token must be provided'],
    [FEATURES, {}, 'anonymous', 'Unauthenticated', 'An ACL token must be provided'],
    [WATCH_SERVERS, {}, 'anonymous', 'Unauthenticated', 'An ACL token must be provided'],
    [FEATURES, {}, UNKNOWN, 'Unauthenticated', 'ACL not found'],
    [WATCH_SERVERS, {}, '', 'Unauthenticated', 'An ACL token must be provided'],
    [BOOTSTRAP, { 3: 'web' }, ROOT, 'InvalidArgument', 'Node ID or name required'],
    [BOOTSTRAP, { 2: 'none', 3: 'web' }, ROOT, 'NotFound', 'node not found'],
    [BOOTSTRAP, { 2: POD_NODE, 3: 'none' }, ROOT, 'NotFound', 'Service not found'],
    [BOOTSTRAP, { 2: POD_NODE, 3: 'web' }, '', 'PermissionDenied', 'service:read'],
    [DNS_QUERY, { 1: 'x' }, ROOT, 'InvalidArgument', 'TCP or UDP'],
    [DNS_QUERY, { 1: 'x', 2: 2 }, UNKNOWN, 'Unauthenticated', 'ACL not found'],
    ['resource.ResourceService/Read', {}, ROOT, 'Unimplemented', 'unknown service'],
  ])('%s with %j and the token %j ends with %s', async (method, request, token, code, text) => {
    expect(await call(method, fields(request), token)).toMatchObject({
      code,
      text: expect.stringContaining(text),
    });
  });

  it('names the features and the servers', async () => {
    const { reply } = await call(FEATURES, [], ROOT);
    const features = reply.map((one) => messageOf([one], 1) ?? []);
    expect(features.map((one) => numberOf(one, 2))).toEqual([1, 1, 1, 0]);
    const { replies } = openCall(client, WATCH_SERVERS, [], ROOT);
    await simulation.run(3_000);
    expect(replies.map((one) => textOf(messageOf(one, 1) ?? [], 2))).toEqual(['10.0.0.1']);
  });

  it.each([3, 6])('the bootstrap has the central settings; the ID is field %i', async (number) => {
    const Config = { envoy_prometheus_bind_addr: '0.0.0.0:20200' };
    const AccessLogs = { Enabled: true };
    await write('config', { Kind: 'proxy-defaults', Name: 'global', Config, AccessLogs });
    const request = fields({ 2: POD_NODE, [number]: 'web-sidecar-proxy' });
    const { reply } = await call(BOOTSTRAP, request, await login('web'));
    expect([2, 3, 4, 5, 8, 10].map((field) => textOf(reply, field)).join(' ')).toBe(
      `web default default dc1 ${POD_NODE} web`,
    );
    expect(textOf(reply, 6)).toMatch(/envoy_prometheus_bind_addr.*0\.0\.0\.0:20200/s);
    expect(JSON.parse(textOf(reply, 9)).typedConfig['@type']).toContain('StdoutAccessLog');
  });

  it("DNS answers with the rights of the call's token", async () => {
    const head = '\0\x07\x01\0\0\x01\0\0\0\0\0\0';
    const question = fields({ 1: `${head}\x03api\x07service\x06consul\0\0\x01\0\x01`, 2: 2 });
    const answerTo = async (token: string) =>
      Buffer.from((await call(DNS_QUERY, question, token)).reply[0]?.value as Uint8Array);
    expect([...(await answerTo(await login('web'))).subarray(-4)]).toEqual([10, 1, 0, 2]);
    expect((await answerTo('')).readUInt16BE(6)).toBe(0);
  });

  it("the injector's policy may repeat a rule with the same value", () => {
    expect(() => checkNewRules('acl = "write"\nmesh = "write"\nacl = "write"')).not.toThrow();
  });
});

describe('a proxy of the catalog', () => {
  it('follows its registration and its upstreams, and waits for the registration', async () => {
    const proxy = await envoy('late-sidecar-proxy', await login('late'));
    expect([proxy.status, textIn(proxy, LISTENER_TYPE)]).toEqual([null, '[]']);
    await register({ service: 'late', address: '10.1.0.3' });
    await simulation.run(1_000);
    expect([...(proxy.has.get(LISTENER_TYPE)?.keys() ?? [])]).toEqual([
      'public_listener:10.1.0.3:20000',
    ]);
    await register({ service: 'late', address: '10.1.0.3', proxy: TO_API });
    await register({ service: 'api', name: 'api-2', address: '10.1.0.4' });
    await simulation.run(1_000);
    expect(textIn(proxy, ENDPOINT_TYPE)).toMatch(/10\.1\.0\.2.*10\.1\.0\.4|0\.4.*10\.1\.0\.2/);
  });

  it('is found by its node: IDs are unique only there', async () => {
    await register({ service: 'db', name: 'web', node: 'other', address: '10.1.0.5' });
    const proxy = await envoy('web-sidecar-proxy', await login('db'), 'other');
    expect(textIn(proxy, LISTENER_TYPE)).toContain('10.1.0.5');
  });

  it.each([
    ['web-sidecar-proxy', () => login('api'), 'PermissionDenied'],
    ['web-sidecar-proxy', async () => '', 'PermissionDenied'],
    ['none', async () => UNKNOWN, 'Unauthenticated'],
    ['web', () => login('web'), 'Internal'],
  ])('the stream of %s is refused, and gets nothing (%#)', async (id, token, code) => {
    const allowed = await envoy('web-sidecar-proxy', await login('web'));
    const proxy = await envoy(id, await token());
    expect([proxy.status?.code, textIn(proxy, LISTENER_TYPE)]).toEqual([code, '[]']);
    expect(allowed.status).toBeNull();
  });

  it('shares its certificate with other pods, and outlasts their tokens', async () => {
    await register({ service: 'web', name: 'web-2', address: '10.1.0.6', proxy: TO_API });
    const token = await login('web');
    const first = await envoy('web-sidecar-proxy', token);
    const second = await envoy('web-2-sidecar-proxy', await login('web'));
    const keyOf = (proxy: SimulatedEnvoy) => /PRIVATE KEY[^"]+/.exec(textIn(proxy, LISTENER_TYPE));
    expect(keyOf(second)?.[0]).toBe(keyOf(first)?.[0] ?? 'a key');
    await call(LOGOUT, fields({ 1: token }));
    await register({ service: 'api', name: 'api-3', address: '10.1.0.7' });
    await simulation.run(1_000);
    expect(first.status?.code).toBe('Unauthenticated');
    expect(textIn(first, ENDPOINT_TYPE)).not.toContain('10.1.0.7');
    expect(textIn(second, ENDPOINT_TYPE)).toContain('10.1.0.7');
  });

  it('sees only what its own token may read, also after its policy has changed', async () => {
    await register({ service: 'api', name: 'api-4', node: 'hidden', address: '10.1.0.8' });
    const rules = (level: string) => `service_prefix "" { policy = "write" }
      node_prefix "" { policy = "read" }
      node "hidden" { policy = "${level}" }`;
    const { ID } = await write('acl/policy', { Name: 'narrow', Rules: rules('deny') });
    const { SecretID } = await write('acl/token', { Policies: [{ ID }] });
    const wide = await envoy('web-sidecar-proxy', await login('web'));
    const narrow = await envoy('web-sidecar-proxy', SecretID);
    expect(textIn(wide, ENDPOINT_TYPE)).toContain('10.1.0.8');
    expect(textIn(narrow, ENDPOINT_TYPE)).toContain('10.1.0.2');
    expect(textIn(narrow, ENDPOINT_TYPE)).not.toContain('10.1.0.8');
    await write(`acl/policy/${ID}`, { Name: 'narrow', Rules: rules('read') });
    await simulation.run(1_000);
    expect(textIn(narrow, ENDPOINT_TYPE)).toContain('10.1.0.8');
  });

  it.each(['mesh', 'terminating', 'ingress'])('may be a %s gateway', async (kind) => {
    const Listeners = [{ Port: 8080, Services: [{ Name: 'api' }] }];
    await write('config', { Kind: 'ingress-gateway', Name: 'ingress', Listeners });
    const Service = { Kind: `${kind}-gateway`, Service: kind, Address: '10.1.1.1', Port: 8443 };
    await write('catalog/register', { Node: POD_NODE, Address: '127.0.0.1', Service });
    const proxy = await envoy(kind, await login(kind));
    expect(textIn(proxy, LISTENER_TYPE)).toMatch(/10\.1\.1\.1:(8443|8080)/);
  });

  it("gets no key of a linked service that the gateway's token may not write", async () => {
    const outside = { Node: 'outside', Address: '10.2.0.1', Service: { Service: 'web', Port: 1 } };
    await write('catalog/register', outside);
    await write('config', {
      Kind: 'terminating-gateway',
      Name: 'terminating',
      Services: [{ Name: 'web' }],
    });
    const allowed = await envoy('terminating', ROOT);
    const lacking = await envoy('terminating', await login('terminating'));
    expect(textIn(allowed, LISTENER_TYPE)).toContain('PRIVATE KEY');
    expect(textIn(lacking, LISTENER_TYPE)).toContain('10.1.1.1');
    expect(textIn(lacking, LISTENER_TYPE)).not.toContain('PRIVATE KEY');
  });
});

it('an API gateway of the catalog gets its routes and its key with the token of its template', async () => {
  const Service = { Kind: 'api-gateway', Service: 'edge', Address: '10.1.0.9' };
  await write('catalog/register', { Node: POD_NODE, SkipNodeUpdate: true, Service });
  const TemplatedPolicies = [
    { TemplateName: 'builtin/api-gateway', TemplateVariables: { Name: 'edge' } },
  ];
  const proxy = await envoy('edge', (await write('acl/token', { TemplatedPolicies })).SecretID);
  const Listeners = [
    { Name: 'db', Port: 5432, Protocol: 'tcp', TLS: { Certificates: to('db.test') } },
  ];
  await write('config', certificateFor('db.test'));
  await write('config', { Kind: 'api-gateway', Name: 'edge', Listeners });
  await write('config', {
    Kind: 'tcp-route',
    Name: 'db',
    Parents: to('edge'),
    Services: to('store'),
  });
  await simulation.run(3_000);
  expect([...(proxy.has.get(LISTENER_TYPE)?.keys() ?? [])]).toEqual(['tcp:10.1.0.9:5432']);
});
