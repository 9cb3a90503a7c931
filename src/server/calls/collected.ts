/**
 * The copies that a hub keeps of its sites' records, for the services that the fleet's file names. They
 * outlast a site that is lost or removed. The leader fetches each hour once it is complete, and writes it as
 * one file, so the last file says where to go on. A new leader goes on from its own files.
 *
 * A site is a stranger: it gets its own directory and budget, and its records are checked.
 */

import { withoutEarlier } from '../../agent/calls/format.ts';
import { RecordSeries } from '../../agent/calls/series.ts';
import { listNames } from '../../base/text/name-list.ts';
import { DAY_MS, HOUR_MS, MINUTE_MS } from '../../base/time.ts';
import { readInventory, readKeyText } from '../../federation/sites/fleet.ts';
import { FOLD_LIMITS, foldAll } from '../../model/calls/folding.ts';
import {
  type CallList,
  CallQuestion,
  type CallRecord,
  isAsked,
  isAskedService,
  isValidRecord,
  keepLatest,
  LISTED_CALLS_MAX,
  makeGap,
} from '../../model/calls/records.ts';
import { isPlainName } from '../../model/catalog/own-sidecar.ts';
import { collectedCallsKey, parseCollectedServices } from '../../model/fleet/collected-calls.ts';
import type { StoreReader } from '../../state/store/view.ts';
import type { Clock, Disk } from '../../world/world.ts';

/** A leader without copies of a site fetches this much of the past. */
const BACK_MS = 7 * DAY_MS;
/** An hour is fetched this long after its end, for clocks that differ. */
const LAG_MS = 2 * MINUTE_MS;
/** A host of a site that does not answer holds up its site for so long. Then its hours are a gap. */
const PATIENCE_MS = DAY_MS;
const SITE_BYTES_MIN = 256 * 1024;

export interface CollectedDeps {
  readonly disk: Disk;
  readonly clock: Pick<Clock, 'now'>;
  readonly folder: string;
  /** For all sites together. */
  readonly bytesMax: number;
  askSite(site: string, question: CallQuestion, signal: AbortSignal): Promise<CallList>;
}

/** By site: the services whose records the hub is to collect. */
export function listCollectedServices(reader: StoreReader): ReadonlyMap<string, readonly string[]> {
  const all = new Map<string, readonly string[]>();
  for (const [group, sites] of readInventory(reader)?.Groups ?? []) {
    const services =
      parseCollectedServices(readKeyText(reader, collectedCallsKey(group)) ?? '') ?? [];
    for (const site of services.length > 0 ? sites.filter(isPlainName) : []) {
      all.set(site, [...(all.get(site) ?? []), ...services]);
    }
  }
  return all;
}

export class CollectedCalls {
  readonly #deps: CollectedDeps;

  constructor(deps: CollectedDeps) {
    this.#deps = deps;
  }

  /** The end of the last hour that can be fetched now. */
  get completeUntilMs(): number {
    return Math.floor((this.#deps.clock.now() - LAG_MS) / HOUR_MS) * HOUR_MS;
  }

  /**
   * Fetches what is complete, from `knownUntilMs` on if that is later than the files. Resolves with the time up
   * to which nothing is left to fetch. `siteCount` sites share the budget.
   */
  async collect(
    site: string,
    wish: {
      readonly services: readonly string[];
      readonly knownUntilMs: number;
      readonly siteCount: number;
    },
    signal: AbortSignal,
  ): Promise<number> {
    const series = await this.#open(site, wish.siteCount);
    const untilMs = this.completeUntilMs;
    let fromMs = Math.max(wish.knownUntilMs, series.endMs ?? untilMs - BACK_MS);
    // A longer time is first asked for as a whole, since most of it has no records.
    for (let busyUntilMs = 0; fromMs < untilMs;) {
      const stepMs = fromMs < busyUntilMs ? HOUR_MS : Math.min(DAY_MS, untilMs - fromMs);
      const question = CallQuestion.of({
        Services: wish.services,
        Limit: stepMs > HOUR_MS ? 1 : LISTED_CALLS_MAX,
        FiledFromMs: fromMs,
        FiledUntilMs: fromMs + stepMs,
      });
      const found = await this.#deps.askSite(site, question, signal);
      if (found.Missing.length > 0 && untilMs - fromMs <= PATIENCE_MS) break;
      if (stepMs > HOUR_MS && found.Records.length > 0) {
        busyUntilMs = fromMs + stepMs;
        continue;
      }
      const records = checkRecords(found, question);
      for (const one of records) series.add(one);
      if (records.length > 0) await series.write(fromMs + stepMs - HOUR_MS, () => ({}));
      fromMs += stepMs;
    }
    return fromMs;
  }

  /** The records name their site in the place of its host. */
  async answer(question: CallQuestion): Promise<CallList> {
    const { disk, folder } = this.#deps;
    const { SinceMs, Limit: limit } = question;
    const sites = (await disk.exists(folder)) ? await disk.list(folder) : [];
    let [records, IsCut]: [readonly CallRecord[], boolean] = [[], false];
    const Begins: CallList['Begins'][number][] = [];
    for (const Node of sites.filter(isPlainName)) {
      const series = await this.#open(Node, sites.length);
      const isWanted = (one: CallRecord): boolean => isAsked(question, one);
      const found = (await series.search({ sinceMs: SinceMs, isWanted, limit })).map(
        withoutEarlier,
      );
      const own = (limit > 0 ? found : foldAll(found)).map((one) => ({ ...one, Node }));
      const latest = keepLatest([...records, ...own], limit);
      [records, IsCut] = [latest.Records, IsCut || latest.IsCut];
      if (series.horizonMs > 0) Begins.push({ Node, Service: '', SinceMs: series.horizonMs });
    }
    return { Records: records, IsCut, IsFiltered: false, SinceMs, Begins, Missing: [] };
  }

  async #open(site: string, siteCount: number): Promise<RecordSeries> {
    const { disk, folder, bytesMax } = this.#deps;
    const series = new RecordSeries({
      disk,
      folder: `${folder}/${site}`,
      bytesMax: Math.max(SITE_BYTES_MIN, bytesMax / siteCount),
      limits: FOLD_LIMITS.taken,
    });
    await series.load();
    return series;
  }
}

/** What is not as asked is left out, and marked as a gap. */
function checkRecords(
  { Records, IsCut, Missing }: CallList,
  question: CallQuestion,
): readonly CallRecord[] {
  const { FiledFromMs, FiledUntilMs } = question;
  const valid = Records.slice(0, LISTED_CALLS_MAX).filter(
    (one) => isValidRecord(one) && (one.Service === '' || isAskedService(question, one.Service)),
  );
  const reasons = [
    Missing.length > 0 &&
      `no records came from ${listNames(Missing.slice(0, 8).map(({ Node }) => Node.slice(0, 64)))}`,
    (IsCut || valid.length < Records.length) && 'the site had too many records, or invalid ones',
  ].filter((reason) => reason !== false);
  return [...valid, ...reasons.map((reason) => makeGap('', FiledFromMs, FiledUntilMs, reason))];
}
