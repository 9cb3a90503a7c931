/** Random episodes: short rows of writes over a few names, so that they often meet each other. */

import { createSeededRandom } from '../../../../src/world/simulated/random.ts';
import { sessionId } from '../../../support/store/store-harness.ts';
import type { Entry, Json } from '../../entries/servers.ts';

export interface Operation {
  readonly method: 'PUT' | 'POST' | 'DELETE';
  /** After `/v1/`. `SESSION` stands for the session that was created last. */
  readonly path: string;
  readonly body?: Json;
}

type Pick = <T>(...items: readonly T[]) => T;
type Draw = (pick: Pick) => Operation;

const OPERATIONS_OF_AN_EPISODE = 24;
const NODES = ['n1', 'n2', 'n3'];
const SERVICES = ['web', 'api', 'db'];
const KEYS = ['a', 'a/b', 'c'];
const OLD_KINDS = ['service-defaults', 'service-router', 'service-resolver', 'service-splitter'];

const put = (path: string, body: Json): Operation => ({ method: 'PUT', path, body });
const remove = (path: string): Operation => ({ method: 'DELETE', path });
const entry = (Kind: string, Name: string, more: Entry) => put('config', { Kind, Name, ...more });

function register(pick: Pick, more: Entry, Node = pick(...NODES)): Operation {
  const ID = sessionId(NODES.indexOf(Node.toLowerCase()) + 1);
  return put('catalog/register', { Node, ID, Address: '127.0.0.9', ...more });
}

const SINCE_1_8: readonly Draw[] = [
  (pick) => put(`kv/${pick(...KEYS)}${pick('', '?cas=0', '?flags=3')}`, pick('x', 'y')),
  (pick) => put(`kv/${pick(...KEYS)}?${pick('acquire', 'release')}=SESSION`, 'held'),
  (pick) => remove(`kv/${pick(...KEYS)}${pick('', '?recurse')}`),
  (pick) =>
    put('session/create', {
      Node: pick(...NODES),
      NodeChecks: pick([], ['c']),
      LockDelay: '0s',
      Behavior: pick('release', 'delete'),
    }),
  () => put('session/destroy/SESSION', {}),
  (pick) =>
    put('txn', [
      { KV: { Verb: pick('set', 'delete-tree'), Key: pick(...KEYS) } },
      { KV: { Verb: pick('get', 'check-not-exists'), Key: pick(...KEYS) } },
    ]),
  (pick) =>
    register(pick, {
      Service: { Service: pick(...SERVICES), Port: pick(80, 81), Tags: pick([], ['a']) },
    }),
  (pick) => {
    const name = pick(...SERVICES);
    return register(pick, {
      Service: {
        Kind: 'connect-proxy',
        Service: `${name}-proxy`,
        Port: 1,
        Proxy: { DestinationServiceName: name },
      },
    });
  },
  (pick) => register(pick, { Service: { Kind: 'terminating-gateway', Service: 'out', Port: 1 } }),
  (pick) => register(pick, { Check: { Name: 'c', Status: pick('passing', 'critical') } }),
  (pick) =>
    put('catalog/deregister', {
      Node: pick(...NODES),
      ServiceID: pick('', 'web-proxy', ...SERVICES),
    }),
  (pick) => entry('service-defaults', pick(...SERVICES), { Protocol: pick('http', 'tcp') }),
  (pick) =>
    entry('service-router', pick(...SERVICES), {
      Routes: [{ Destination: { Service: pick(...SERVICES) } }],
    }),
  (pick) =>
    entry('service-splitter', pick(...SERVICES), {
      Splits: [{ Weight: 100, Service: pick(...SERVICES) }],
    }),
  (pick) =>
    entry('service-resolver', pick(...SERVICES), { Redirect: { Service: pick(...SERVICES) } }),
  (pick) =>
    entry('terminating-gateway', 'out', { Services: [{ Name: pick('mail', ...SERVICES) }] }),
  (pick) => remove(`config/${pick(...OLD_KINDS)}/${pick(...SERVICES)}`),
];

const exact = (pick: Pick) =>
  `connect/intentions/exact?source=${pick(...SERVICES)}&destination=${pick(...SERVICES)}`;
const KEY_SET = Buffer.from(
  '{"keys":[{"kty":"OKP","crv":"Ed25519","x":"11qYAYKxCrfVS_7TyWQHOg7hcvPapiMlrwIaaPcHURo"}]}',
).toString('base64');

const SINCE_1_16: readonly Draw[] = [
  (pick) => put(exact(pick), { Action: pick('allow', 'deny') }),
  (pick) =>
    entry('service-intentions', pick(...SERVICES), {
      Sources: [
        {
          Name: pick(...SERVICES),
          ...pick<Entry>(
            { Action: 'deny' },
            {
              Permissions: [
                {
                  Action: 'allow',
                  HTTP: { PathPrefix: '/' },
                  JWT: { Providers: [{ Name: 'idp' }] },
                },
              ],
            },
          ),
        },
      ],
    }),
  () => entry('jwt-provider', 'idp', { JSONWebKeySet: { Local: { JWKS: KEY_SET } } }),
  () => remove('config/jwt-provider/idp'),
];

/** Lone servers answer these differently on purpose, but a group must agree on them. */
const DISPUTED_SINCE_1_8: readonly Draw[] = [
  (pick) =>
    entry('proxy-defaults', 'global', { Config: { protocol: pick('http', 'http', 'tcp') } }),
  (pick) => register(pick, { Check: { Name: 'c', Status: 'passing', Type: pick('tcp', 'http') } }),
];
const DISPUTED_SINCE_1_16: readonly Draw[] = [
  (pick) =>
    entry('service-intentions', pick(...SERVICES), {
      Sources: [{ Name: pick(...SERVICES), Peer: 'shop', Action: 'allow' }],
    }),
  (pick) =>
    entry('service-resolver', pick(...SERVICES), {
      Redirect: { Service: pick(...SERVICES), Peer: 'shop' },
    }),
  (pick) =>
    entry('service-resolver', pick(...SERVICES), {
      DefaultSubset: 'v1',
      Subsets: { v1: { OnlyPassing: true } },
    }),
  (pick) =>
    entry('exported-services', 'default', {
      Services: [{ Name: pick('*', 'web', 'DB'), Consumers: [{ Peer: 'shop' }] }],
    }),
  (pick) =>
    entry('service-defaults', pick(...SERVICES), {
      Protocol: 'http',
      MutualTLSMode: pick('strict', 'permissive'),
      CreateIndex: pick(0, 5),
    }),
  (pick) => remove(exact(pick)),
  (pick) => register(pick, {}, pick(...NODES).toUpperCase()),
  (pick) =>
    entry('http-route', 'r', {
      Parents: [{ Name: 'edge' }],
      Rules: [{ Services: [{ Name: pick(...SERVICES) }] }],
    }),
];

const POLICIES = ['p', 'q'];

/** These make random IDs, keys or times, so only the servers' comparison judges them. */
const UNREAD: readonly Draw[] = [
  (pick) => put('acl/policy', { Name: pick(...POLICIES), Rules: 'operator = "read"' }),
  (pick) => put('acl/role', { Name: 'r', Policies: pick([], [{ Name: pick(...POLICIES) }]) }),
  (pick) =>
    put('acl/token', {
      AccessorID: sessionId(pick(7, 8)),
      ...pick<Entry>(
        { Roles: [{ Name: 'r' }] },
        { Policies: [{ Name: 'p' }] },
        { ExpirationTTL: '1h', ServiceIdentities: [{ ServiceName: 'web' }] },
      ),
    }),
  (pick) => remove(`acl/token/${sessionId(pick(7, 8))}`),
  (pick) => ({
    method: 'POST',
    path: 'query',
    body: { Name: pick('', 'q'), Service: { Service: 'web' } },
  }),
  (pick) => ({
    method: 'POST',
    path: 'connect/intentions',
    body: {
      SourceName: pick(...SERVICES),
      DestinationName: 'old',
      SourceType: 'consul',
      Action: 'deny',
    },
  }),
  (pick) =>
    put('agent/service/register', {
      Name: 'own',
      Port: pick(1, 2),
      Check: { TTL: '1h' },
      Connect: { SidecarService: {} },
    }),
  (pick) =>
    entry('ingress-gateway', 'in', {
      Listeners: [
        { Port: 80, Protocol: pick('tcp', 'http'), Services: [{ Name: pick(...SERVICES) }] },
      ],
    }),
  (pick) =>
    put('connect/ca/configuration', {
      Provider: 'consul',
      Config: {
        PrivateKeyType: 'ec',
        PrivateKeyBits: pick(256, 384),
        IntermediateCertTTL: '8760h',
      },
    }),
];

const DRAWS = {
  'of 1.8': [...UNREAD, ...SINCE_1_8, ...DISPUTED_SINCE_1_8],
  'of twins': [...SINCE_1_8, ...SINCE_1_16],
  all: [...UNREAD, ...SINCE_1_8, ...SINCE_1_16, ...DISPUTED_SINCE_1_8, ...DISPUTED_SINCE_1_16],
};

export type Repertoire = keyof typeof DRAWS;

export function drawEpisode(seed: number, repertoire: Repertoire): readonly Operation[] {
  const random = createSeededRandom(`episode ${seed}`);
  const pick: Pick = <T>(...items: readonly T[]) =>
    items[Math.floor(random.float() * items.length)] as T;
  return Array.from({ length: OPERATIONS_OF_AN_EPISODE }, () => pick(...DRAWS[repertoire])(pick));
}

/** The reads that show what the episodes have written. */
export function listReads(repertoire: Repertoire): readonly string[] {
  const later =
    repertoire === 'of 1.8' ? [] : ['service-intentions', 'jwt-provider', 'exported-services'];
  const kinds = [...OLD_KINDS, 'proxy-defaults', 'terminating-gateway', ...later];
  return [
    ...KEYS.map((key) => `kv/${key}`),
    ...NODES.flatMap((node) => [`catalog/node/${node}`, `health/node/${node}`]),
    ...kinds.map((kind) => `config/${kind}`),
  ];
}
