/**
 * The commands from which the recorded log is made: each kind, each operation, and refused ones. Add
 * new ones at the end, and record them as `test/state/fsm/recorded-log.test.ts` says.
 */

import {
  ConfigEntryRequest,
  configEntryRow,
} from '../../../src/model/config-entry/config-entry.ts';
import { splitCommand } from '../../../src/state/fsm/chunking.ts';
import { COMMAND_TYPES, type CommandName } from '../../../src/state/fsm/command-types.ts';
import { encodeCommand } from '../../../src/state/fsm/raft-apply.ts';
import { NO_AUTHOR, signed } from '../../../src/state/fsm/trailer.ts';
import type { Codec } from '../../../src/wire/msgpack/codec.ts';
import type { MsgpackAny } from '../../../src/wire/msgpack/reader.ts';
import { any, encode } from '../../../src/wire/msgpack/schema.ts';
import { vectorFile } from '../vectors.ts';
import { sessionId as id } from './store-harness.ts';

export interface SampleCommand {
  readonly says: string;
  readonly data: Uint8Array;
  readonly extensions?: Uint8Array;
}

type Fields = Readonly<Record<string, MsgpackAny>>;

/** Builds commands as a leader of this program writes them. One of Consul adds no author. */
export function commandsBy(leader: 'mobius' | 'Consul') {
  const encoded = <T>(
    name: CommandName,
    codec: Codec<T>,
    body: T,
    shown: unknown,
  ): SampleCommand => {
    const type = COMMAND_TYPES[name];
    const whole = leader === 'Consul' ? codec : signed(type, codec, { ...NO_AUTHOR, By: 'server' });
    return {
      says: `${leader}: ${name} ${JSON.stringify(shown)}`,
      data: encodeCommand(type, whole, body),
    };
  };
  const command = (name: CommandName, body: MsgpackAny) => encoded(name, any, body, body);
  const register = (more: Fields) =>
    command('Register', { Node: 'n1', ID: id(1), Address: '10.0.0.1', ...more });
  return {
    command,
    register,
    service: (Service: string, more: Fields = {}) =>
      register({ Service: { ID: Service, Service, Port: 80, ...more } }),
    entry(Kind: string, Name: string, more: Fields = {}, Op = 'upsert') {
      const fields = { Kind, Name, CreateIndex: 0, ModifyIndex: 0, ...more };
      const request = {
        Kind,
        Op,
        Datacenter: '',
        Token: '',
        Entry: configEntryRow(encode(any, fields)),
      };
      return encoded('ConfigEntry', ConfigEntryRequest, request, [Op, Kind, Name, more]);
    },
    intention: (Op: string, source: string, Name: string, Action = 'deny') =>
      command('Intention', {
        Op,
        Mutation: {
          Destination: { Name },
          Source: { Name: source },
          Value: { Name: source, Action },
        },
      }),
  };
}

const { command, register, service, entry, intention } = commandsBy('mobius');
const key = (Op: string, Key: string, more: Fields = {}) =>
  command('KVS', { Op, DirEnt: { Key, Value: Op, ...more } });
const session = (Op: string, number: number, more: Fields = {}) =>
  command('Session', { Op, Session: { ID: id(number), Node: 'n1', Behavior: 'release', ...more } });
const metadata = (Op: string, Key: string) =>
  command('SystemMetadata', { Op, Entry: { Key, Value: 'true' } });
const check = (CheckID: string, more: Fields = {}) => ({
  Node: 'n1',
  CheckID,
  Status: 'passing',
  ...more,
});
const sidecar = (name: string) =>
  service(`${name}-proxy`, { Kind: 'connect-proxy', Proxy: { DestinationServiceName: name } });
const token = (number: number, more: Fields = {}) => ({
  AccessorID: id(number),
  SecretID: id(number + 100),
  ...more,
});

const CATALOG = [
  ...['virtual-ips', 'virtual-ips-term-gateway', 'other', ''].map((name) =>
    metadata('upsert', name),
  ),
  metadata('delete', 'other'),
  register({ NodeMeta: { rack: '' }, Check: check('serfHealth') }),
  register({ ID: id(2) }),
  service('web', { Tags: ['a', 'b'], Weights: { Passing: 0 } }),
  service('web', { Meta: { 'not valid': 'x' } }),
  sidecar('web'),
  register({ Checks: [check('up', { ServiceID: 'web' }), check('disk')] }),
  register({ Check: check('lost', { ServiceID: 'missing' }) }),
  register({ PeerName: 'shop', Service: { ID: 'db', Service: 'db' }, Check: check('up') }),
  register({ Node: 'n2', ID: id(2), Service: { ID: 'db', Service: 'db' } }),
  register({ Node: 'n3', ID: id(2) }),
  command(
    'CoordinateBatchUpdate',
    ['n1', 'n3', 'missing'].map((Node) => ({
      Node,
      Coord: { Vec: Array(8).fill(0.5), Error: 1.5 },
    })),
  ),
  command('UpdateVirtualIP', {
    Service: { ServiceName: { Name: 'web' } },
    ManualIPs: ['10.1.1.1'],
  }),
  command('Deregister', { Node: 'n3' }),
  command('Deregister', { Node: 'n1', ServiceID: 'web' }),
];

const KEYS = [
  session('create', 11, { NodeChecks: ['serfHealth'] }),
  session('create', 12, { NodeChecks: ['disk'], Behavior: 'delete' }),
  session('create', 13, { Node: 'missing' }),
  session('create', 14),
  ...['a', 'a', 'b/1', 'b/2'].map((name) => key('set', name, { Flags: 7 })),
  ...['a', 'c'].map((name) => key('cas', name)),
  ...[11, 12, 13].map((number) => key('lock', 'a', { Session: id(number) })),
  ...[12, 11].map((number) => key('unlock', 'a', { Session: id(number) })),
  ...[12, 14].map((number) => key('lock', `held/${number}`, { Session: id(number) })),
  command('Deregister', { Node: 'n1', CheckID: 'disk' }),
  session('destroy', 14),
  ...['delete-cas', 'delete', 'unknown'].map((op) => key(op, 'c')),
  command('Tombstone', { Op: 'reap', ReapIndex: 1000 }),
  key('delete-tree', 'b/'),
  ...['check-not-exists', 'get'].map((Verb) =>
    command('Txn', {
      Ops: [
        { KV: { Verb: 'set', DirEnt: { Key: 't' } } },
        { Node: { Verb: 'set', Node: { Node: 'n4', Address: '10.0.0.4' } } },
        { Service: { Verb: 'set', Node: 'n4', Service: { ID: 'api', Service: 'api' } } },
        { Check: { Verb: 'cas', Check: check('of-txn') } },
        { KV: { Verb, DirEnt: { Key: 'a' } } },
      ],
    }),
  ),
  ...splitCommand(key('set', 'in-pieces').data, 1n).map((piece) => ({ says: 'a piece', ...piece })),
  ...[21, 22].map((number) =>
    command('PreparedQuery', {
      Op: 'create',
      Query: { ID: id(number), Name: 'q', Service: { Service: 'web' } },
    }),
  ),
  ...['update', 'delete'].map((Op) =>
    command('PreparedQuery', { Op, Query: { ID: id(21), Name: 'r' } }),
  ),
];

const ACCESS = [
  command('ACL', { Op: 'set' }),
  ...[31, 32].map((number) =>
    command('ACLPolicySet', { Policies: [{ ID: id(number), Name: 'p', Rules: 'acl = "read"' }] }),
  ),
  ...[31, 32].map((number) =>
    command('ACLRoleSet', { Roles: [{ ID: id(33), Name: 'r', Policies: [{ ID: id(number) }] }] }),
  ),
  ...[34, 35].map((number) => command('ACLBootstrap', { Token: token(number) })),
  command('ACLAuthMethodSet', { AuthMethods: [{ Name: 'm', Type: 'jwt', Config: { a: 1 } }] }),
  ...['m', 'missing'].flatMap((AuthMethod) => [
    command('ACLBindingRuleSet', { BindingRules: [{ ID: id(36), AuthMethod, BindType: 'role' }] }),
    command('ACLTokenSet', { Tokens: [token(37, { AuthMethod, Roles: [{ ID: id(33) }] })] }),
  ]),
  command('ACLTokenDelete', { TokenIDs: [id(34)] }),
  command('ACLBindingRuleDelete', { BindingRuleIDs: [id(36)] }),
  command('ACLAuthMethodDelete', { AuthMethodNames: ['m'] }),
  command('ACLRoleDelete', { RoleIDs: [id(33)] }),
  command('ACLPolicyDelete', { PolicyIDs: [id(31)] }),
];

const CLUSTER = [
  ...[false, true].map((CAS) => command('Autopilot', { CAS, Config: { MaxTrailingLogs: 9 } })),
  ...['upsert', 'delete', 'unknown'].map((Op) =>
    command('FederationState', { Op, State: { Datacenter: 'dc2' } }),
  ),
  ...'set-config set-roots set-roots-config set-provider-state increment-provider-serial delete-provider-state unknown'
    .split(' ')
    .map((Op) =>
      command('ConnectCA', {
        Op,
        Config: { Provider: 'consul', ClusterID: id(41) },
        Roots: [{ ID: 'root', Active: true }],
        ProviderState: { ID: 'state' },
      }),
    ),
  command('ConnectCALeaf', { Op: 'increment-index' }),
];

const legacyIntention = (Op: string, number: number) =>
  command('Intention', {
    Op,
    Intention: { ID: id(number), SourceName: 'a', DestinationName: 'b', Action: 'allow' },
  });
const ROUTES = { Routes: [{ Match: { HTTP: { PathPrefix: '/a' } } }] };

const MESH = [
  intention('upsert', 'web', 'db'),
  ...[51, 52].map((number) => legacyIntention('create', number)),
  ...['update', 'delete', 'delete-all', 'create'].map((op) => legacyIntention(op, 51)),
  ...['upsert', 'delete', 'unknown'].map((op) => intention(op, 'web', 'db')),
  entry('service-router', 'web', ROUTES),
  entry('proxy-defaults', 'global', { Config: { protocol: 'http' } }),
  entry('service-router', 'web', ROUTES),
  entry('proxy-defaults', 'global', {}, 'delete'),
  entry('service-defaults', 'db', { Protocol: 'tcp' }),
  entry('service-defaults', 'db', { MutualTLSMode: 'permissive' }),
  entry('service-splitter', 'web', { Splits: [{ Weight: 100, Service: 'db' }] }),
  entry('service-resolver', 'web', { Redirect: { Service: 'db', Peer: 'shop' } }),
  entry('service-resolver', 'a', { Redirect: { Service: 'b' } }),
  entry('service-resolver', 'b', { Redirect: { Service: 'a' } }),
  ...['upsert-cas', 'delete-cas', 'delete', 'unknown'].map((op) =>
    entry('service-resolver', 'a', {}, op),
  ),
  ...['tcp', 'http'].map((Protocol) =>
    entry('ingress-gateway', 'in', {
      Listeners: [{ Port: 80, Protocol, Services: [{ Name: 'web' }] }],
    }),
  ),
  entry('terminating-gateway', 'in'),
  entry('exported-services', 'default', {
    Services: [{ Name: 'db', Consumers: [{ Peer: 'shop' }] }],
  }),
  entry('service-resolver', 'db', { Redirect: { Datacenter: 'dc2' } }),
  entry('mesh', 'mesh', { AllowEnablingPermissiveMutualTLS: true }),
];

/** Peerings and resources, as Consul 1.16.4 has written them. */
function recordedFromConsul(): readonly SampleCommand[] {
  const all: { server: string; index: number; type: number; hex: string }[] = JSON.parse(
    vectorFile('raft-1.16.json').toString(),
  );
  return all
    .toSorted((a, b) => a.server.localeCompare(b.server) || a.index - b.index)
    .map(({ type, hex }) => ({ says: `Consul: type ${type}`, data: Buffer.from(hex, 'hex') }));
}

/** Writes that the two programs apply differently, in a group that has a server of Consul. */
function disputedWrites(leader: 'mobius' | 'Consul', number: number): readonly SampleCommand[] {
  const by = commandsBy(leader);
  const name = `x${number}`;
  const Sources = [{ Name: 'api', Peer: 'shop', Action: 'allow' }];
  const JWT = { Providers: [{ Name: name }] };
  return [
    by.service('consul', { Meta: { version: '1.16.4' } }),
    by.register({ Node: name, ID: id(number), Service: { ID: 'db', Service: 'db' } }),
    by.register({ Node: name.toUpperCase(), ID: id(number) }),
    ...['tcp', 'http'].map((Type) => by.register({ Check: check(name, { Type }) })),
    by.service(name, { Kind: 'terminating-gateway' }),
    by.entry('terminating-gateway', name, { Services: [{ Name: `${name}-mail` }] }),
    by.entry('terminating-gateway', name),
    by.entry('proxy-defaults', 'global', { Config: { protocol: 'http' }, Meta: { name } }),
    by.entry('service-intentions', name, { Sources, JWT }),
    by.entry('jwt-provider', name),
    by.entry('service-intentions', name, { Sources, JWT }),
    by.entry('jwt-provider', name, {}, 'delete'),
    by.intention('upsert', 'api', name),
    by.entry(
      'http-route',
      name,
      { Status: { Conditions: [{ Type: 'Accepted' }] } },
      'upsert-with-status-cas',
    ),
    by.entry('http-route', name),
  ];
}

/** More of those, which concern peers and copies of entries. */
function disputedEntries(leader: 'mobius' | 'Consul', name: string): readonly SampleCommand[] {
  const by = commandsBy(leader);
  const db = `${name}-db`;
  const Services = [{ Name: `${name}-OUT`, Consumers: [{ Peer: 'shop' }] }];
  return [
    by.entry('mesh', 'mesh'),
    by.entry('service-defaults', `${name}-copy`, { MutualTLSMode: 'permissive', CreateIndex: 1 }),
    by.entry('service-defaults', db, { Protocol: 'tcp' }),
    by.entry('service-resolver', name, { Redirect: { Service: db, Peer: 'shop' } }),
    by.entry('service-resolver', db, { DefaultSubset: 'v1', Subsets: { v1: {} } }),
    by.entry('exported-services', 'default', { Services }),
    by.entry('service-resolver', `${name}-out`, { Failover: { '*': { Datacenters: ['west'] } } }),
  ];
}

export const SAMPLE_COMMANDS: readonly SampleCommand[] = [
  ...CATALOG,
  ...KEYS,
  ...ACCESS,
  ...CLUSTER,
  ...MESH,
  ...recordedFromConsul(),
  ...disputedWrites('mobius', 61),
  ...disputedWrites('Consul', 62),
  ...disputedEntries('mobius', 'y1'),
  ...disputedEntries('Consul', 'y2'),
];
