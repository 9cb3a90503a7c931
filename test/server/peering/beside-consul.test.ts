/** Goal: agents of Consul get what they need for peers, and nothing that they would misread. */

import { expect, it } from 'vitest';
import { remedyText } from '../../../src/base/shell/remedy.ts';
import { CASignRequest } from '../../../src/model/ca/connect-ca.ts';
import { serverTags } from '../../../src/model/cluster/consul-tags.ts';
import type { Member } from '../../../src/model/cluster/member.ts';
import { configEntryRow } from '../../../src/model/config-entry/config-entry.ts';
import { ConfigEntryListAllRequest } from '../../../src/model/config-entry/rpc.ts';
import { ServiceIntentions } from '../../../src/model/intention/intention.ts';
import type { RpcMethod, ServedMethod } from '../../../src/rpc/method.ts';
import {
  CONFIG_ENTRY_APPLY,
  CONFIG_ENTRY_LIST_ALL,
} from '../../../src/rpc/methods/config-entry.ts';
import { CONNECT_CA_SIGN } from '../../../src/rpc/methods/connect-ca.ts';
import { serverEndpoints } from '../../../src/server/endpoints/index.ts';
import {
  portWarnings,
  provideServerToken,
  tagsForPeers,
} from '../../../src/server/peering/beside-consul.ts';
import { generateToken } from '../../../src/server/peering/offers.ts';
import { misreadingWarnings } from '../../../src/server/peering/older-members.ts';
import { trustDomainIn } from '../../../src/state/store/read/peering.ts';
import { systemMetadata } from '../../../src/state/store/read/small-tables.ts';
import { any, decode, encode } from '../../../src/wire/msgpack/schema.ts';
import { sequence } from '../../../src/wire/tls/pki/der.ts';
import { createKey } from '../../../src/wire/tls/pki/keys.ts';
import { createRequest } from '../../../src/wire/tls/pki/request.ts';
import { extension, OID, uriName } from '../../../src/wire/tls/pki/x509.ts';
import { PeeredServer } from '../../support/federation/peer-streams.ts';

const OWN_TAGS = serverTags(
  {
    ...{ datacenter: 'dc1', nodeId: 'id', build: '2.0.0:', acls: 'enabled', port: 8300 },
    ...{ wanJoinPort: null, bootstrap: false, bootstrapExpect: 0, readReplica: false },
    ...{ useTls: false, grpcPort: null, grpcTlsPort: null },
  },
  'lan',
);
const { ft_status, ft_v, ...CONSUL_TAGS } = OWN_TAGS;
const member = (name: string, tags: Member['tags']) =>
  ({ name, address: '10.0.0.2', port: 8301, status: 'alive', tags }) as Member;
const own = member('own', OWN_TAGS);
const consul = member('new', { ...CONSUL_TAGS, build: '1.16.4:', grpc_tls_port: '8503' });
const old = member('old', { role: 'node', build: '1.9.1:' });

async function call<Request, Reply>(
  server: PeeredServer,
  { name }: RpcMethod<Request, Reply>,
  request: Request,
) {
  const { handle } = serverEndpoints(server.deps).find(
    ({ method }) => method.name === name,
  ) as ServedMethod;
  const origin = { signal: new AbortController().signal } as Parameters<typeof handle>[1];
  return (await handle(request, origin)) as Reply;
}

function intend(
  server: PeeredServer,
  Name: string,
  ...sources: readonly { Name: string; Peer?: string; Action?: string }[]
) {
  const Sources = sources.map((one) => ({ Action: 'allow', ...one }));
  const Entry = configEntryRow(encode(any, { Kind: 'service-intentions', Name, Sources }));
  return call(server, CONFIG_ENTRY_APPLY, {
    Kind: Entry.Kind,
    Datacenter: 'dc1',
    Op: 'upsert',
    Token: '',
    Entry,
  });
}

async function replicated(server: PeeredServer, ...later: readonly string[]) {
  const request = ConfigEntryListAllRequest.of({ Kinds: ['service-intentions', ...later] });
  const { Entries } = await call(server, CONFIG_ENTRY_LIST_ALL, request);
  return Entries.map(({ Name, body }) => {
    const sources = decode(ServiceIntentions, body).Sources ?? [];
    return `${Name} ${sources.map((one) => one.Name).sort()}`;
  });
}

it.each(['lanMembers', 'wanMembers'])(
  'writes no intention of a peer while Consul 1.9 is among the %s',
  async (pool) => {
    const server = new PeeredServer({ [pool]: () => [own, consul, old] });
    await expect(intend(server, 'db', { Name: 'web', Peer: 'p' })).rejects.toThrow(
      'of that name: old. Upgrade',
    );
    expect(await intend(server, 'db', { Name: 'web' })).toBe(true);
  },
);

it('warns of a Consul 1.9 that joins later, and replicates only local sources to it', async () => {
  const server = new PeeredServer({ lanMembers: () => [own, consul, { ...old, status: 'left' }] });
  const unvisited = () => expect.unreachable('no intention names a peer');
  expect(misreadingWarnings(server.state.view, unvisited)).toEqual([]);
  await intend(server, 'api', { Name: 'web', Peer: 'p' });
  await intend(server, 'db', { Name: 'web', Peer: 'p' }, { Name: 'api' });
  expect(misreadingWarnings(server.state.view, () => [old])).toMatchObject([
    { kind: 'peering.older-agents' },
  ]);
  expect(await replicated(server)).toEqual(['db api']);
  expect(await replicated(server, 'api-gateway')).toEqual(['api web', 'db api,web']);
});

it.each([
  [['1.11.11'], 'allow', /^db api$/],
  [['1.12.9'], 'deny', /^db api$/],
  [['1.13.0'], 'allow', /^db api,web$/],
  [['1.14.4'], 'deny', /^db api,web$/],
  [['1.12.9', '1.14.4'], 'allow', /^db api$/],
  [['1.12.9', '1.14.4'], 'deny', /of that name: 1.12.9. Upgrade/],
  [[], 'allow', /does not show your version yet/],
])('secondaries of %j that join after a peer got %s', async (versions, Action, outcome) => {
  const wan = [own];
  const server = new PeeredServer({ wanMembers: () => wan });
  await intend(server, 'db', { Name: 'web', Peer: 'p', Action }, { Name: 'api' });
  wan.push(...versions.map((one) => member(one, { ...CONSUL_TAGS, build: `${one}:` })));
  expect(await replicated(server, 'exported-services').then(String, String)).toMatch(outcome);
});

it("signs only a server's certificate for the secret of Consul's servers, and only beside one", async () => {
  let members = [own];
  const resolve = () => Promise.reject(new Error('ACL not found'));
  const server = new PeeredServer({
    lanMembers: () => members,
    acls: { resolve },
    connect: { enabled: true, primary: true },
  });
  const { deps, state } = server;
  await server.createAuthority();
  const secret = () => systemMetadata(state.view, 'server-management-token').result?.Value ?? '';
  const sign = (path: string, Token: string) => {
    const names = sequence(uriName(`spiffe://${trustDomainIn(state.view)}/${path}`));
    const CSR = createRequest(sequence(), createKey(deps.random), [
      extension(OID.subjectAltName, names),
    ]);
    return server.simulation.settle(
      call(server, CONNECT_CA_SIGN, CASignRequest.of({ CSR, Token })),
    );
  };
  const SERVER = 'agent/server/dc/dc1';
  await provideServerToken(deps);
  expect(secret()).toBe('');
  members = [own, consul];
  await expect(sign(SERVER, '')).rejects.toThrow('ACL not found');
  await provideServerToken(deps);
  expect((await sign(SERVER, secret())).CertPEM).toContain('BEGIN CERTIFICATE');
  await expect(sign(SERVER, 'another')).rejects.toThrow('ACL not found');
  await expect(sign('ns/default/dc/dc1/svc/db', secret())).rejects.toThrow('ACL not found');
  members = [own];
  await expect(sign(SERVER, secret())).rejects.toThrow('ACL not found');
});

it('names its server port for peers once a server of Consul could lead', () => {
  expect(tagsForPeers(own, [own, old])).toBeNull();
  const tags = tagsForPeers(own, [own, consul]);
  expect(tags).toEqual({ ...OWN_TAGS, grpc_tls_port: '8300' });
  expect(tagsForPeers({ ...own, tags: tags ?? {} }, [consul])).toBeNull();
});

it('names ports.grpc_tls for each server without it, while a group with Consul accepts peers', async () => {
  const server = new PeeredServer();
  await server.createAuthority();
  const tagged = (grpc_tls_port: string) => member('own', { ...OWN_TAGS, grpc_tls_port });
  const remedies = (...members: readonly Member[]) =>
    portWarnings(server.state.view, 'own', members).map(({ remedy }) => remedyText(remedy));
  expect(remedies(own, consul)).toEqual([]);
  const request = { PeerName: 'p', Meta: {}, ServerExternalAddresses: ['a.test:1'], Token: '' };
  await generateToken(server.deps, request);
  expect([remedies(own), remedies(tagged('8503'), consul)]).toEqual([[], []]);
  for (const without of [own, tagged('8300')]) {
    expect(remedies(without, consul).join()).toContain('Set ports.grpc_tls on own');
    expect(portWarnings(server.state.view, 'own', [without, consul])).toMatchObject([
      { kind: 'peering.server-without-port' },
    ]);
  }
});
