/** Binds the links of a server to the store, and to the receivers of their messages. */

import { linksMachine } from '../../machines/federation/links.ts';
import type { StoreSource } from '../../src/state/store/store.ts';
import { createLinkActor, type LinkDeps } from './link.ts';
import { createStoreWatch } from './store-watch.ts';

export function createLinksActor(
  deps: LinkDeps & { readonly store: StoreSource; readonly configuredPrimary?: string },
) {
  const { logic, forget, publishPassive } = createLinkActor(deps);
  return linksMachine.provide({
    actors: { link: logic, storeWatch: createStoreWatch(deps.store, deps.configuredPrimary) },
    actions: {
      forget: (_, { datacenter }) => forget(datacenter),
      publish: (_, { links }) => publishPassive(links),
    },
  });
}
