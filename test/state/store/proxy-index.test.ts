/** Goal: whenever the list of a service's proxies changes, its index rises, so that watchers wake. */

import { isDeepStrictEqual } from 'node:util';
import * as fc from 'fast-check';
import { expect, test } from 'vitest';
import { ConnectProxyConfig } from '../../../src/model/catalog/catalog.ts';
import {
  ConfigEntryRequest,
  configEntryRow,
} from '../../../src/model/config-entry/config-entry.ts';
import { COMMAND_TYPES } from '../../../src/state/fsm/command-types.ts';
import { checkServiceNodes } from '../../../src/state/store/read/health.ts';
import { any, encode } from '../../../src/wire/msgpack/schema.ts';
import { StoreHarness } from '../../support/store/store-harness.ts';

const proxy = (Service: string, DestinationServiceName: string) => ({
  Service,
  Kind: 'connect-proxy',
  Proxy: ConnectProxyConfig.of({ DestinationServiceName }),
});

/** `null` removes the instance. */
const write = fc.record({
  ID: fc.constantFrom('a', 'b', 'c'),
  service: fc.constantFrom(
    null,
    proxy('blue', 'web'),
    proxy('Green', 'Web'),
    proxy('blue', 'db'),
    { Service: 'web' },
    { Service: 'web', Connect: { Native: true, SidecarService: null, PeerMeta: null } },
  ),
});

function addGateway(store: StoreHarness): void {
  const Kind = 'terminating-gateway';
  const Entry = configEntryRow(encode(any, { Kind, Name: 'out', Services: [{ Name: 'web' }] }));
  const request = { Kind, Datacenter: 'dc1', Op: 'upsert', Token: '', Entry };
  store.apply(COMMAND_TYPES.ConfigEntry, ConfigEntryRequest, request);
  store.service('n', { Service: 'out', Kind });
}

test.each([false, true])(
  'after random writes; behind a terminating gateway: %s',
  async (isBehind) => {
    await fc.assert(
      fc.property(fc.array(write, { minLength: 20, maxLength: 20 }), (writes) => {
        const store = new StoreHarness();
        const read = () => checkServiceNodes(store.view, { service: 'web', connect: true });
        store.node('n');
        if (isBehind) addGateway(store);
        expect(read().result).toHaveLength(Number(isBehind));
        for (const { ID, service } of writes) {
          const before = read();
          if (service === null) store.deregister({ Node: 'n', ServiceID: ID });
          else store.service('n', { ID, ...service });
          const after = read();
          const rise = isDeepStrictEqual(before.result, after.result) ? 0 : 1;
          expect(after.index).toBeGreaterThanOrEqual(before.index + rise);
        }
      }),
    );
  },
);
