/** Binds the detection of support for federation states to the store, and publishes the result. */

import { federationSupportMachine } from '../../machines/federation/federation-support.ts';
import { type Post, receiversOf } from '../../machines/routes.ts';
import type { Publish } from '../../src/base/views.ts';
import type { StoreSource } from '../../src/state/store/store.ts';
import type { Log } from '../../src/world/log/log.ts';
import { createStoreWatch } from './store-watch.ts';

export interface FederationSupportDeps {
  readonly log: Log;
  readonly store: StoreSource;
  readonly post: Post<'federation-support'>;
  readonly publish: Publish<true>;
}

export function createFederationSupportActor(
  deps: FederationSupportDeps,
): typeof federationSupportMachine {
  const { log, store, post, publish } = deps;
  // Outlasts a restart of the actor, as the published value does.
  let isPublished = false;
  return federationSupportMachine.provide({
    actors: { storeWatch: createStoreWatch(store) },
    actions: {
      latch: (_, { because }) => {
        if (isPublished) return;
        isPublished = true;
        log.info('federation states are supported from now on', { because });
        publish(true);
        for (const to of receiversOf('federation-support', 'federation-states.supported')) {
          post.send(to, { type: 'federation-states.supported' });
        }
      },
    },
  });
}
