/** Binds the pusher to the local store and the servers of the secondaries. */

import { federationPusherMachine, gatewayText } from '../../machines/leader/federation-pusher.ts';
import type { PushTarget } from '../../machines/leader/push-targets.ts';
import { textOf } from '../../src/base/errors/text.ts';
import {
  type FederationState,
  FederationStateQuery,
  FederationStateRequest,
} from '../../src/model/federation/federation-state.ts';
import type { PrimaryStamp } from '../../src/model/federation/primary-stamp.ts';
import type { RpcPool } from '../../src/rpc/client/pool.ts';
import { isUnknownMethod } from '../../src/rpc/errors.ts';
import { STAMPED_PUSH } from '../../src/rpc/methods/copied.ts';
import { FEDERATION_STATE_GET } from '../../src/rpc/methods/federation-state.ts';
import type { StoreSource } from '../../src/state/store/store.ts';
import type { Log } from '../../src/world/log/log.ts';
import { createStoreWatch } from '../federation/store-watch.ts';
import { tell } from '../tell.ts';

export interface FederationPusherDeps {
  readonly log: Log;
  readonly store: StoreSource;
  readonly pool: Pick<RpcPool, 'call'>;
  /** The primary datacenter. */
  readonly datacenter: string;
  /** The primary's identity and history; `null` if it has no record of them. */
  readonly stamp: () => Promise<PrimaryStamp | null>;
}

export function createFederationPusherActor(
  deps: FederationPusherDeps,
): typeof federationPusherMachine {
  return federationPusherMachine.provide({
    actors: { storeWatch: createStoreWatch(deps.store) },
    actions: {
      push: ({ self }, { targets, record, addresses }) => {
        if (record === undefined) return;
        for (const target of targets) {
          const { datacenter } = target;
          void push(deps, target, record, addresses).then((settled) =>
            tell(self, { type: 'push.finished', datacenter, addresses, settled }),
          );
        }
      },
    },
  });
}

/**
 * Calls the servers of a secondary in turn, until one already has the addresses or its leader has
 * stored the record. Also resolves with true for Consul servers, which have no method to receive
 * it.
 */
async function push(
  { pool, log, datacenter: own, stamp }: FederationPusherDeps,
  { datacenter, servers }: PushTarget,
  record: FederationState,
  addresses: string,
): Promise<boolean> {
  const question = FederationStateQuery.of({ Datacenter: own, TargetDatacenter: datacenter });
  const request = FederationStateRequest.of({
    Datacenter: datacenter,
    Op: 'upsert',
    State: record,
  });
  for (const server of servers) {
    try {
      const { State: known } = await pool
        .call(server, FEDERATION_STATE_GET, question)
        .catch(unknownIfDenied);
      if (known !== null && gatewayText(known) === addresses) return true;
      const stamped = { ...request, PrimaryStamp: await stamp() };
      if (!(await pool.call(server, STAMPED_PUSH, stamped))) continue;
      log.info('sent the gateways of the primary to a secondary', { datacenter, addresses });
      return true;
    } catch (error) {
      const text = textOf(error);
      log.debug('cannot tell a secondary where the gateways of the primary are', {
        datacenter,
        server: server.node,
        error: text,
      });
      if (isUnknownMethod(text)) return true;
    }
  }
  return false;
}

/**
 * With ACLs the question needs a token, which a secondary that is cut off may be unable to resolve.
 * The push needs none, and changes nothing if the secondary has the record.
 */
function unknownIfDenied(error: unknown): { readonly State: null } {
  if (!textOf(error).includes('Permission denied')) throw error;
  return { State: null };
}
