/**
 * The problems of services and checks that an agent holds and the catalog lacks: one for each service,
 * however many of its instances and checks are missing. Agents report them to the leader. The asked
 * agent adds its own, which also works while it reaches no server.
 */

import type { Absence } from '../../agent/local/definitions.ts';
import { detached } from '../../base/text/detached.ts';
import { shortName } from '../../base/text/short-name.ts';
import { SECOND_MS } from '../../base/time.ts';
import type { NamedProblem, Unregistered } from '../../model/federation/overview.ts';
import { found } from '../problems/found.ts';
import { ABSENCES } from '../problems/kinds/catalog.ts';
import type { ReportRules } from './node-reports.ts';
import { keyOf, namedProblem } from './problems.ts';

const TEXT_LENGTH_MAX = 1_024;

/** The limits are low, because the status lists fewer problems anyway. */
export const ABSENCE_REPORTS: ReportRules<Unregistered> = {
  everyMs: 30 * SECOND_MS,
  keptMs: 75 * SECOND_MS,
  nodesMax: 100,
  itemsMax: 10,
  cut,
};

interface Place {
  readonly datacenter: string;
  readonly node: string;
}

/** What an agent reports: the first absence of each service, with texts of a limited length. */
export function reportedAbsences(absent: Iterable<Absence>): readonly Unregistered[] {
  const first = new Map<string, Unregistered>();
  for (const { kind, id, service, cause, text } of absent) {
    if (first.size === ABSENCE_REPORTS.itemsMax) break;
    if (first.has(service)) continue;
    const Text = cause === 'invalid' || cause === 'unanswered' ? text : '';
    first.set(service, cut({ Kind: kind, ID: id, Service: service, Cause: cause, Text }));
  }
  return [...first.values()];
}

function cut({ Kind, ID, Service, Cause, Text }: Unregistered): Unregistered {
  const short = (text: string): string => detached(text.slice(0, TEXT_LENGTH_MAX));
  return {
    Kind: short(Kind),
    ID: short(ID),
    Service: short(Service),
    Cause: short(Cause),
    Text: short(Text),
  };
}

export function unregisteredProblem(
  { datacenter, node }: Place,
  { Kind, ID, Service, Cause, Text }: Unregistered,
): NamedProblem {
  // A later release may know more causes.
  const why = ABSENCES.find((known) => known === Cause) ?? 'unanswered';
  const what = { service: Service, id: ID, isCheck: Kind !== 'service' };
  const one = found('service.unregistered', {
    datacenter,
    node,
    ...what,
    why,
    error: shortName(Text),
  });
  const name = shortName(Service);
  const { Problem, ...names } = namedProblem(one, {
    key: keyOf(one.id, datacenter, `${name}:${node}`),
  });
  return { ...names, Problem: { ...Problem, Subject: name || node } };
}
