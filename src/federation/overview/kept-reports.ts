/**
 * Fetches the reports of other datacenters now and then although nobody asks, so that one that is cut
 * off has a last row in the status. That is about 2 kB for each datacenter in a quarter of an hour.
 * The servers of the primary keep the reports of all others, and the others keep that of the primary.
 */

import { MINUTE_MS, SECOND_MS } from '../../base/time.ts';
import { isMobiusServer } from '../../model/cluster/consul-tags.ts';
import { serverMembers } from '../../model/cluster/member.ts';
import type { RpcCaller } from '../../rpc/method.ts';
import { within } from '../../world/within.ts';
import type { StatusSources } from '../status/server-report.ts';
import { ReportFetcher } from './asking.ts';
import type { LastReports, OverviewViews } from './datacenter-report.ts';

/** A new datacenter gets its services in its first minutes, so the pauses begin short. */
const PAUSE_MS = { min: 30 * SECOND_MS, max: 15 * MINUTE_MS };
const LIMIT_MS = 4 * SECOND_MS;
/** In one run, so that a large federation is asked bit by bit. */
const ASKED_MAX = 8;

/** By datacenter. */
export type KeptReports = ReadonlyMap<string, LastReports>;

/** By datacenter: when it is asked next on the monotonic clock, and the pause before that. */
export type ReportSchedule = ReadonlyMap<
  string,
  { readonly atMs: number; readonly pauseMs: number }
>;

export interface KeepingDeps {
  readonly sources: StatusSources;
  readonly views: Pick<OverviewViews, 'wan' | 'keptReports'>;
  readonly rpc: RpcCaller;
  readonly token: string;
  publish(reports: KeptReports): void;
}

/** Asks the datacenters that are due. One that does not answer keeps its earlier report. */
export async function keepReports(
  deps: KeepingDeps,
  schedule: ReportSchedule,
): Promise<ReportSchedule> {
  const { sources, views, rpc, token: Token } = deps;
  const { clock } = sources;
  const due = dueDatacenters(deps, schedule);
  if (due.length === 0) return schedule;
  const catalogToken = async () => undefined;
  const fetcher = new ReportFetcher({ rpc, sources, catalogToken });
  const isLinked = ([name]: readonly [string, unknown]): boolean => sources.links().has(name);
  const kept = new Map([...views.keptReports()].filter(isLinked));
  const next = new Map([...schedule].filter(isLinked));
  const asked = due.map(async (Datacenter) => {
    const found = await within(clock, LIMIT_MS, (signal) =>
      fetcher.ask({ Datacenter, Token, MinQueryIndex: 0, UseCache: true }, signal),
    ).catch(() => undefined);
    if (found) kept.set(Datacenter, { ...found.status, atMs: clock.now() });
    const doubled = 2 * (schedule.get(Datacenter)?.pauseMs ?? 0);
    const pauseMs = Math.min(Math.max(doubled, PAUSE_MS.min), PAUSE_MS.max);
    next.set(Datacenter, { atMs: clock.monotonic() + pauseMs, pauseMs });
  });
  await Promise.all(asked);
  deps.publish(kept);
  return next;
}

function dueDatacenters({ sources, views }: KeepingDeps, schedule: ReportSchedule) {
  const { datacenter: own, primaryDatacenter: primary, clock } = sources;
  const due = [...sources.links().values()]
    .filter(({ datacenter, state }) => state === 'up' && [own, datacenter].includes(primary))
    .map(({ datacenter }) => datacenter)
    .filter((name) => (schedule.get(name)?.atMs ?? 0) <= clock.monotonic());
  if (due.length === 0) return due;
  // Consul logs an error for each call that it does not know.
  const ofConsul = serverMembers(views.wan())
    .filter(({ tags, status }) => status === 'alive' && !isMobiusServer(tags))
    .map(({ tags }) => tags['dc']);
  return due.filter((name) => !ofConsul.includes(name)).slice(0, ASKED_MAX);
}
