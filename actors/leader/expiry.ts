/**
 * Removes expired tokens and intentions while this server leads. They are invalid already: whoever
 * decides by one checks the expiration time itself. Most voters must have reached that time too.
 */

import { fromCallback, fromPromise } from 'xstate';
import { type ExpiryEvent, expiryMachine } from '../../machines/leader/expiry.ts';
import type { ChildSpec } from '../../machines/supervisor.types.ts';
import { HIDDEN_SECRET } from '../../src/acl/builtin.ts';
import { isExpired } from '../../src/acl/expiry.ts';
import { ACLTokenBatchDeleteRequest } from '../../src/model/acl/acl.ts';
import { readAgreedNow } from '../../src/server/autopilot/clock-check.ts';
import type { Needs } from '../../src/server/endpoints/deps.ts';
import {
  type ExpiryDeps,
  listExpiringEntries,
  removeExpiredIntentions,
} from '../../src/server/withdrawals/expired-intentions.ts';
import { COMMAND_TYPES } from '../../src/state/fsm/command-types.ts';
import type { RaftApply } from '../../src/state/fsm/raft-apply.ts';
import { expiringTokens, tokenBySecret } from '../../src/state/store/read/acl.ts';
import type { StoreSource } from '../../src/state/store/store.ts';
import type { StoreReader } from '../../src/state/store/view.ts';
import type { Log } from '../../src/world/log/log.ts';
import { limitedWarnings } from '../../src/world/log/repeats.ts';
import type { Clock } from '../../src/world/world.ts';
import { child } from '../assembly/child.ts';
import { followStore } from '../federation/store-watch.ts';

/** Maximum number of tokens that one command removes. */
const BATCH_MAX = 4096;

export interface TokenExpiryDeps extends Needs<'clockCheck'> {
  readonly log: Log;
  readonly clock: Clock;
  readonly store: StoreSource;
  readonly raftApply: RaftApply;
  /** `local` in secondary datacenters: replication removes the global ones there. */
  readonly scopes: readonly ('local' | 'global')[];
}

/** A duty of the leader. */
export function tokenExpiryDuty(deps: TokenExpiryDeps): ChildSpec {
  const logic = expiryMachine.provide({
    actors: {
      remove: fromPromise(() => removeExpired(deps)),
      watch: fromCallback(({ sendBack }) =>
        followStore(
          deps.store,
          (reader) => expiringIn(reader, deps),
          ({ expiring, open }) => {
            if (expiring.length + open.length === 0) return;
            sendBack({ type: 'expiring.found' } satisfies ExpiryEvent);
          },
        ),
      ),
    },
    actions: {
      announceFailure: (_, { error }) =>
        deps.log.error('failed to remove expired tokens, will retry', { error }),
    },
  });
  return child('token-expiry', logic);
}

/** A duty of the leader. */
export function intentionExpiryDuty(deps: ExpiryDeps & { readonly log: Log }): ChildSpec {
  const warn = limitedWarnings(deps.log, deps.clock);
  const logic = expiryMachine.provide({
    actors: {
      remove: fromPromise(() => removeExpiredIntentions(deps)),
      watch: fromCallback(({ sendBack }) =>
        followStore(deps.store, listExpiringEntries, (found) => {
          if (found.length > 0) sendBack({ type: 'expiring.found' } satisfies ExpiryEvent);
        }),
      ),
    },
    actions: {
      announceFailure: (_, { error }) =>
        warn('failed to remove expired intentions, will retry', '', { error }),
    },
  });
  return child('intention-expiry', logic);
}

function expiringIn(reader: StoreReader, { scopes }: TokenExpiryDeps) {
  // Old versions of Consul could replicate a token with this text in place of its secret. Every
  // client could then use it.
  const open = tokenBySecret(reader, HIDDEN_SECRET).result;
  return {
    expiring: scopes.flatMap((scope) => expiringTokens(reader, scope)),
    open: open ? [open] : [],
  };
}

async function removeExpired(deps: TokenExpiryDeps): Promise<boolean> {
  const { clock, log, raftApply, store } = deps;
  const { expiring, open } = expiringIn(store.view(), deps);
  const due = expiring.filter((token) => isExpired(token, clock));
  const agreedMs = due.length === 0 ? 0 : await readAgreedNow(deps);
  const removed = due.filter((token) => isExpired(token, { now: () => agreedMs })).concat(open);
  if (removed.length === 0) return expiring.length > 0;
  const TokenIDs = removed.slice(0, BATCH_MAX).map(({ AccessorID }) => AccessorID);
  await raftApply(COMMAND_TYPES.ACLTokenDelete, ACLTokenBatchDeleteRequest, { TokenIDs });
  log.info('removed expired tokens', { tokens: TokenIDs.length });
  return true;
}
