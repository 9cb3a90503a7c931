/**
 * Compares the clocks of the datacenters before one of them makes or signs a new root of the mesh.
 * A certificate begins a minute before it is made, by the clock of its maker. If that clock is
 * further ahead, the others refuse the root and all below it, also after the clock is corrected.
 */

import { SECOND_MS } from '../../base/time.ts';
import type { Standing } from '../../model/federation/standing.ts';
import type { Clock } from '../../world/world.ts';
import { listed } from './survey.ts';

/** Half of that minute. The other half is for the time that the answers took. */
const LEAD_MS_MAX = 30 * SECOND_MS;

/** What the clocks of the leaders showed, at some moments within `tookMs`. */
export interface ClockReadings {
  /** By datacenter. One of Consul tells no time, and is left out. */
  readonly timesMs: ReadonlyMap<string, number>;
  readonly tookMs: number;
}

export interface ClockObstacles {
  readonly Refusals: readonly string[];
  readonly Warnings: readonly string[];
}

export const NO_CLOCK_OBSTACLES: ClockObstacles = { Refusals: [], Warnings: [] };

/** `beganMs`: the monotonic time before the standings were asked for. */
export function clockReadings(
  clock: Pick<Clock, 'monotonic'>,
  beganMs: number,
  standings: Iterable<Standing>,
): ClockReadings {
  const known = [...standings].filter(({ NowMs }) => NowMs > 0);
  const timesMs = new Map(known.map(({ Datacenter, NowMs }) => [Datacenter, NowMs]));
  return { timesMs, tookMs: clock.monotonic() - beganMs };
}

/**
 * Refuses if the clock of `signer` is ahead of most others, or of that of `partner`, which takes
 * part in the change. A few wrong clocks elsewhere must not block it, and are a warning.
 */
export function clockObstacles(
  { timesMs, tookMs }: ClockReadings,
  signer: string,
  partner?: string,
): ClockObstacles {
  const ownMs = timesMs.get(signer) ?? 0;
  const behind = [...timesMs].filter(([, timeMs]) => ownMs - timeMs - tookMs > LEAD_MS_MAX);
  if (behind.length === 0) return NO_CLOCK_OBSTACLES;
  const names = behind.map(([name]) => name).sort();
  const seconds = Math.round((ownMs - Math.max(...behind.map(([, ms]) => ms))) / SECOND_MS);
  const cause = `The clock of the leader of ${signer} is ${seconds} s ahead of that of ${listed(names)}, where services would refuse the new certificates of the mesh.`;
  const isRefused = 2 * names.length > timesMs.size - 1 || names.some((name) => name === partner);
  const text = `${cause} Correct the clock that is wrong${isRefused ? ', and run the command again' : ''}.`;
  return isRefused ? { Refusals: [text], Warnings: [] } : { Refusals: [], Warnings: [text] };
}
