/** Subscriptions beyond the recorded runs: resuming, permissions, slow peers, a replaced store. */

import { expect, it } from 'vitest';
import { PolicyAuthorizer } from '../../../src/acl/authorizer.ts';
import { parseRules } from '../../../src/acl/parse.ts';
import { ACLPolicy, ACLPolicyBatchSetRequest } from '../../../src/model/acl/acl.ts';
import { ConnectProxyConfig } from '../../../src/model/catalog/catalog.ts';
import { RpcError } from '../../../src/rpc/errors.ts';
import { BEHIND_BYTES_MAX } from '../../../src/server/grpc/subscriber.ts';
import { COMMAND_TYPES } from '../../../src/state/fsm/command-types.ts';
import { decodeMessage, messageOf, numberOf, textOf } from '../../../src/wire/protobuf.ts';
import type { Http2Client } from '../../../src/world/world.ts';
import {
  callOf,
  type GrpcFixture,
  grpcFixture,
  SUBSCRIBE,
  type TestCall,
} from '../../support/protocols/grpc-fixture.ts';
import { once } from '../../support/store/store-harness.ts';
import { vectorFile } from '../../support/vectors.ts';

const RESET = {
  code: 'Aborted',
  text: 'subscription closed by server, client must reset state and resubscribe',
};

/** A request in the form of client agents: topic, token, index, named subject. */
function request(service: string, { topic = 1, token = '', index = 0 } = {}): Buffer {
  const name = Buffer.from(service);
  return Buffer.concat([
    Uint8Array.of(8, topic),
    token === ''
      ? Buffer.alloc(0)
      : Buffer.from(`\x1a${String.fromCharCode(token.length)}${token}`),
    index === 0 ? Buffer.alloc(0) : Uint8Array.of(0x20, index),
    Uint8Array.of(0x52, name.length + 2, 0x0a, name.length),
    name,
  ]);
}

/** A message in short form: `web on n1`, `- web on n1`, `end 7`, `new snapshot`. */
function told(message: Uint8Array): string {
  const event = decodeMessage(message);
  if (numberOf(event, 3) !== 0) return 'new snapshot';
  if (numberOf(event, 2) !== 0) return `end ${numberOf(event, 1)}`;
  const update = messageOf(event, 10) ?? [];
  const instance = messageOf(update, 2) ?? [];
  const what = `${textOf(messageOf(instance, 2) ?? [], 3)} on ${textOf(messageOf(instance, 1) ?? [], 2)}`;
  return numberOf(update, 1) === 0 ? what : `- ${what}`;
}

const all = (call: TestCall): readonly string[] => call.messages.map(told);

async function withWeb(
  more: Parameters<typeof grpcFixture>[0] = {},
): Promise<GrpcFixture & { readonly client: Http2Client }> {
  const fixture = grpcFixture(more);
  for (const node of ['n1', 'n2']) {
    fixture.harness.node(node);
    fixture.harness.service(node, { Service: 'web' });
  }
  return { ...fixture, client: await fixture.connect() };
}

it('a subscriber with the current index gets only new events, others a new snapshot', async () => {
  const { harness, client } = await withWeb();
  const first = callOf(client, SUBSCRIBE, request('web'));
  await first.until(3);
  expect(all(first)).toEqual(['web on n1', 'web on n2', 'end 4']);
  const resumed = callOf(client, SUBSCRIBE, request('WEB', { index: 4 }));
  const behind = callOf(client, SUBSCRIBE, request('web', { index: 3 }));
  const ahead = callOf(client, SUBSCRIBE, request('web', { index: 99 }));
  await Promise.all([behind.until(4), ahead.until(4)]);
  harness.deregister({ Node: 'n1' });
  await Promise.all([first.until(4), resumed.until(1), behind.until(5), ahead.until(5)]);
  expect(all(resumed)).toEqual(['- web on n1']);
  const whole = ['new snapshot', 'web on n1', 'web on n2', 'end 4', '- web on n1'];
  expect(all(behind)).toEqual(whole);
  expect(all(ahead)).toEqual(whole);
  client.close();
});

it('an unknown service is empty, with an index to wait on, until it is registered', async () => {
  const fixture = grpcFixture();
  const client = await fixture.connect();
  const call = callOf(client, SUBSCRIBE, request('web'));
  await call.until(1);
  expect(all(call)).toEqual(['end 1']);
  fixture.harness.node('n1');
  fixture.harness.service('n1', { Service: 'web' });
  await call.until(2);
  expect(all(call)).toEqual(['end 1', 'web on n1']);
  client.close();
});

it('the Connect topic has proxies under the name of their destination service', async () => {
  const { harness, client } = await withWeb();
  const proxy = (DestinationServiceName: string) => ({
    ID: 'p',
    Service: 'web-proxy',
    Kind: 'connect-proxy',
    Proxy: ConnectProxyConfig.of({ DestinationServiceName }),
  });
  const call = callOf(client, SUBSCRIBE, request('web', { topic: 2 }));
  await call.until(1);
  harness.service('n1', proxy('web'));
  await call.until(2);
  harness.service('n1', proxy('other'));
  await call.until(3);
  expect(all(call).slice(1)).toEqual(['web-proxy on n1', '- web-proxy on n1']);
  client.close();
});

it('a replaced store ends all subscriptions, so that they start again', async () => {
  const { harness, client } = await withWeb();
  const calls = ['web', 'db'].map((name) => callOf(client, SUBSCRIBE, request(name)));
  await Promise.all(calls.map((call) => call.until(1)));
  await harness.fsm.restore(once(harness.state()), harness.index);
  for (const call of calls) expect(await call.ended()).toEqual(RESET);
  const again = callOf(client, SUBSCRIBE, request('web'));
  await again.until(3);
  client.close();
});

it('sends what a token may read, and ends when it changes or is deleted', async () => {
  const rules = new Map([
    ['some', 'service "web" { policy = "read" } node "n1" { policy = "read" }'],
    ['none', ''],
  ]);
  const compiled = new Map<string, PolicyAuthorizer>();
  const resolve = (token: string): PolicyAuthorizer => {
    const text = rules.get(token);
    if (text === undefined) throw new Error('ACL not found');
    const may = compiled.get(text) ?? new PolicyAuthorizer([parseRules(text)], 'deny');
    compiled.set(text, may);
    return may;
  };
  const { harness, client } = await withWeb({ acls: { resolve } });
  const some = callOf(client, SUBSCRIBE, request('web', { token: 'some' }));
  const none = callOf(client, SUBSCRIBE, request('web', { token: 'none' }));
  const unknown = callOf(client, SUBSCRIBE, request('web', { token: 'unknown' }));
  await Promise.all([some.until(2), none.until(1)]);
  expect(all(some)).toEqual(['web on n1', 'end 4']);
  expect(all(none)).toEqual(['end 4']);
  expect(await unknown.ended()).toEqual({ code: 'Unknown', text: 'ACL not found' });
  harness.deregister({ Node: 'n2' });
  harness.deregister({ Node: 'n1' });
  await some.until(3);
  expect(all(some).at(-1)).toBe('- web on n1');
  rules.set('some', 'service "web" { policy = "read" }');
  const policy = ACLPolicy.of({ ID: '1', Name: 'p' });
  const written = ACLPolicyBatchSetRequest.of({ Policies: [policy] });
  harness.apply(COMMAND_TYPES.ACLPolicySet, ACLPolicyBatchSetRequest, written);
  expect(await some.ended()).toEqual(RESET);
  expect(none.status()).toBeNull();
  rules.delete('none');
  harness.apply(COMMAND_TYPES.ACLPolicySet, ACLPolicyBatchSetRequest, written);
  expect(await none.ended()).toEqual(RESET);
  const again = callOf(client, SUBSCRIBE, request('web', { token: 'none' }));
  expect(await again.ended()).toEqual({ code: 'Unknown', text: 'ACL not found' });
  client.close();
});

it('a peer that does not read holds a limited part of the changes', async () => {
  const { harness, client, connect } = await withWeb();
  const quick = callOf(client, SUBSCRIBE, request('web'));
  const other = await connect();
  const slow = callOf(other, SUBSCRIBE, request('web'));
  await Promise.all([quick.until(3), slow.until(3)]);
  slow.pause();
  const Output = 'x'.repeat(256 * 1024);
  const changes = 2 * Math.ceil(BEHIND_BYTES_MAX / Output.length);
  for (let change = 1; change <= changes; change += 1) {
    harness.check('n1', { CheckID: 'c', ServiceID: 'web', Output: `${change}${Output}` });
    await quick.until(3 + change);
  }
  slow.resume();
  expect(await slow.ended()).toEqual(RESET);
  expect(slow.messages.length).toBeLessThan(changes);
  expect(quick.status()).toBeNull();
  client.close();
  other.close();
});

it.each([
  ['no subject', Uint8Array.of(8, 1)],
  ['topic 0', request('web', { topic: 0 })],
  ['topic 99', request('web', { topic: 99 })],
  ['topic 99 wildcard', Uint8Array.of(8, 99, 72, 1)],
  ['wildcard on ServiceHealth', Uint8Array.of(8, 1, 72, 1)],
  ['undecodable body', Uint8Array.of(0xff)],
])('rejects %s with the text of Consul', async (name, message) => {
  const refusals = JSON.parse(vectorFile('streaming/errors.json').toString());
  const client = await grpcFixture().connect();
  const call = callOf(client, SUBSCRIBE, message);
  await call.ended();
  const { 'grpc-status': code } = call.headers() ?? {};
  expect([Number(code), call.status()?.text]).toEqual([
    refusals[name].status,
    refusals[name].message,
  ]);
  client.close();
});

it('reports unknown services and methods', async () => {
  const client = await grpcFixture().connect();
  const refusal = (path: string) => callOf(client, path, new Uint8Array()).ended();
  expect(await refusal('/no.Such/Thing')).toEqual({
    code: 'Unimplemented',
    text: 'unknown service no.Such',
  });
  expect(await refusal('/subscribe.StateChangeSubscription/Nope')).toEqual({
    code: 'Unimplemented',
    text: 'unknown method Nope for service subscribe.StateChangeSubscription',
  });
  client.close();
});

it('reports that the server takes no more requests', async () => {
  const client = await grpcFixture({}, ({ name }) => {
    throw new RpcError(`too many: ${name}`);
  }).connect();
  expect(await callOf(client, SUBSCRIBE, new Uint8Array()).ended()).toEqual({
    code: 'ResourceExhausted',
    text: `too many: ${SUBSCRIBE}`,
  });
  client.close();
});

it.each([
  ['/hashicorp.consul.acl.ACLService/Login', 'ACL.Login'],
  ['/hashicorp.consul.internal.peering.PeeringService/PeeringDelete', 'Peering.Delete'],
])('limits %s as the method that it is passed on to', async (path, method) => {
  const counted: string[] = [];
  const client = await grpcFixture({}, ({ name }) => {
    counted.push(name);
    throw new RpcError('rate limit exceeded');
  }).connect();
  expect(await callOf(client, path, new Uint8Array()).ended()).toMatchObject({
    code: 'ResourceExhausted',
  });
  expect(counted).toEqual([method]);
  client.close();
});
