/**
 * What a server knows of the paths from its datacenter to the others, as the local gateways report
 * them. It also turns those reports into the faults and warnings of `federation status` and
 * `federation explain`.
 */

import { mobius, runAt } from '../../base/shell/command.ts';
import { advice, type Remedy } from '../../base/shell/remedy.ts';
import { printable } from '../../base/text/printable.ts';
import type { CopyReport, PathReport } from '../../wire/tunnel/messages.ts';
import type { PathOutcome } from '../../wire/wanfed/inquiry.ts';
import type { Fault } from '../diagnosis/fault.types.ts';
import type { Warning } from '../status/warnings.ts';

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

export function apartText(from: string, to: string): string {
  return `The shape of the federation keeps ${from} and ${to} apart`;
}

/**
 * Whether a call has failed because the federation's rules forbid traffic between the two
 * datacenters.
 */
export function isApartError(errorText: string): boolean {
  return /The shape of the federation keeps \S+ and \S+ apart/.test(errorText);
}

function pathRemedy({ from, to }: Ends, at: string): Remedy {
  if (at === from) return advice`Name one with ${mobius('federation shape', { relays: 'NAME' })}.`;
  const status = runAt({ datacenter: at }, mobius('federation status'));
  const look = at === to ? advice` ${status} there shows what it cannot connect to.` : advice``;
  return advice`Check that a gateway of ${at} runs, and that firewalls and HTTP proxies let it through.${look}`;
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
  const fault = (datacenter: string, cause: string, remedy: Remedy): Fault => ({
    id: `way.${word}`,
    hop: 'route',
    datacenter,
    cause,
    remedy,
  });
  const [relay] = report?.relays ?? [];
  switch (word) {
    case 'tunnel':
    case 'relayed':
      return undefined;
    case 'apart': {
      const reunite = mobius('federation shape', { direct: [`${from}:${to}`] });
      return fault(from, `${apartText(from, to)}.`, advice`If they should talk, run ${reunite}.`);
    }
    case 'no-relay':
      return fault(
        relay ?? from,
        `${relay ?? 'The relay'} does not relay from ${from} to ${to}: it has another shape of the federation.`,
        advice`Wait until both have replicated it. ${mobius('federation status')} shows which one is behind.`,
      );
    case 'relay-full':
      return fault(
        from,
        `${from} has reached its limit of connections through ${relay ?? 'the relay'}.`,
        advice`Raise it with ${mobius('federation shape', { 'relay-connections': 'NUMBER' })}.`,
      );
    default: {
      const { problem = '', problemAt = '' } = report?.kind === 'none' ? report : {};
      const cause = problem || `No tunnel or relay leads from ${from} to ${to}.`;
      return fault(problemAt || to, cause, pathRemedy(ends, problemAt || to));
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
    .map(({ to, relays, problem }) => ({
      kind: 'way.detour',
      cause: `${from} reaches ${to} only through ${relays.join(' and ')}. ${problem}`,
      remedy: advice`Mend the direct way. If there is to be none, run ${mobius('federation shape', { relays: relays.join(), through: [`${from}:${to}`] })}.`,
    }));
}

/**
 * Returns one warning for each host that is refused as a clone of another, however many gateways of
 * `hub` it dials.
 */
export function copyWarnings(hub: string, { copies = [] }: PathsView): readonly Warning[] {
  const byHost = new Map<string, CopyReport>();
  for (const copy of copies) {
    if (!byHost.get(copy.refused)?.admitted) byHost.set(copy.refused, copy);
  }
  return [...byHost.values()].map(({ of, refused, admitted }) => {
    const first = admitted === '' ? 'one that has no tunnel now' : admitted;
    const takeOver = runAt({ datacenter: of }, mobius('start', { 'take-over': true }));
    return {
      kind: 'server.cloned',
      cause: printable(
        `Two hosts run as ${of}: ${first}, and ${refused}, which is taken for a copy from an image or a backup. ${hub} sends the second one nothing.`,
      ),
      remedy: advice`Check which host is the copy by the addresses: the first may be a copy that connected while the original was off. If the second is the copy, stop it, and move its data directory away: the writes that it has taken are only there. If the second is the one to keep, stop both, and run ${takeOver} on the second, with its -data-dir and -config-file if it has any.`,
    };
  });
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
