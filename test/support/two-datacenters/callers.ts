/** Callers of all that agents share or cache, in families whose members differ in one thing. */

import { ROOT } from '../acl/acl-agent.ts';
import type { Asking } from '../protocols/dns-messages.ts';
import type { TwoDatacenters } from './datacenters.ts';
import { Envoy, type Follower, Reader, type Subject, Subscriber } from './followers.ts';
import type { Place } from './user.ts';

export const READS_ALL = `
  service_prefix "" { policy = "write", intentions = "read" }
  node_prefix "" { policy = "read" }
  node_prefix "client" { policy = "write" }
  key_prefix "" { policy = "read" }
  query_prefix "" { policy = "read" }`;

export interface Tokens {
  readonly all: string;
  /** Begins with the rights of `all`, and loses some. */
  readonly changing: string;
  readonly oneNode: string;
  readonly oneService: string;
}

export interface Caller {
  readonly name: string;
  /** The caller that it differs from in one thing. Their views must differ. */
  readonly base?: string | undefined;
  /** Asks, or begins to follow. Returns a function for its current view. */
  begin(): () => Promise<string> | string;
}

const NODES = [1, 2, 3] as const;
const DATACENTERS = ['dc1', 'dc2'] as const;
const SERVICES = ['web', 'api'] as const;

/** Registers everything; each `version` changes all of it. `n1` and `n2` have the users' addresses. */
export async function fill(sites: TwoDatacenters, version: number): Promise<void> {
  for (const dc of DATACENTERS) {
    const server = sites.agent(dc === 'dc1' ? 'server1' : 'server9');
    const put = (path: string, body: unknown) => sites.root(server, `PUT /v1/${path}`, body);
    const ops = NODES.flatMap((n) => operations(dc, n, version));
    await put('txn', [
      ...ops,
      ...['a/1', 'a/2/x', 'b/1'].map((Key) => ({
        KV: { Verb: 'set', Key, Value: btoa(`${dc} ${Key} ${version}`) },
      })),
    ]);
    if (version > 1) continue;
    for (const n of NODES) {
      const Coord = { Vec: [n / 100, 0, 0, 0, 0, 0, 0, 0], Error: 0.1, Height: 1e-5 };
      await put('coordinate/update', { Node: `n${n}`, Coord });
    }
    for (const Service of SERVICES)
      await sites.root(server, 'POST /v1/query', {
        Name: `near-${Service}`,
        // Another datacenter cannot sort by distance, and shuffles: there it selects one instance.
        Service: { Service, Near: '_ip', Tags: dc === 'dc1' ? [] : ['t1'] },
      });
  }
  if (version > 1) return;
  const inOrder = { Name: 'in-order', Service: { Service: 'web', Near: 'n1' } };
  await sites.root(sites.agent('server1'), 'POST /v1/query', inOrder);
  const entries = [
    ...SERVICES.map((Name, at) => ({
      Kind: 'service-intentions',
      Name,
      Sources: [{ Name: SERVICES[1 - at], Action: 'allow' }],
    })),
    {
      Kind: 'service-resolver',
      Name: 'healthy',
      Redirect: { Service: 'web', ServiceSubset: 'strict' },
    },
    { Kind: 'service-resolver', Name: 'web', Subsets: { strict: { OnlyPassing: true } } },
  ];
  for (const entry of entries.reverse())
    await sites.root(sites.agent('server1'), 'PUT /v1/config', entry);
  // Coordinates are written in batches.
  await sites.simulation.run(6_000);
}

function operations(dc: string, n: number, version: number): readonly object[] {
  const Node = `n${n}`;
  const Address = `10.${dc === 'dc1' ? 9 : 8}.0.${n}`;
  const Meta = { rack: `r${n}`, version: `${version}` };
  const services = SERVICES.flatMap((name, at) => {
    const Port = 1_000 * version + 100 * at + (dc === 'dc1' ? 10 : 20) + n;
    const Tags = [`t${n}`, n === 3 ? 'rare' : 'usual', `v${version}`];
    const proxy = {
      Kind: 'connect-proxy',
      Proxy: { DestinationServiceName: name },
      Port: Port + 10_000,
    };
    return [
      { ID: name, Service: name, Port, Tags },
      { ID: `${name}-proxy`, Service: `${name}-proxy`, Tags, ...proxy },
    ];
  });
  const Status = ['passing', 'warning', 'critical'][n - 1];
  return [
    { Node: { Verb: 'set', Node: { Node, Address, Meta } } },
    ...services.flatMap((Service) => [
      { Service: { Verb: 'set', Node, Service } },
      {
        Check: {
          Verb: 'set',
          Check: { Node, CheckID: Service.ID, Name: `v${version}`, ServiceID: Service.ID, Status },
        },
      },
    ]),
  ];
}

const filter = (text: string): string => `filter=${encodeURIComponent(text)}`;
const LIST = ['dc=dc2', 'node-meta=rack:r1', 'node-meta=rack:r2'];
const INSTANCES = [...LIST, 'tag=usual', 'tag=rare', 'tag=usual&tag=t2', 'near=n2', 'near=n3'];

interface Family {
  readonly path: string;
  /** Each is the query of one caller; one that begins with `/` is another path. */
  readonly others: readonly string[];
  /** The tokens that see less of it. */
  readonly tokens: readonly (keyof Tokens)[];
  readonly modes: readonly ('blocking' | 'cached, blocking' | 'cached' | 'plain')[];
}

const BY_NODE = ['changing', 'oneNode', 'oneService'] as const;
const FOLLOWED = ['blocking', 'cached, blocking', 'plain'] as const;

const FAMILIES: readonly Family[] = [
  {
    path: '/health/service/web',
    others: [
      ...INSTANCES,
      'passing',
      filter('Node.Node == n1'),
      filter('Node.Node == n2'),
      '/health/service/api',
      '/health/connect/web',
      '/health/ingress/web',
      '/health/checks/web',
    ],
    tokens: BY_NODE,
    modes: FOLLOWED,
  },
  {
    path: '/catalog/service/web',
    others: [...INSTANCES, filter('Node == n1'), '/catalog/service/api', '/catalog/connect/web'],
    tokens: BY_NODE,
    modes: FOLLOWED,
  },
  { path: '/catalog/services', others: LIST.slice(1), tokens: ['oneService'], modes: FOLLOWED },
  {
    path: `/catalog/nodes?${filter('rack in Meta')}`,
    others: [...LIST, 'near=n3'],
    tokens: ['changing', 'oneNode'],
    modes: ['blocking', 'plain'],
  },
  {
    path: '/catalog/node/n2',
    others: ['dc=dc2', '/catalog/node/n1'],
    tokens: ['oneNode', 'oneService'],
    modes: ['blocking'],
  },
  {
    path: '/kv/a/1',
    others: ['dc=dc2', 'raw', 'keys', '/kv/b/1', '/kv/a/?recurse', '/kv/a/?keys&separator=/'],
    tokens: [],
    modes: ['blocking', 'plain'],
  },
  {
    path: '/discovery-chain/web',
    others: ['compile-dc=dc2', '/discovery-chain/api'],
    tokens: ['oneService'],
    modes: ['cached'],
  },
  {
    path: '/connect/intentions/match?by=source&name=web',
    others: [
      '/connect/intentions/match?by=destination&name=web',
      '/connect/intentions/match?by=source&name=api',
    ],
    tokens: ['oneService'],
    modes: ['cached'],
  },
  {
    path: '/query/near-web/execute',
    others: ['limit=1', 'near=n2', 'dc=dc2', 'connect=true', '/query/near-api/execute'],
    tokens: ['oneNode'],
    modes: ['cached'],
  },
  {
    path: '/agent/connect/ca/leaf/web',
    others: ['/agent/connect/ca/leaf/api'],
    tokens: ['oneService'],
    modes: ['plain'],
  },
];

function followed(make: () => Follower): Caller['begin'] {
  return () => {
    const follower = make();
    return () => follower.failure ?? follower.view;
  };
}

function asked(ask: () => Promise<string>): Caller['begin'] {
  return () => {
    void ask();
    return ask;
  };
}

/** The first of `members` is the base of the others. */
function family(
  prefix: string,
  members: readonly (readonly [string, Caller['begin']])[],
): readonly Caller[] {
  const base = `${prefix} ${members[0]?.[0]}`;
  return members.map(([name, begin], at) => ({
    name: `${prefix} ${name}`,
    base: at > 0 ? base : undefined,
    begin,
  }));
}

function httpCallers({ users }: TwoDatacenters, at: Place, tokens: Tokens): readonly Caller[] {
  const query = (path: string, more: string): string =>
    `${path}${path.includes('?') ? '&' : '?'}${more}`;
  return FAMILIES.flatMap(({ path, others, tokens: weaker, modes }) =>
    modes.flatMap((mode) => {
      const member = (of: string, who: keyof Tokens, from: 0 | 1 = 0) => {
        const target = query(`/v1${of}`, mode.startsWith('cached') ? 'cached' : '');
        const token = tokens[who];
        const ask = async (): Promise<string> => {
          const { status, text } = await users[from].http1(at, { line: `GET ${target}`, token });
          return `${status} ${text}`;
        };
        const begin = mode.endsWith('blocking')
          ? followed(() => new Reader(users[from], at, { target, token }))
          : asked(ask);
        return [`${of} by ${who} from user ${from}`, begin] as const;
      };
      return family(`${at.name}, ${mode}:`, [
        member(path, 'all'),
        ...others.map((other) => member(other.startsWith('/') ? other : query(path, other), 'all')),
        ...weaker.map((who) => member(path, who)),
        ...(path.startsWith('/query/') ? [member(path, 'all', 1)] : []),
      ]);
    }),
  );
}

function dnsCallers({ users }: TwoDatacenters, at: Place): readonly Caller[] {
  const member = (asking: Asking, from: 0 | 1 = 0) => {
    const ask = async (): Promise<string> => {
      const answers = (await users[from].dns(at, asking))?.answers ?? [];
      // Only the order of a query with `Near` is not random. The name is the caller's own.
      const ordered = asking.name.startsWith('near') ? answers : [...answers].sort();
      return ordered.map((line) => line.slice(line.indexOf(' '))).join();
    };
    return [`${JSON.stringify(asking)} from user ${from}`, asked(ask)] as const;
  };
  const srv = (name: string) => member({ name: `${name}.consul`, type: 'SRV' });
  const near = { name: 'near-web.query.consul', type: 'A', udpBytes: 1_400 } as const;
  const subnet = { family: 1, prefixLength: 32, address: Uint8Array.of(10, 9, 0, 2) };
  return [
    ...family(`${at.name}, DNS:`, [
      ...[
        'web.service',
        'api.service',
        't1.web.service',
        't2.web.service',
        'web.service.dc2',
        'web.connect',
      ].map(srv),
      member({ name: 'web.service.consul', type: 'A' }),
    ]),
    ...family(`${at.name}, DNS:`, [member(near), member(near, 1), member({ ...near, subnet })]),
  ];
}

function subscribers({ users }: TwoDatacenters, at: Place, tokens: Tokens): readonly Caller[] {
  const member = (name: string, differs: Partial<Subject>) => {
    const subject = { service: 'web', token: tokens.all, ...differs };
    return [name, followed(() => new Subscriber(users[0], at, subject))] as const;
  };
  return family(`${at.name}, subscription:`, [
    member('web', {}),
    member('api', { service: 'api' }),
    member('proxies', { connect: true }),
    member('dc2', { dc: 'dc2' }),
    ...BY_NODE.map((who) => member(who, { token: tokens[who] })),
  ]);
}

async function envoys(
  sites: TwoDatacenters,
  at: Place,
  tokens: Tokens,
): Promise<readonly Caller[]> {
  const upstream = { DestinationName: 'web', LocalBindPort: 9_000 };
  const to = (differs: object) => ({ Upstreams: [{ ...upstream, ...differs }] });
  const proxies: readonly (readonly [string, object, (keyof Tokens)?])[] = [
    ['base', {}],
    ['service', { DestinationServiceName: 'back' }],
    ['local-port', { LocalServicePort: 81 }],
    ['protocol', { Config: { protocol: 'http' } }],
    ['upstream', to({ DestinationName: 'api' })],
    ['subset', to({ DestinationName: 'healthy' })],
    ['datacenter', to({ Datacenter: 'dc2' })],
    ['bind-port', to({ LocalBindPort: 9_001 })],
    ['timeout', to({ Config: { connect_timeout_ms: 700 } })],
    ['upstream-protocol', to({ Config: { protocol: 'http2' } })],
    ['query', to({ DestinationType: 'prepared_query', DestinationName: 'in-order' })],
    ['one-node', {}, 'oneNode'],
    ['changing', {}, 'changing'],
  ];
  for (const [ID, differs, who = 'all'] of proxies) {
    const proxying = {
      DestinationServiceName: 'front',
      LocalServicePort: 80,
      ...to({}),
      ...differs,
    };
    const service = { ID, Name: 'proxy', Kind: 'connect-proxy', Port: 21_000, Proxy: proxying };
    const { status, text } = await sites.ask(
      at,
      'PUT /v1/agent/service/register',
      tokens[who],
      service,
    );
    sites.expectNone(status === 200 ? [] : [`${ID}: ${text}`]);
  }
  const begin = (proxy: string) =>
    followed(() => new Envoy(sites.users[0], at, { proxy, token: ROOT, form: 'changes' }));
  return family(
    `${at.name}, xDS:`,
    proxies.map(([id]) => [id, begin(id)]),
  );
}

export async function callersOf(sites: TwoDatacenters, tokens: Tokens): Promise<readonly Caller[]> {
  const [server, client] = [sites.agent('server1'), sites.agent('client1')];
  return [
    ...[server, client].flatMap((at) => [
      ...httpCallers(sites, at, tokens),
      ...dnsCallers(sites, at),
    ]),
    ...subscribers(sites, server, tokens),
    ...(await envoys(sites, client, tokens)),
  ];
}
