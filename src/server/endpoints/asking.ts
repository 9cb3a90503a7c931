/** Asks other servers and datacenters for their figures. One that does not answer is reported as such. */

import { textOf } from '../../base/errors/text.ts';
import { MINUTE_MS, SECOND_MS } from '../../base/time.ts';
import type { OverviewViews } from '../../federation/overview/datacenter-report.ts';
import { namesOf, type StatusSources } from '../../federation/status/server-report.ts';
import { isUnknownMethod } from '../../rpc/errors.ts';
import type { RpcMethod } from '../../rpc/method.ts';
import type { LoadMeter } from '../../world/load/meter.ts';
import type { Metrics } from '../../world/metrics/metrics.ts';
import { within } from '../../world/within.ts';
import type { Needs, ReadDeps } from './deps.ts';

export const SERVER_LIMIT_MS = 3 * SECOND_MS;
/** Prometheus waits ten seconds for a scrape, unless it is configured otherwise. */
export const DATACENTER_LIMIT_MS = 6 * SECOND_MS;
/** Consul logs an error for each call that it does not know, so it is not asked as often. */
const CONSUL_MS = 2 * MINUTE_MS;
export const RUNS_CONSUL = 'it runs Consul';

export interface MonitoringDeps extends ReadDeps, Needs<'status' | 'rpc' | 'acls' | 'lanMembers'> {
  /** Absent: these methods are not served. */
  readonly monitoring?: { readonly metrics: Metrics; readonly load: LoadMeter };
  readonly overview?: Pick<OverviewViews, 'lan' | 'startedMs' | 'roundTrips'>;
}

/** A reply, or why there is none. */
type Outcome<Reply> = { readonly reply: Reply } | { readonly error: string };

export interface Asking extends MonitoringDeps {
  readonly status: StatusSources;
  /** Never rejects. `peer` names who is asked. */
  ask<Reply>(
    peer: string,
    limitMs: number,
    call: (signal: AbortSignal) => Promise<Reply>,
  ): Promise<Outcome<Reply>>;
}

export function createAskSparingConsul({ clock }: MonitoringDeps): Asking['ask'] {
  /** By peer: until when it is not asked. */
  const spared = new Map<string, number>();
  return async (peer, limitMs, call) => {
    for (const [name, untilMs] of spared) if (untilMs <= clock.monotonic()) spared.delete(name);
    if (spared.has(peer)) return { error: RUNS_CONSUL };
    try {
      return { reply: await within(clock, limitMs, call) };
    } catch (error) {
      if (!isUnknownMethod(textOf(error))) return { error: textOf(error) };
      spared.set(peer, clock.monotonic() + CONSUL_MS);
      return { error: RUNS_CONSUL };
    }
  };
}

/** The answers of all servers of this datacenter, by their names. */
export function askServers<Request, Reply>(
  { status, rpc, ask }: Asking,
  asked: RpcMethod<Request, Reply>,
  request: Request,
): Promise<readonly (readonly [string, Outcome<Reply>])[]> {
  const nodes = [...new Set([status.node, ...namesOf(status.servers('lan'))])].sort();
  return Promise.all(
    nodes.map(async (node) => {
      const call = (signal: AbortSignal) =>
        node === status.node
          ? rpc.call(asked, request, signal)
          : status.callServer(node, asked, request, signal);
      return [node, await ask(`server ${node}`, SERVER_LIMIT_MS, call)] as const;
    }),
  );
}
