/** For each stored record: valid samples, and how a caller writes it, changes its state and removes it. */

import { createSign } from 'node:crypto';
import {
  checkRegistrationInput,
  serviceRegistrationInput,
} from '../../../src/agent/local/bodies.ts';
import { checkDefinition } from '../../../src/agent/local/check-rules.ts';
import { registrationOf } from '../../../src/agent/local/registration.ts';
import { type Answered, ROOT } from '../../support/acl/acl-agent.ts';
import { type Json, jsonOf, type SampleObject } from './cases.ts';
import { ENTRY_SUBJECTS, entryNames, KEYS } from './entries.ts';
import type { Server } from './server.ts';
import { answered, pathOf, readUnlimited, type Subject, type Way } from './subject.ts';

const PROXY: SampleObject = {
  DestinationServiceName: 'web',
  Upstreams: (at) => ({ DestinationName: `up-${at}`, LocalBindPort: 10_000 + at }),
  Expose: { Paths: (at) => ({ Path: `/${at}`, ListenerPort: 20_000 + at, LocalPathPort: 80 }) },
};
const PORTS: SampleObject = {
  Ports: (at) => ({ Name: `p${at}`, Port: 1_000 + at, Default: at === 0 }),
};
const TAGGED = { TaggedAddresses: { far: { Address: '10.0.0.9', Port: 80 } } };

const TTL = { TTL: '1h' };
const CHECKS: readonly SampleObject[] = [
  TTL,
  { HTTP: 'http://10.0.0.9/', Method: 'POST', Body: 'b', Header: { a: () => 'b' }, Interval: '1s' },
  ...['TCP', 'UDP', 'GRPC', 'H2PING'].map((kind) => ({ [kind]: '10.0.0.9:80', Interval: '1s' })),
  { ScriptArgs: () => 'true', Interval: '1s' },
  { AliasNode: 'one', AliasService: 'web' },
];

const first = (value: unknown, ...names: readonly string[]): string =>
  names.map((name) => (value as Json | undefined)?.[name]).find(Boolean) as string;

/** The agent's own writes stand for those that an earlier release has left in its data directory. */
function asStored(server: Server, work: () => Promise<void>): Promise<Answered> {
  return answered(server.step('the registration', work));
}

/** A check begins as critical. */
async function flap(server: Server, id: string): Promise<void> {
  for (const status of ['pass', 'fail']) {
    await server.beat();
    await server.write(`PUT /v1/agent/check/${status}/${pathOf(id)}`);
  }
}

const serviceOfAgent: Subject = {
  record: 'service of an agent',
  samples: [
    { Name: 'web', ID: 'own', Port: 80, ...TAGGED, Check: { CheckID: 'own', ...TTL } },
    ...CHECKS.slice(1).map((Check) => ({ Name: 'web', ID: 'own', Check })),
    { Name: 'web', ID: 'own', Checks: (at) => ({ CheckID: `c${at}`, ...TTL }) },
    { Name: 'web', ID: 'own', ...PORTS },
    {
      Name: 'web',
      ID: 'own',
      Connect: { SidecarService: { Checks: (at) => ({ CheckID: `c${at}`, ...TTL }) } },
    },
    { Name: 'web-proxy', ID: 'own', Kind: 'connect-proxy', Port: 81, Proxy: PROXY },
    { Name: 'web', ID: 'own', Port: 80, Connect: { SidecarService: { Port: 81, ...TAGGED } } },
  ],
  needsValid: true,
  write: (server, value, way) =>
    way === 'limited'
      ? server.write('PUT /v1/agent/service/register', value)
      : asStored(server, () => {
          const body = readUnlimited(serviceRegistrationInput, value);
          return server.context.local.registerService(registrationOf(body, ROOT, 'client'), 'keep');
        }),
  change: (server, value) => flap(server, first(value['Check'], 'CheckID') ?? 'c0'),
  names: (value) => ({ '{id}': first(value, 'ID'), '{node}': 'one', other: first(value, 'Name') }),
  removal: (value) => [`PUT /v1/agent/service/deregister/${pathOf(first(value, 'ID'))}`],
};

const checkOfAgent: Subject = {
  record: 'check of an agent',
  // Only the checks within a service have this field.
  fields: /^(?!CheckID)/,
  samples: CHECKS.map((check) => ({ ID: 'own', Name: 'own', ...check })),
  needsValid: true,
  write: (server, value, way) =>
    way === 'limited'
      ? server.write('PUT /v1/agent/check/register', value)
      : asStored(server, () => {
          const body = readUnlimited(checkRegistrationInput, value);
          const known = { id: body.ID, name: body.Name, serviceId: '', token: ROOT };
          const check = checkDefinition(body, { ...known, origin: 'client' });
          return server.context.local.registerCheck(check);
        }),
  change: (server, value) => flap(server, first(value, 'ID')),
  names: () => ({ other: 'one' }),
  removal: (value) => [`PUT /v1/agent/check/deregister/${pathOf(first(value, 'ID'))}`],
};

function inCatalog(title: string, fields: RegExp, services: readonly SampleObject[]): Subject {
  const write = (server: Server, value: Json, way: Way, Status = 'critical') => {
    const Check = { Status, ...(value['Check'] as Json), ServiceID: first(value['Service'], 'ID') };
    return server.write('PUT /v1/catalog/register', { ...value, Check }, way);
  };
  return {
    ...{ record: 'registration in the catalog', title, fields, write },
    samples: services.map((service) => ({
      ...{ Node: 'far', Address: '10.0.0.9', Check: { CheckID: 'far', Name: 'far' } },
      Service: { ID: 'far', ...service },
    })),
    async change(server, value, way) {
      for (const status of ['passing', 'critical']) {
        await server.beat();
        await write(server, value, way, status);
      }
    },
    names: (value) => ({
      '{node}': first(value, 'Node'),
      '{datacenter}': 'dc1',
      other: first(value['Service'], 'Service'),
    }),
    removal: (value) => ['PUT /v1/catalog/deregister', { Node: value['Node'] }],
  };
}

/** A record that gets an ID when it is created. */
function created(
  record: string,
  [creation, removal]: readonly [string, string],
  ...samples: readonly SampleObject[]
): Subject {
  const idIn = (reply: string) => first(JSON.parse(reply), 'AccessorID', 'ID', 'Name');
  return {
    ...{ record, samples },
    write: (server, value, way) => server.write(creation, value, way),
    names: (value, reply) => ({
      '{name}': first(value, 'Name') ?? 'web',
      '{node}': 'base',
      other: idIn(reply),
    }),
    removal: (_, reply) => [`${removal}/${pathOf(idIn(reply))}`],
  };
}

const acl = (path: string) => [`PUT /v1/acl/${path}`, `DELETE /v1/acl/${path}`] as const;

/** A record that exists once, and that the next write replaces. */
function replaced(record: string, line: string, sample: SampleObject): Subject {
  return {
    ...{
      record,
      samples: [sample],
      names: () => ({ other: 'base' }),
      removal: () => [line, jsonOf(sample)],
    },
    write: (server, value, way) => server.write(line, value, way),
  };
}

const IDENTITIES: SampleObject = {
  Policies: () => ({ Name: 'base' }),
  ServiceIdentities: (at) => ({ ServiceName: `s${at}` }),
  NodeIdentities: (at) => ({ NodeName: `n${at}`, Datacenter: 'dc1' }),
  TemplatedPolicies: (at) => ({
    TemplateName: 'builtin/service',
    TemplateVariables: { Name: `t${at}` },
  }),
};
const METHOD = { Type: 'jwt', Config: { JWTValidationPubKeys: () => KEYS.publicPem } };
const PERMISSIONS: SampleObject = {
  Permissions: (at) => ({
    Action: 'allow',
    HTTP: { Header: (place) => ({ Name: `h${at}-${place}`, Exact: 'a' }), Methods: () => 'GET' },
  }),
};
const INTENTION = { SourceName: 'caller', DestinationName: 'other' };
const exactly = (value: Json): string =>
  `/v1/connect/intentions/exact?source=${pathOf(first(value, 'SourceName'))}&destination=${pathOf(first(value, 'DestinationName'))}`;

function bearerToken(): string {
  const part = (json: object) => Buffer.from(JSON.stringify(json)).toString('base64url');
  const signed = `${part({ alg: 'ES256' })}.${part({ nbf: 1, exp: 2 ** 32 })}`;
  const key = { key: KEYS.privatePem, dsaEncoding: 'ieee-p1363' } as const;
  return `${signed}.${createSign('sha256').update(signed).sign(key, 'base64url')}`;
}

/** What the samples refer to, and what merges them into its answers. */
export const SCENE: readonly (readonly [line: string, body: SampleObject])[] = [
  [
    'PUT /v1/catalog/register',
    { Node: 'base', Address: '10.0.0.8', Check: { Name: 'up', Status: 'passing' } },
  ],
  ['PUT /v1/agent/service/register', { Name: 'web', Port: 80, Connect: { SidecarService: {} } }],
  ...['web', 'other'].map(
    (Name) => ['PUT /v1/config', { Kind: 'service-defaults', Name, Protocol: 'http' }] as const,
  ),
  [
    'PUT /v1/config',
    { Kind: 'jwt-provider', Name: 'base', JSONWebKeySet: { Local: { Filename: '/k' } } },
  ],
  ['PUT /v1/acl/policy', { Name: 'base' }],
  ['PUT /v1/acl/role', { Name: 'base' }],
  ['PUT /v1/acl/auth-method', { Name: 'base', ...METHOD }],
  ['PUT /v1/acl/binding-rule', { AuthMethod: 'base', BindType: 'service', BindName: 'web' }],
];

export const SUBJECTS: readonly Subject[] = [
  serviceOfAgent,
  checkOfAgent,
  inCatalog('registration in the catalog', /^(?!Check\.ServiceID)/, [
    { Service: 'web', Port: 80, ...TAGGED },
    { Service: 'web', ...PORTS },
    { Service: 'web-proxy', Kind: 'connect-proxy', Port: 81, Proxy: PROXY },
  ]),
  // The status and the federation state read much more of a gateway than of another service.
  inCatalog('mesh gateway', /^(Node|Address|Service\.(?!Proxy\.(?!Config))|Check\.(Name|Output))/, [
    { Service: 'gateway', Kind: 'mesh-gateway', Port: 8443, ...TAGGED },
  ]),
  {
    record: 'node in a transaction',
    samples: [{ Node: 'far', Address: '10.0.0.9' }],
    write: (server, Node, way) =>
      server.write('PUT /v1/txn', [{ Node: { Verb: 'set', Node } }], way),
    names: (value) => ({ other: first(value, 'Node') }),
    removal: ({ Node }) => ['PUT /v1/txn', [{ Node: { Verb: 'delete', Node: { Node } } }]],
  },
  replaced('coordinate', 'PUT /v1/coordinate/update', {
    Node: 'base',
    Coord: { Vec: Array(8).fill(0) },
  }),
  {
    record: 'key',
    samples: [{ Key: 'web' }],
    write: (server, KV, way) => server.write('PUT /v1/txn', [{ KV: { Verb: 'set', ...KV } }], way),
    names: (value) => ({ '{key}': first(value, 'Key'), other: 'web' }),
    removal: (value) => [`DELETE /v1/kv/${pathOf(first(value, 'Key'))}`],
  },
  {
    // The servers choose the ID.
    fields: /^(?!ID)/,
    ...created('session', ['PUT /v1/session/create', 'PUT /v1/session/destroy'], {
      ...{ Node: 'base', NodeChecks: () => 'up', Checks: () => 'up' },
      ServiceChecks: () => ({ ID: 'up' }),
    }),
  },
  created(
    'prepared query',
    ['POST /v1/query', 'DELETE /v1/query'],
    { Name: 'web', Service: { Service: 'web' } },
    { Name: 'web', Service: { Service: 'web' }, Template: { Type: 'name_prefix_match' } },
    {
      Name: 'web',
      Service: { Service: 'web', Failover: { Targets: (at) => ({ Datacenter: `dc-${at}` }) } },
    },
  ),
  {
    record: 'intention',
    // The agent replaces what a caller sends in these.
    fields: /^(?!ID|SourceNS|DestinationNS|SourcePeer|Hash)/,
    samples: [
      { ...INTENTION, Action: 'allow' },
      { ...INTENTION, ...PERMISSIONS },
    ],
    write: (server, value, way) => server.write(`PUT ${exactly(value)}`, value, way),
    names: (value) => entryNames('service-intentions', first(value, 'DestinationName')),
    removal: (value) => [`DELETE ${exactly(value)}`],
  },
  created('token', acl('token'), { ...IDENTITIES, Roles: () => ({ Name: 'base' }) }),
  created('policy', acl('policy'), { Name: 'web' }),
  created('role', acl('role'), { Name: 'web', ...IDENTITIES }),
  created('auth method', acl('auth-method'), { Name: 'web', ...METHOD }),
  created('binding rule', acl('binding-rule'), {
    ...{ AuthMethod: 'base', BindType: 'service', BindName: 'web' },
  }),
  created('login', ['POST /v1/acl/login', 'DELETE /v1/acl/token'], {
    ...{ AuthMethod: 'base', BearerToken: bearerToken() },
  }),
  {
    record: 'peering',
    samples: [{ PeerName: 'web', ServerExternalAddresses: () => '10.0.0.1:8503' }],
    write: (server, value, way) => server.write('POST /v1/peering/token', value, way),
    names: (value) => ({ other: first(value, 'PeerName') }),
    removal: (value) => [`DELETE /v1/peering/${pathOf(first(value, 'PeerName'))}`],
  },
  replaced('configuration of the CA', 'PUT /v1/connect/ca/configuration', {
    Provider: 'consul',
    Config: { LeafCertTTL: '72h' },
  }),
  replaced('configuration of autopilot', 'PUT /v1/operator/autopilot/configuration', {
    MaxTrailingLogs: 250,
  }),
  ...ENTRY_SUBJECTS,
];
