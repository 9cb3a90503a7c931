/**
 * What a server knows of the paths from its datacenter to the others, as the local gateways report
 * them. It also turns those reports into the faults and warnings of `federation status` and
 * `federation explain`.
 */

import type { CopyReport, PathReport } from '../../wire/tunnel/messages.ts';
import type { PathOutcome } from '../../wire/wanfed/inquiry.ts';
import { describeHostGap } from '../lineage/warnings.ts';
import type { Fault } from '../problems/found.ts';
import { fault } from '../problems/found.ts';
import type { Warning } from '../status/warnings.ts';
import { warning } from '../status/warnings.ts';

export interface PathsView {
  /**
   * For each other datacenter, the best path that any local gateway has. It is empty in a
   * federation without tunnels.
   */
  readonly reports: ReadonlyMap<string, PathReport>;
  readonly apart: readonly string[];
  /** The datacenters that are meant to be reached through a relay, and never directly. */
  readonly indirect: readonly string[];
  /** The hosts that local gateways refuse, because another host runs as the same datacenter. */
  readonly copies?: readonly CopyReport[];
}

export const NO_PATHS: PathsView = { reports: new Map(), apart: [], indirect: [] };

const ORDER: readonly PathReport['kind'][] = ['apart', 'direct', 'tunnel', 'relayed', 'none'];

export function bestReports(
  ofGateways: Iterable<ReadonlyMap<string, PathReport>>,
): ReadonlyMap<string, PathReport> {
  const best = new Map<string, PathReport>();
  for (const reports of ofGateways) {
    for (const [to, report] of reports) {
      const known = best.get(to);
      if (!known || ORDER.indexOf(report.kind) < ORDER.indexOf(known.kind)) best.set(to, report);
    }
  }
  return best;
}

interface Ends {
  readonly from: string;
  readonly to: string;
}

/**
 * Turns the outcome with which a gateway has answered a probe of `federation explain` into a fault
 * with a remedy; `undefined` if the path works. The outcome names no datacenters, so those come
 * from `report`, the path as `from` knows it.
 */
export function pathFault(
  word: PathOutcome,
  ends: Ends,
  report: PathReport | undefined,
): Fault | undefined {
  const { from, to } = ends;
  const [relay] = report?.relays ?? [];
  switch (word) {
    case 'tunnel':
    case 'relayed':
      return undefined;
    case 'apart':
      return fault('way.apart', { datacenter: from, from, to });
    case 'no-relay':
      return fault('way.no-relay', { datacenter: relay ?? from, from, to, relay });
    case 'relay-full':
      return fault('way.relay-full', { datacenter: from, relay });
    default: {
      const lost = report?.kind === 'none' ? report : undefined;
      const account = lost?.problem ?? '';
      const endsAtRelay = lost?.endsAtRelay === true;
      return fault('way.none', {
        datacenter: lost?.problemAt || to,
        from,
        to,
        account,
        endsAtRelay,
        isRefusedAsCopy: lost?.refusedAs === 'copy',
        isRefusedAsImage: lost?.refusedAs === 'image',
      });
    }
  }
}

/**
 * Returns a warning for each datacenter that is reached through a relay because the direct path has
 * failed.
 */
export function detourWarnings(from: string, { reports }: PathsView): readonly Warning[] {
  return [...reports.values()]
    .filter(({ kind, problem }) => kind === 'relayed' && problem !== '')
    .map(({ to, relays, problem }) =>
      warning('way.detour', { from, to, relays, account: problem }),
    );
}

/**
 * Returns one warning for each host that is refused as a clone of another or as an old image, however
 * many gateways of `hub` it dials.
 */
export function copyWarnings(hub: string, { copies = [] }: PathsView): readonly Warning[] {
  const byHost = new Map<string, CopyReport>();
  for (const copy of copies) {
    if (!byHost.get(copy.refused)?.admitted) byHost.set(copy.refused, copy);
  }
  return [...byHost.values()].map(({ of: spoke, refused: second, admitted: first, gap }) =>
    gap !== undefined && first === ''
      ? describeHostGap({ datacenter: hub, place: spoke, witness: hub }, gap)
      : warning('server.cloned', { datacenter: hub, spoke, first, second }),
  );
}

/**
 * Converts a path that another server has described in its status reply (its survey) to a
 * `PathReport`. Returns `undefined` for a kind of path that only a later version knows.
 */
export function reportOfSurvey(
  to: string,
  way: (Omit<PathReport, 'to' | 'kind'> & { readonly kind: string }) | null,
): PathReport | undefined {
  const kind = ORDER.find((known) => known === way?.kind);
  return way && kind ? { ...way, to, kind } : undefined;
}
