import { describe, expect, it } from 'vitest';
import { identityProblem } from '../../../src/mesh/proxy/dialer.ts';
import { proxyRegistration } from '../../../src/mesh/proxy/registration.ts';
import { parseProxySettings } from '../../../src/mesh/proxy/settings.ts';
import { parseUpstreamFlag } from '../../../src/mesh/proxy/upstream-flag.ts';

const registered = {
  Kind: 'connect-proxy',
  Service: 'web-proxy',
  Address: '',
  Port: 21_000,
  Proxy: {
    DestinationServiceName: 'web',
    LocalServiceAddress: '127.0.0.1',
    LocalServicePort: 8_080,
    Config: { handshake_timeout_ms: 500 },
    Upstreams: [
      { DestinationName: 'api', LocalBindPort: 9_191, Config: { connect_timeout_ms: 700 } },
      {
        DestinationName: 'near',
        DestinationType: 'prepared_query',
        Datacenter: 'dc2',
        LocalBindAddress: '127.0.0.2',
        LocalBindPort: 9_292,
      },
      { DestinationName: 'api', DestinationPartition: 'team', LocalBindPort: 9_494 },
      { DestinationName: 'socket' },
    ],
  },
};

describe('the settings of a proxy', () => {
  it('are read from its registration, with Consul’s defaults', () => {
    const { service, listeners, omitted } = parseProxySettings(registered);
    expect(service).toBe('web');
    expect(listeners).toEqual([
      {
        kind: 'inbound',
        at: { host: '0.0.0.0', port: 21_000 },
        service: { host: '127.0.0.1', port: 8_080 },
        connectTimeoutMs: 1_000,
        handshakeTimeoutMs: 500,
      },
      { ...parseUpstreamFlag('api:9191', ''), connectTimeoutMs: 700 },
      parseUpstreamFlag('near.query:127.0.0.2:9292', 'dc2'),
    ]);
    expect(omitted).toEqual([
      'upstream api is in the partition team, which needs an Envoy',
      'upstream socket has no local_bind_port',
    ]);
  });

  it('are refused if the service is not a proxy', () => {
    const service = { Kind: '', Service: 'web', Address: '', Port: 80 };
    expect(() => parseProxySettings(service)).toThrow('web is not a connect proxy');
  });

  it.each([
    ['db', 'Upstream value should be name:addr in "db"'],
    ['db:x', 'invalid port "x"'],
    ['db:70000', 'invalid port "70000"'],
    ['db.peer:81', `Upstream type must be blank, 'service', or 'query'. Got: "peer"`],
  ])('refuse the upstream %s', (text, problem) => {
    expect(() => parseUpstreamFlag(text, '')).toThrow(problem);
  });
});

it.each([
  ['10.0.0.1', '10.0.0.1'],
  ['0.0.0.0', ''],
  ['::', ''],
])('a proxy that listens on %s is registered with the address "%s"', (host, Address) => {
  expect(proxyRegistration('db', '', { host, port: 8_443 })).toMatchObject({ Address });
});

describe('instances of an upstream', () => {
  it.each([
    [['spiffe://a.consul/ns/default/dc/dc1/svc/api'], undefined],
    [['spiffe://b.consul/ns/default/dc/DC1/svc/API'], undefined],
    [['spiffe://a.consul/ns/default/dc/dc2/svc/api'], 'mismatch got'],
    [['spiffe://a.consul/ns/default/dc/dc1/svc/web'], 'mismatch got'],
    [['spiffe://a.consul/ns/other/dc/dc1/svc/api'], 'mismatch got'],
    [['https://a.consul', 'spiffe://a.consul/ns/default/dc/dc1/svc/api'], 'mismatch got https'],
    [[], 'mismatch got no URI'],
  ])('have the identity in their certificate: %j gives %s', (uris, problem) => {
    const instance = { address: { host: '', port: 1 }, datacenter: 'dc1', service: 'api' };
    const found = identityProblem(uris, instance);
    if (problem === undefined) expect(found).toBeUndefined();
    else expect(found).toContain(problem);
  });
});
