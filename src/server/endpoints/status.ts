/** `Status.*` on a server: the leader, the peers, and the position in the log. */

import { goDurationText } from '../../base/go/duration.ts';
import { NS_PER_MS } from '../../base/time.ts';
import { aclSettingsText } from '../../rpc/follower-reads.ts';
import { RpcError, type ServedMethod, serve } from '../../rpc/method.ts';
import * as method from '../../rpc/methods/status.ts';
import { pause } from '../../world/pause.ts';
import { NO_LIMIT, type StoreLimit, sentLimit } from '../quota/limit.ts';
import type { Needs } from './deps.ts';

/** Followers then forward their reads. */
const NO_POSITION = { Index: 0, Term: 0, ACLs: '' };

interface StatusDeps extends Needs<'acls' | 'store' | 'clock' | 'consensus'> {
  /** How large this server's store may grow. Absent: it has no limit. */
  readonly storeLimit?: () => StoreLimit;
}

export function statusEndpoints(deps: StatusDeps): readonly ServedMethod[] {
  return [
    serve(method.STATUS_PING, async () => ({})),

    serve(method.STATUS_LEADER, async () => deps.consensus.view().leaderAddress ?? ''),

    serve(method.STATUS_PEERS, async () => deps.consensus.view().peers.map((peer) => peer.address)),

    serve(method.STATUS_RAFT_STATS, async () => {
      // After a stall of this process, messages from the leader may have arrived but not been read
      // yet.
      await pause(deps.clock, 0);
      const view = deps.consensus.view();
      return {
        LastContact: lastContact(view.leading ? 0 : view.lastContactMs),
        // Consul does not read `Obstacle`, but finds a wrong term unhealthy.
        LastTerm: view.obstacle === undefined ? view.lastLogTerm : 0,
        LastIndex: view.lastLogIndex,
        Obstacle: view.obstacle ?? '',
        ...sentLimit(deps.storeLimit?.() ?? NO_LIMIT),
      };
    }),

    serve(method.STATUS_READ_POSITION, () => {
      const { consensus, store, acls } = deps;
      if (!consensus.holdsLease()) return NO_POSITION;
      // Stored tokens are then not kept up to date.
      if (acls?.usesStoredTokens() === false) return NO_POSITION;
      // With a lease, the last entry that is applied has the term of the last one in the log.
      const { appliedIndex, lastLogTerm } = consensus.view();
      // Readers may have seen more than raft can name as committed.
      if (store.view().appliedIndex > appliedIndex) return NO_POSITION;
      return { Index: appliedIndex, Term: lastLogTerm, ACLs: aclSettingsText(acls) };
    }),
  ];
}

export function clockEndpoint({ clock }: Needs<'clock'>, nodeId: string): ServedMethod {
  return serve(method.STATUS_CLOCK, ({ ID }) => {
    if (ID !== nodeId) throw new RpcError('another server has this address');
    return Math.floor(clock.now());
  });
}

function lastContact(ms: number | null): string {
  if (ms === null) return 'never';
  return ms === 0 ? '0' : goDurationText(Math.round(ms * NS_PER_MS));
}
