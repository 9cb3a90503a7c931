/** Goal: the `mesh` entry and the intentions of later Consuls keep their meaning on every way in. */

import { beforeAll, expect, it } from 'vitest';
import type { Member } from '../../src/model/cluster/member.ts';
import { ConfigEntryRequest, configEntryRow } from '../../src/model/config-entry/config-entry.ts';
import {
  featureOfEntry,
  olderServersViolation,
} from '../../src/model/config-entry/server-versions.ts';
import {
  Intention,
  IntentionMutation,
  IntentionRequest,
  SourceIntention,
} from '../../src/model/intention/intention.ts';
import { CONFIG_ENTRY_APPLY } from '../../src/rpc/methods/config-entry.ts';
import { INTENTION_APPLY } from '../../src/rpc/methods/intention.ts';
import { COMMAND_TYPES } from '../../src/state/fsm/command-types.ts';
import { configEntry, decidingIntention, matchingIntentions } from '../../src/state/store/index.ts';
import type { MsgpackAny } from '../../src/wire/msgpack/reader.ts';
import { any, decode, encode } from '../../src/wire/msgpack/schema.ts';
import { createSimulation } from '../../src/world/simulated/simulation.ts';
import { type MeshAgent, startMeshAgent } from '../support/agents/mesh-agents.ts';
import { once, StoreHarness } from '../support/store/store-harness.ts';

const simulation = createSimulation({ seed: 1 });
let one: MeshAgent;
let two: MeshAgent;
beforeAll(async () => {
  one = await startMeshAgent(simulation, 1);
  two = await startMeshAgent(simulation, 2);
});

const JWT = { Providers: [{ Name: 'okta' }] };
const source = (Name: string, more: object) => ({
  Name,
  Type: 'consul',
  Precedence: 9,
  Action: 'allow',
  ...more,
});

/** As Consul writes it; its `mesh` entry has neither kind nor name. */
function requestOf(Kind: string, fields: object): ConfigEntryRequest {
  const Entry = configEntryRow(encode(any, fields as MsgpackAny));
  return { Kind, Datacenter: 'dc1', Op: 'upsert', Token: '', Entry };
}

function intentionsTo(Name: string, Sources: readonly object[], more = {}): ConfigEntryRequest {
  return requestOf('service-intentions', { Kind: 'service-intentions', Name, Sources, ...more });
}

it('the mesh entry is written, copied and deleted', async () => {
  const http = { incoming: { request_normalization: { merge_slashes: true } } };
  await one.write('config', { kind: 'mesh', http });
  await simulation.run(10_000);
  const read = () => two.ask('GET', 'config/mesh/mesh');
  expect(JSON.parse((await read()).text)).toMatchObject({
    Kind: 'mesh',
    HTTP: { Incoming: { RequestNormalization: { MergeSlashes: true } } },
  });
  await two.write('config/mesh/mesh', undefined, 'DELETE');
  await simulation.run(10_000);
  expect((await read()).status).toBe(404);
});

it.each([
  [{ TLS: { Incoming: { TLSMinVersion: '1.3' } } }, 'TLS.Incoming.TLSMinVersion cannot be "1.3"'],
  [
    { HTTP: { Incoming: { RequestNormalization: { HeadersWithUnderscoresAction: 'drop' } } } },
    'cannot be "drop": use one of ALLOW, REJECT_REQUEST, DROP_HEADER',
  ],
])('a mesh entry with %j is refused', async (fields, violation) => {
  expect((await one.ask('PUT', 'config', { Kind: 'mesh', ...fields })).text).toContain(violation);
});

it('header rules are stored with Contains and IgnoreCase, where these make sense', async () => {
  await one.write('config', { Kind: 'service-defaults', Name: 'api', Protocol: 'http' });
  const put = (test: object) =>
    one.ask('PUT', 'connect/intentions/exact?source=web&destination=api', {
      Permissions: [{ Action: 'allow', HTTP: { Header: [{ Name: 'role', ...test }] } }],
    });
  expect((await put({ Contains: 'a', Exact: 'b' })).text).toContain('should only contain one of');
  expect((await put({ Regex: 'a', IgnoreCase: true })).text).toContain('when using IgnoreCase');
  expect((await put({ Contains: 'admin', IgnoreCase: true })).status).toBe(200);
  const { text } = await one.ask('GET', 'connect/intentions/match?by=source&name=web');
  expect(text).toContain('{"Name":"role","Contains":"admin","IgnoreCase":true}');
});

it("a write of Consul's agents with an unknown field is refused by its name", async () => {
  const { rpc } = one.running.context;
  const upsert = (fields: object) => {
    const names = { SourceName: 'web', DestinationName: 'db', Action: 'allow' };
    const options = decode(Intention, encode(any, { ...names, ...fields }));
    const request = IntentionRequest.of({ Datacenter: 'dc1', Op: 'upsert', Intention: options });
    return simulation.settle(rpc.call(INTENTION_APPLY, request));
  };
  await expect(upsert({ JWT })).rejects.toThrow('intentions with JWT are not supported');
  await expect(upsert({ SourcePeer: 'east' })).rejects.toThrow('with SourcePeer');
  const entry = intentionsTo('db', [source('web', { Region: 'east' })]);
  await expect(simulation.settle(rpc.call(CONFIG_ENTRY_APPLY, entry))).rejects.toThrow(
    'invalid config key "Sources[0].Region"',
  );
});

it('copied entries allow no more after a change of one source, and after a restore', async () => {
  const first = new StoreHarness();
  first.apply(COMMAND_TYPES.Intention, IntentionRequest, IntentionRequest.of({ Op: 'delete-all' }));
  for (const request of [
    intentionsTo('api', [source('web', { Peer: 'east' }), source('db', { Peer: 'east' })]),
    intentionsTo('vault', [source('web', {})], { JWT }),
    requestOf('mesh', { HTTP: { SanitizeXForwardedClientCert: true } }),
  ]) {
    first.apply(COMMAND_TYPES.ConfigEntry, ConfigEntryRequest, request);
  }
  for (const Name of ['api', 'vault']) {
    const Value = SourceIntention.of({ Name: 'db', Action: 'allow' });
    const Mutation = IntentionMutation.of({ Destination: { Name }, Source: { Name: 'db' }, Value });
    first.apply(
      COMMAND_TYPES.Intention,
      IntentionRequest,
      IntentionRequest.of({ Op: 'upsert', Mutation }),
    );
  }
  const restored = new StoreHarness();
  await restored.fsm.restore(once(first.state()), first.index);
  for (const { view } of [first, restored]) {
    const action = (from: string, destination: string) =>
      decidingIntention(view, { source: from, destination }).result?.Action;
    expect([action('web', 'api'), action('db', 'api')]).toEqual([undefined, 'allow']);
    expect([action('web', 'vault'), action('db', 'vault')]).toEqual(['deny', 'deny']);
    // Agents get the fields too, so that Consul's can enforce them.
    const [toVault = Intention.zero()] = matchingIntentions(view, 'destination', 'vault').result;
    expect(decode(any, encode(Intention, toVault))).toMatchObject({ JWT });
    const peers = matchingIntentions(view, 'destination', 'api').result.map((i) => i.SourcePeer);
    expect(peers.toSorted()).toEqual(['', 'east', 'east']);
    expect(configEntry(view, 'mesh', 'mesh').result?.Kind).toBe('mesh');
  }
});

it('servers that would crash at an entry or misread it are named', () => {
  const server = (name: string, tags: object, status = 'alive') =>
    ({
      name,
      status,
      address: '',
      tags: { role: 'consul', port: '1', vsn: '2', ...tags },
    }) as unknown as Member;
  const members = [
    server('ours', { build: '2.0.0:', ft_v: '2' }),
    server('nine', { build: '1.9.1:abc' }, 'failed'),
    server('gone', { build: '1.9.1:abc' }, 'left'),
    server('sixteen', { build: '1.16.4:abc' }),
    server('two', { build: '2.1.0:abc' }),
  ];
  const violation = ({ Entry }: ConfigEntryRequest) =>
    olderServersViolation(members, featureOfEntry(Entry));
  const withHeader = (test: object) =>
    intentionsTo('api', [source('web', { Permissions: [{ HTTP: { Header: [test] } }] })]);
  expect(violation(requestOf('mesh', { Kind: 'mesh' }))).toBe(
    'these servers do not know the config entry "mesh": nine. Upgrade or remove them first',
  );
  expect(violation(withHeader({ Contains: 'a' }))).toContain(': nine, sixteen.');
  expect(violation(withHeader({ Exact: 'a' }))).toBeNull();
  const entry = (Kind: string, fields = {}) => requestOf(Kind, { Kind, Name: 'a', ...fields });
  const Failover = { '*': { Targets: [{ Service: 'b' }] } };
  expect(violation(entry('service-resolver', { Failover }))).toContain(': nine.');
  expect(violation(entry('service-defaults', { MutualTLSMode: 'permissive' }))).toContain(
    ': nine.',
  );
  expect(violation(entry('file-system-certificate'))).toContain(': nine, sixteen.');
});

it('a match reads only the entries that it returns', () => {
  const harness = new StoreHarness();
  for (let n = 0; n < 200; n += 1) {
    const entry = intentionsTo(`to-${n}`, [source(`from-${n}`, {})]);
    harness.apply(COMMAND_TYPES.ConfigEntry, ConfigEntryRequest, entry);
  }
  let rows = 0;
  const counting = new Proxy(harness.view, {
    get: (view, name: 'lookup' | 'unwatched') =>
      name === 'unwatched'
        ? counting
        : (...args: Parameters<typeof view.lookup>) => {
            const found = view[name](...args);
            rows += Array.isArray(found) ? found.length : 1;
            return found;
          },
  }) as StoreHarness['view'];
  expect(matchingIntentions(counting, 'source', 'from-7').result).toHaveLength(1);
  expect(matchingIntentions(counting, 'destination', 'to-7').result).toHaveLength(1);
  expect(rows).toBeLessThan(20);
});

it('an intention is accepted as the clients of Consul 1.8 send it', async () => {
  const names = { SourceName: 'old-client', DestinationName: 'old-db', Action: 'deny' };
  await one.write('connect/intentions', { ...names, DefaultAddr: '', DefaultPort: 0 }, 'POST');
  const read = await one.ask(
    'GET',
    'connect/intentions/exact?source=old-client&destination=old-db',
  );
  expect(JSON.parse(read.text)).toMatchObject(names);
});
