/** Goal: proxies of the catalog share their reads, yet each gets only what its token may read now. */

import { beforeAll, expect, it, vi } from 'vitest';
import { StoreTokens } from '../../../src/acl/store-tokens.ts';
import { createSimulation } from '../../../src/world/simulated/simulation.ts';
import type { Http2Client } from '../../../src/world/world.ts';
import { ROOT } from '../../support/acl/acl-agent.ts';
import { type MeshAgent, startMeshAgent } from '../../support/agents/mesh-agents.ts';
import { restoreSnapshot, saveSnapshot } from '../../support/federation/wan-datacenter.ts';
import { POD_NODE } from '../../support/mesh/dataplane-calls.ts';
import { SimulatedEnvoy } from '../../support/mesh/simulated-envoy.ts';
import { useSynchronousZlib } from '../../support/world/repeatable.ts';
import { rootWrites } from './root-writes.ts';

useSynchronousZlib();

const simulation = createSimulation({ seed: 1 });
const TO_API = { Upstreams: [{ DestinationName: 'api', LocalBindPort: 9191 }] };
const OWN = 'service "web" { policy = "write" }';
const CATALOG = 'service_prefix "" { policy = "read" }\nnode_prefix "" { policy = "read" }';
let agent: MeshAgent;
let client: Http2Client;
let policies = 0;

const { write, register } = rootWrites(simulation, () => agent);

/** A token with a policy of its own. */
async function tokenWith(...rules: readonly string[]) {
  const Name = `policy-${++policies}`;
  const { ID } = await write('acl/policy', { Name, Rules: rules.join('\n') });
  const { SecretID, AccessorID } = await write('acl/token', { Policies: [{ ID }] });
  return {
    secret: SecretID as string,
    change: (...next: readonly string[]) =>
      write(`acl/policy/${ID}`, { Name, Rules: next.join('\n') }),
    remove: () => write(`acl/token/${AccessorID}`, undefined, 'DELETE'),
  };
}

/** Runs until the proxy has stopped waiting for answers that it may not read. */
async function envoy(token: string, id = 'web-sidecar-proxy', node = POD_NODE) {
  const started = new SimulatedEnvoy(client, id, 'changes', token, node);
  await simulation.run(3_000);
  return started;
}

const allOf = ({ has }: SimulatedEnvoy): string =>
  JSON.stringify([...has.values()].flatMap((resources) => [...resources.values()]));

beforeAll(async () => {
  const tokens = `tokens { initial_management = "${ROOT}" }`;
  const acl = `acl { enabled = true, default_policy = "deny", ${tokens} }`;
  agent = await startMeshAgent(simulation, 1, acl);
  client = await agent.connect();
  await register({ service: 'web', address: '10.1.0.1', proxy: TO_API });
  await register({ service: 'api', address: '10.1.0.2' });
  await write('config', { Kind: 'service-resolver', Name: 'api', ConnectTimeout: '77s' });
  const Sources = [{ Name: 'auditor', Action: 'allow' }];
  await write('config', { Kind: 'service-intentions', Name: 'web', Sources });
  // Its reads are the ones that all others find.
  expect(allOf(await envoy(ROOT))).toMatch(/77s.*10\.1\.0\.2.*auditor/);
});

it('the weakest token gets its own listener, and nothing about its upstream', async () => {
  const all = allOf(await envoy((await tokenWith(OWN)).secret));
  expect(all).toContain('public_listener');
  expect(all).not.toMatch(/77s|10\.1\.0\.2/);
});

it('a token that may not read intentions gets none', async () => {
  const { secret } = await tokenWith('service "web" { policy = "write", intentions = "deny" }');
  expect(allOf(await envoy(secret))).not.toContain('auditor');
});

it('a token that may read all nodes does not get the proxies that are hidden from it', async () => {
  const { secret } = await tokenWith(
    OWN,
    CATALOG,
    'service "api-sidecar-proxy" { policy = "deny" }',
  );
  const all = allOf(await envoy(secret));
  expect(all).toContain('77s');
  expect(all).not.toContain('10.1.0.2');
});

it('what is written just after a right was withdrawn is never sent', async () => {
  const token = await tokenWith(OWN, CATALOG);
  const proxy = await envoy(token.secret);
  await token.change(OWN, CATALOG, 'node "hidden" { policy = "deny" }');
  await register({ service: 'api', name: 'api-2', node: 'hidden', address: '10.1.0.3' });
  await register({ service: 'api', name: 'api-3', address: '10.1.0.4' });
  for (let step = 0; step < 50; step += 1) {
    await simulation.run(10);
    expect(allOf(proxy)).not.toContain('10.1.0.3');
  }
  expect(allOf(proxy)).toContain('10.1.0.4');
});

it('a token that cannot be resolved gets nothing, also if the next try would succeed', async () => {
  const token = await tokenWith(OWN, CATALOG);
  const proxy = await envoy(token.secret);
  await token.change(OWN, CATALOG, 'node "secret" { policy = "deny" }');
  const { resolve } = StoreTokens.prototype;
  const failing = vi.spyOn(StoreTokens.prototype, 'resolve');
  failing.mockImplementation(function (this: StoreTokens, secret) {
    if (secret !== token.secret) return resolve.call(this, secret);
    failing.mockRestore();
    throw new Error('no server answers');
  });
  await register({ service: 'api', name: 'api-9', node: 'secret', address: '10.1.0.9' });
  for (let step = 0; step < 50; step += 1) {
    await simulation.run(10);
    expect(allOf(proxy)).not.toContain('10.1.0.9');
  }
  expect(proxy.status).toEqual({ code: 'Unavailable', text: 'no server answers' });
  const again = allOf(await envoy(token.secret));
  expect(again).toContain('10.1.0.2');
  expect(again).not.toContain('10.1.0.9');
});

it('a stream ends with its token or its right, although nothing else changes', async () => {
  const [deleted, narrowed] = [await tokenWith(OWN), await tokenWith(OWN)];
  const proxies = [await envoy(deleted.secret), await envoy(narrowed.secret)];
  await deleted.remove();
  await narrowed.change(CATALOG);
  await simulation.run(1_000);
  expect(proxies.map(({ status }) => status?.code)).toEqual([
    'Unauthenticated',
    'PermissionDenied',
  ]);
});

it('a stream ends when its ID is registered for another service', async () => {
  await register({ service: 'web', name: 'reused', address: '10.1.0.5' });
  const proxy = await envoy((await tokenWith(OWN)).secret, 'reused-sidecar-proxy');
  await register({ service: 'db', name: 'reused', address: '10.1.0.6' });
  await simulation.run(1_000);
  expect(proxy.status?.code).toBe('PermissionDenied');
  expect(allOf(proxy)).not.toContain('10.1.0.6');
});

it.each([
  ['a', 'b/c', '10.1.1.1'],
  ['a/b', 'c', '10.1.1.2'],
  ['Zürich "1"', '__proto__ (2)', '10.1.1.3'],
])('the node %j and the name %j find their own proxy', async (node, name, address) => {
  await register({ service: 'web', node, name, address });
  const proxy = await envoy(ROOT, `${name}-sidecar-proxy`, node);
  expect(allOf(proxy)).toContain(`public_listener:${address}`);
});

it('after a restore, streams have the rights and the endpoints of the snapshot', async () => {
  await register({ service: 'api', name: 'api-4', node: 'private', address: '10.1.2.1' });
  const early = await tokenWith(OWN, CATALOG, 'node "private" { policy = "deny" }');
  const snapshot = await saveSnapshot(simulation, agent.running);
  await early.change(OWN, CATALOG);
  await register({ service: 'api', name: 'api-5', address: '10.1.2.2' });
  const [kept, lost] = [await envoy(early.secret), await envoy((await tokenWith(OWN)).secret)];
  expect(allOf(kept).match(/10\.1\.2\.\d/g)).toHaveLength(2);
  await restoreSnapshot(simulation, agent.running, snapshot);
  await simulation.run(3_000);
  expect([kept.status, lost.status?.code]).toEqual([null, 'Unauthenticated']);
  expect(allOf(kept)).not.toMatch(/10\.1\.2\.\d/);
  await register({ service: 'api', name: 'api-6', address: '10.1.2.3' });
  await simulation.run(1_000);
  expect(allOf(kept)).toContain('10.1.2.3');
});
