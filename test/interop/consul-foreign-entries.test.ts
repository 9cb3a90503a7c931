/**
 * Goal: a secondary datacenter of today's Consul uses parts that mobius lacks. It writes their
 * config entries through a primary of mobius, and another secondary of mobius copies them.
 */

import { afterAll, beforeAll, describe, expect, test, vi } from 'vitest';
import { ask, type Entry, READY_MS, Servers } from './entries/servers.ts';
import { pathOr, todaysConsulPeer } from './peers/find.ts';
import { NETWORK } from './program.ts';

const consul = pathOr("config entries of a secondary of today's Consul", todaysConsulPeer());
const [PRIMARY, THEIRS, OURS] = [`${NETWORK}.43.1`, `${NETWORK}.43.2`, `${NETWORK}.43.3`];

const Script = 'function envoy_on_request(handle) end';
const lua = {
  Name: 'builtin/lua',
  Arguments: { ProxyType: 'connect-proxy', Listener: 'inbound', Script },
};
const Remote = { URI: 'https://127.0.0.1/keys', JWKSCluster: { ConnectTimeout: 2e9 } };
const ENTRIES: readonly Entry[] = [
  { Kind: 'proxy-defaults', Name: 'global', Mode: 'transparent', Config: { protocol: 'http' } },
  { Kind: 'service-defaults', Name: 'web', Protocol: 'http', EnvoyExtensions: [lua] },
  {
    Kind: 'service-defaults',
    Name: 'bank',
    Destination: { Addresses: ['bank.example'], Port: 443 },
  },
  { Kind: 'jwt-provider', Name: 'okta', Issuer: 'me', JSONWebKeySet: { Remote } },
  {
    Kind: 'service-intentions',
    Name: 'web',
    JWT: { Providers: [{ Name: 'okta' }] },
    Sources: [{ Name: 'edge', Action: 'allow' }],
  },
  {
    Kind: 'file-system-certificate',
    Name: 'edge',
    Certificate: '/edge.pem',
    PrivateKey: '/edge.key',
  },
  {
    Kind: 'api-gateway',
    Name: 'edge',
    Listeners: [{ Name: 'http', Port: 8080, Protocol: 'http' }],
  },
  {
    Kind: 'http-route',
    Name: 'shop',
    Parents: [{ Name: 'edge' }],
    Rules: [{ Filters: { TimeoutFilter: { RequestTimeout: 3e9 } }, Services: [{ Name: 'web' }] }],
  },
];

const read = async (address: string, { Kind, Name }: Entry): Promise<unknown> =>
  JSON.parse((await ask(address, 'GET', `/v1/config/${Kind}/${Name}`)).text);
const soon = (check: () => Promise<void>) =>
  vi.waitFor(check, { timeout: READY_MS, interval: 200 });

describe.skipIf(consul === null)('a secondary of Consul', { timeout: 3 * READY_MS }, () => {
  let servers: Servers;

  beforeAll(async () => {
    servers = new Servers();
    const secondary = { primary_datacenter: 'dc1', retry_join_wan: [PRIMARY] };
    await servers.start(PRIMARY, null, { primary_datacenter: 'dc1' });
    await Promise.all([
      servers.start(THEIRS, consul, { ...secondary, datacenter: 'dc2' }),
      servers.start(OURS, null, { ...secondary, datacenter: 'dc3' }),
    ]);
  }, 3 * READY_MS);

  afterAll(() => servers.close());

  test('writes entries that the API of mobius refuses, and all datacenters have them', async () => {
    for (const entry of ENTRIES) {
      const refusal = await ask(PRIMARY, 'PUT', '/v1/config', entry);
      expect(refusal.text).toContain('write the entry through an agent of Consul');
      expect(await ask(THEIRS, 'PUT', '/v1/config', entry)).toEqual({ status: 200, text: 'true' });
    }
    for (const address of [PRIMARY, THEIRS, OURS]) {
      for (const entry of ENTRIES)
        await soon(async () => expect(await read(address, entry)).toMatchObject(entry));
    }
  });

  test('gets changes, and binds the route to its gateway', async () => {
    const changed = {
      Kind: 'jwt-provider',
      Name: 'okta',
      Issuer: 'you',
      JSONWebKeySet: { Remote },
    };
    expect((await ask(THEIRS, 'PUT', '/v1/config', changed)).text).toBe('true');
    await soon(async () => expect(await read(THEIRS, changed)).toMatchObject(changed));
    await soon(async () =>
      expect(await read(THEIRS, { Kind: 'bound-api-gateway', Name: 'edge' })).toMatchObject({
        Listeners: [{ Routes: [{ Kind: 'http-route', Name: 'shop' }] }],
      }),
    );
  });
});
