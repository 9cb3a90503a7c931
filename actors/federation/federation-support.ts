/**
 * Binds the detection of support for federation states to the store, and to the latch that holds
 * the result.
 */

import { federationSupportMachine } from '../../machines/federation/federation-support.ts';
import type { SupportLatch } from '../../src/federation/support.ts';
import type { StoreSource } from '../../src/state/store/store.ts';
import type { Log } from '../../src/world/log/log.ts';
import { createStoreWatch } from './store-watch.ts';

export interface FederationSupportDeps {
  readonly log: Log;
  readonly store: StoreSource;
  /** Written only by this actor; it keeps its value when the actor restarts. */
  readonly latch: SupportLatch;
}

export function createFederationSupportActor(
  deps: FederationSupportDeps,
): typeof federationSupportMachine {
  const { log, store, latch } = deps;
  return federationSupportMachine.provide({
    actors: { storeWatch: createStoreWatch(store) },
    actions: {
      latch: (_, { because }) => {
        if (!latch.latched) log.info('federation states are supported from now on', { because });
        latch.set();
      },
    },
  });
}
