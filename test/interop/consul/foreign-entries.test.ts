/**
 * Goal: a secondary datacenter of today's Consul uses parts that mobius lacks. It writes their
 * config entries through a primary of mobius, and another secondary of mobius copies them.
 */

import { execFileSync } from 'node:child_process';
import { afterAll, beforeAll, describe, expect, onTestFinished, test, vi } from 'vitest';
import { ask, type Entry, READY_MS, Servers } from '../entries/servers.ts';
import { pathOr, todaysConsulPeer } from '../peers/find.ts';
import { NETWORK } from '../program.ts';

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

const Routes = [{ Kind: 'http-route', Name: 'shop' }];
const BOUND = { Kind: 'bound-api-gateway', Name: 'edge', Listeners: [{ Name: 'http', Routes }] };
const Services = { web: Routes };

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
      const isOurs = !('EnvoyExtensions' in entry);
      expect(refusal.text).toContain(
        isOurs ? 'true' : 'write the entry through an agent of Consul',
      );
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
    // The secondary's own controller agrees with the binding.
    await soon(async () => expect(await read(THEIRS, BOUND)).toMatchObject({ ...BOUND, Services }));
    expect(await read(PRIMARY, BOUND)).toMatchObject({ ...BOUND, Services });
  });
});

describe.skipIf(consul === null)('a primary of Consul', { timeout: 3 * READY_MS }, () => {
  test('has these entries copied by a secondary of mobius, with their status', async () => {
    const [primary, secondary] = [`${NETWORK}.44.1`, `${NETWORK}.44.2`];
    const servers = new Servers();
    onTestFinished(() => servers.close());
    await servers.start(primary, consul, { primary_datacenter: 'dc1' });
    await servers.start(secondary, null, {
      datacenter: 'dc2',
      primary_datacenter: 'dc1',
      retry_join_wan: [primary],
    });
    const write = async (entry: Entry) =>
      expect((await ask(primary, 'PUT', '/v1/config', entry)).text).toBe('true');
    for (const entry of ENTRIES) await write(entry);
    await soon(async () => expect(await read(secondary, BOUND)).toMatchObject({ Services }));
    const last = { Kind: 'service-defaults', Name: 'last' };
    await write(last);
    for (const entry of [...ENTRIES, last])
      await soon(async () => expect(await read(secondary, entry)).toMatchObject(entry));
    // Its command reads the entry with Consul's client library.
    const command = [
      'config',
      'read',
      `-http-addr=${secondary}:8500`,
      '-kind=http-route',
      '-name=shop',
    ];
    const shown = JSON.parse(
      execFileSync(consul ?? '', command, { encoding: 'utf8', env: { CHECKPOINT_DISABLE: '1' } }),
    );
    expect(shown.Status.Conditions[0].LastTransitionTime).toMatch(/^20\d\d-/);
  });
});
