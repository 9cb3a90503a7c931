/** Binds the watch of the charter to the store, the leader's duties and the WAN pool. */

import { fromCallback, fromPromise } from 'xstate';
import {
  type CharterChanged,
  charterWatchMachine,
} from '../../machines/federation/charter-watch.ts';
import type { Post } from '../../machines/routes.ts';
import { charterIn } from '../../src/federation/charter/charter.ts';
import type { Role } from '../../src/federation/charter/role.ts';
import { editionOf } from '../../src/federation/replication/announcement.ts';
import type { StoreSource } from '../../src/state/store/store.ts';
import type { Log } from '../../src/world/log/log.ts';
import { followStore } from './store-watch.ts';

export interface CharterWatchDeps {
  readonly post: Post<'charter-watch'>;
  readonly log: Log;
  readonly store: StoreSource;
  readonly role: Role;
  /** Takes the charter of that datacenter if it is newer. */
  readonly fetch: (from: string, signal: AbortSignal) => Promise<void>;
}

export function createCharterWatchActor(deps: CharterWatchDeps): typeof charterWatchMachine {
  const { post, log, store, role } = deps;
  return charterWatchMachine.provide({
    actors: {
      storeWatch: fromCallback(({ sendBack }) =>
        followStore(
          store,
          (reader): CharterChanged => ({
            type: 'charter.changed',
            edition: editionOf(reader, role),
            removed: charterIn(reader).Removed.filter((name) => name !== role.datacenter),
          }),
          sendBack,
        ),
      ),
      fetch: fromPromise<void, { readonly from: readonly string[] }>(async ({ input, signal }) => {
        const attempt = (from: string): Promise<void> =>
          deps.fetch(from, signal).catch((error) => {
            log.debug('cannot take the charter of another datacenter', { from, error });
          });
        await Promise.all(input.from.map(attempt));
      }),
    },
    actions: {
      reportPrimary: (_, { primary }) => {
        log.info('the primary datacenter has moved', { primary, configured: role.configured });
        post.send('leader-duties', { type: 'primary.moved', primary });
      },
      reportRemoved: (_, { datacenters }) =>
        post.send('gossip.wan', { type: 'members.exclude', datacenters }),
    },
  });
}
