/**
 * Decides when a call to a remote datacenter goes on to another of its servers. That is only after
 * failures which show that the call was not executed, so it holds for writes too.
 */

import { textOf } from '../base/errors/text.ts';
import type { Clock } from '../world/world.ts';
import { faultOf, isAboutSite, mayConnectSoon, NO_LEADER } from './errors.ts';
import type { RpcServerEntry } from './router-view.ts';

/** Other servers are tried only this long, so that timeouts do not add up. */
const OTHER_SERVERS_MS = 2_000;

export interface RemoteCall<Reply> {
  readonly clock: Clock;
  readonly signal: AbortSignal;
  readonly first: RpcServerEntry;
  findOther(tried: readonly RpcServerEntry[]): RpcServerEntry | undefined;
  /** `hasWaited` says that a server has already held this call while it waited for a leader. */
  send(server: RpcServerEntry, hasWaited: boolean): Promise<Reply>;
}

/**
 * Gossip shows a server as alive for some time after it has stopped, so one may refuse the
 * connection. And one that is cut off from its group has no leader, although the others have.
 */
export async function callRemoteServers<Reply>(call: RemoteCall<Reply>): Promise<Reply> {
  const { clock, signal } = call;
  const tried: RpcServerEntry[] = [];
  let server = call.first;
  let untilMs = clock.monotonic() + OTHER_SERVERS_MS;
  let noLeader: unknown;
  for (;;) {
    try {
      return await call.send(server, noLeader !== undefined);
    } catch (error) {
      if (lacksLeader(error) && noLeader === undefined) {
        noLeader = error;
        untilMs = clock.monotonic() + OTHER_SERVERS_MS;
      }
      if (!lacksLeader(error) && !isOutOfReach(error)) throw error;
      tried.push(server);
      const next = call.findOther(tried);
      // That the datacenter has no leader says more than that one of its servers is off.
      if (next === undefined || signal.aborted || clock.monotonic() >= untilMs) {
        throw noLeader ?? error;
      }
      server = next;
    }
  }
}

function lacksLeader(error: unknown): boolean {
  const text = textOf(error);
  return text.endsWith(NO_LEADER) && !isAboutSite(text);
}

function isOutOfReach(error: unknown): boolean {
  return mayConnectSoon(error) && faultOf(error) === 'server';
}
