/** Objects with what Consul has added since 1.9, and the reads that show them. */

const NODE = { Node: 'external', Address: '10.0.0.1' };
const TOKEN = '00000000-0000-4000-8000-00000000000a';
const TemplatedPolicies = [
  { TemplateName: 'builtin/dns' },
  { TemplateName: 'builtin/service', TemplateVariables: { Name: 'web' }, Datacenters: ['dc1'] },
];

const SERVICES = [
  {
    Service: 'web',
    Locality: { Region: 'north', Zone: 'a' },
    Ports: [{ Name: 'http', Port: 80, Default: true }],
  },
  { Service: 'out', Kind: 'terminating-gateway', Port: 1 },
  {
    Service: 'proxy',
    Kind: 'connect-proxy',
    Port: 2,
    Proxy: {
      DestinationServiceName: 'web',
      Mode: 'transparent',
      TransparentProxy: { DialedDirectly: true },
      Upstreams: [{ DestinationName: 'db', DestinationPeer: 'other', LocalBindPort: 3 }],
    },
  },
];

const CHECKS = [
  { Name: 'held', Type: 'session', Definition: { SessionName: 'job' } },
  { Name: 'tls', Interval: '1s', Definition: { TCP: 'a:1', TCPUseTLS: true, Interval: '1s' } },
];

const HEADER = { Name: 'role', Contains: 'admin', IgnoreCase: true };
const ENTRIES = [
  {
    Kind: 'proxy-defaults',
    Name: 'global',
    Config: { protocol: 'http' },
    Mode: 'direct',
    AccessLogs: { Enabled: true },
  },
  {
    Kind: 'mesh',
    TLS: { Incoming: { TLSMinVersion: 'TLSv1_3' } },
    HTTP: { Incoming: { RequestNormalization: { MergeSlashes: true } } },
  },
  {
    Kind: 'service-defaults',
    Name: 'web',
    Protocol: 'http',
    MutualTLSMode: 'strict',
    MaxInboundConnections: 5,
    LocalRequestTimeoutMs: 9,
  },
  {
    Kind: 'service-resolver',
    Name: 'web',
    RequestTimeout: '3s',
    Failover: { '*': { Targets: [{ Datacenter: 'dc2' }] } },
  },
  {
    Kind: 'service-router',
    Name: 'web',
    Routes: [
      {
        Match: { HTTP: { PathPrefix: '/a', CaseInsensitive: true } },
        Destination: { IdleTimeout: '2s', RetryOn: ['reset'], RequestHeaders: { Set: { a: 'b' } } },
      },
    ],
  },
  {
    Kind: 'service-intentions',
    Name: 'web',
    Sources: [{ Name: 'api', Permissions: [{ Action: 'allow', HTTP: { Header: [HEADER] } }] }],
  },
  {
    Kind: 'terminating-gateway',
    Name: 'out',
    Services: [{ Name: 'legacy', DisableAutoHostRewrite: true }],
  },
];

/** These are written through Consul. */
export const ENTRIES_OF_CONSUL = [
  {
    Kind: 'exported-services',
    Name: 'default',
    Services: [{ Name: 'db', Consumers: [{ Peer: 'other' }] }],
  },
  {
    Kind: 'jwt-provider',
    Name: 'idp',
    Issuer: 'a',
    JSONWebKeySet: { Local: { Filename: '/keys' } },
  },
];

export const WRITES: readonly (readonly [line: string, body: object])[] = [
  ...SERVICES.map((Service) => ['PUT catalog/register', { ...NODE, Service }] as const),
  ['PUT catalog/register', { ...NODE, Checks: CHECKS }],
  ['PUT internal/service-virtual-ip', { Service: 'web', ManualVIPs: ['10.99.0.1'] }],
  ['PUT session/create', { Node: NODE.Node, Name: 'job', NodeChecks: ['held'] }],
  [
    'POST query',
    { Name: 'q', Service: { Service: 'web', Failover: { Targets: [{ Datacenter: 'dc2' }] } } },
  ],
  ...ENTRIES.map((entry) => ['PUT config', entry] as const),
  ['PUT acl/token', { AccessorID: TOKEN, TemplatedPolicies }],
  ['PUT acl/role', { Name: 'templated', TemplatedPolicies }],
];

export const READS: readonly string[] = [
  ...SERVICES.map(({ Service }) => `health/service/${Service}`),
  'session/list',
  'query',
  ...ENTRIES.map(({ Kind }) => `config/${Kind}`),
  'discovery-chain/web',
  `acl/token/${TOKEN}`,
  'acl/role/name/templated',
];
