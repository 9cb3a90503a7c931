/**
 * Goal: agents of Consul 1.10 to 1.16 may request the kinds of config entries that these versions
 * added. Without a response their proxies get no configuration at all.
 */

import { afterAll, beforeAll, expect, test } from 'vitest';
import { configEntryRow } from '../../../src/model/config-entry.ts';
import { ConfigEntryQuery } from '../../../src/model/config-entry-rpc.ts';
import {
  CONFIG_ENTRY_APPLY,
  CONFIG_ENTRY_GET,
  CONFIG_ENTRY_LIST,
} from '../../../src/rpc/methods/config-entry.ts';
import { any, encode } from '../../../src/wire/msgpack/schema.ts';
import { type BoxedServer, startBoxedServer } from '../../replay/in-process.ts';

let server: BoxedServer;
beforeAll(async () => {
  server = await startBoxedServer();
});
afterAll(() => server.close());

const query = (Kind: string, Name = '') => ConfigEntryQuery.of({ Kind, Name, Datacenter: 'dc1' });

test('the response without an entry has an index to wait on', async () => {
  const mesh = await server.rpc.call(CONFIG_ENTRY_GET, query('mesh', 'mesh'));
  expect(mesh.Entry).toBeNull();
  expect(mesh.Index).toBeGreaterThan(0);
  const providers = await server.rpc.call(CONFIG_ENTRY_LIST, query('jwt-provider'));
  expect(providers).toMatchObject({ Kind: 'jwt-provider', Entries: [] });
  expect(providers.Index).toBeGreaterThan(0);
});

test('an unknown kind is rejected, and a later one cannot be written here', async () => {
  await expect(server.rpc.call(CONFIG_ENTRY_GET, query('moon'))).rejects.toThrow(
    'invalid config entry kind: moon',
  );
  const Entry = configEntryRow(encode(any, { Kind: 'jwt-provider' }));
  const request = { Kind: 'jwt-provider', Datacenter: 'dc1', Op: 'upsert', Token: '', Entry };
  await expect(server.rpc.call(CONFIG_ENTRY_APPLY, request)).rejects.toThrow(
    'invalid config entry kind: jwt-provider',
  );
});

test('the entry for the whole mesh is found by its kind, because it has no name of its own', () => {
  expect(configEntryRow(encode(any, { Kind: 'mesh' })).Name).toBe('mesh');
});
