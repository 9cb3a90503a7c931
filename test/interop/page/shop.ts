// The services and nodes that the tests of the catalog's views look at.

import { MARKUP, type PageLab, type User } from './lab.ts';

interface Instance {
  readonly dc: string;
  readonly node: string;
  readonly name: string;
  readonly status?: string;
  readonly output?: string;
  readonly tags?: readonly string[];
  /** With a sidecar that has these upstreams, as `name` or `name@dc`. */
  readonly calls?: readonly string[];
}

const ADDRESSES: Readonly<Record<string, string>> = { alder: '127.1.0.11', birch: '127.1.0.12' };

const SHOP: readonly Instance[] = [
  { dc: 'dc1', node: 'alder', name: 'web', tags: ['public', 'v2'] },
  { dc: 'dc2', node: 'cedar', name: 'web', tags: ['public', 'v1'] },
  { dc: 'dc1', node: 'alder', name: 'storefront', calls: ['checkout'] },
  { dc: 'dc2', node: 'cedar', name: 'kiosk', calls: ['checkout@dc1'] },
  { dc: 'dc1', node: 'alder', name: 'checkout', tags: ['v1'], calls: ['stock', 'payments@dc2'] },
  { dc: 'dc1', node: 'birch', name: 'checkout', tags: ['v2'], calls: ['stock', 'payments@dc2'] },
  {
    dc: 'dc1',
    node: 'birch',
    name: 'stock',
    status: 'warning',
    output: 'disk 91% full',
    calls: [],
  },
  {
    dc: 'dc2',
    node: 'cedar',
    name: 'payments',
    status: 'critical',
    output: 'connection refused',
    calls: [],
  },
  { dc: 'dc1', node: MARKUP, name: MARKUP, status: 'warning', output: MARKUP, tags: [MARKUP] },
];

const ENTRIES = [
  { Kind: 'service-defaults', Name: 'checkout', Protocol: 'http' },
  {
    Kind: 'service-resolver',
    Name: 'checkout',
    Subsets: { v1: { Filter: 'v1 in Service.Tags' }, v2: { Filter: 'v2 in Service.Tags' } },
    Failover: { v1: { Datacenters: ['dc2'] } },
  },
  {
    Kind: 'service-splitter',
    Name: 'checkout',
    Splits: [
      { Weight: 90, ServiceSubset: 'v1' },
      { Weight: 10, ServiceSubset: 'v2' },
    ],
  },
  {
    Kind: 'service-router',
    Name: 'checkout',
    Routes: [{ Match: { HTTP: { PathPrefix: '/beta' } }, Destination: { ServiceSubset: 'v2' } }],
  },
  {
    Kind: 'service-intentions',
    Name: 'checkout',
    Sources: [{ Name: 'storefront', Action: 'allow' }],
  },
  {
    Kind: 'service-intentions',
    Name: 'payments',
    Sources: [{ Name: 'checkout', Action: 'allow' }],
  },
  { Kind: 'service-intentions', Name: 'stock', Sources: [{ Name: '*', Action: 'allow' }] },
];

export async function register(
  lab: PageLab,
  instance: Instance,
  user: User = 'management',
): Promise<void> {
  const {
    dc,
    node,
    name,
    status = 'passing',
    output = 'HTTP GET /health: 200 OK',
    tags,
    calls,
  } = instance;
  const at = { Datacenter: dc, Node: node, Address: ADDRESSES[node] ?? '127.2.0.11' };
  const Check = {
    CheckID: name,
    Name: 'HTTP check',
    ServiceID: name,
    Status: status,
    Output: output,
  };
  const Service = { Service: name, Port: 8080, Tags: tags, Meta: { owner: tags?.[0] ?? 'shop' } };
  await lab.api('PUT', '/v1/catalog/register', { ...at, Service, Check }, user);
  if (calls === undefined) return;
  const Upstreams = calls.map((call, number) => {
    const [DestinationName, Datacenter] = call.split('@');
    return { DestinationName, Datacenter, LocalBindPort: 9000 + number };
  });
  const proxy = { DestinationServiceName: name, DestinationServiceID: name, Upstreams };
  const sidecar = {
    Kind: 'connect-proxy',
    Service: `${name}-sidecar-proxy`,
    Port: 21_000,
    Proxy: proxy,
  };
  await lab.api('PUT', '/v1/catalog/register', { ...at, Service: sidecar }, user);
}

export async function openShop(lab: PageLab): Promise<void> {
  for (const instance of SHOP) await register(lab, instance);
  for (const entry of ENTRIES) await lab.api('PUT', '/v1/config', entry);
}
