/**
 * The problems of services and checks that an agent holds and the catalog lacks: one for each service,
 * however many of its instances and checks are missing. Agents report them to the leader. The asked
 * agent adds its own, which also works while it reaches no server.
 */

import type { Absence } from '../../agent/local/definitions.ts';
import { detached } from '../../base/text/detached.ts';
import { shortName } from '../../base/text/short-name.ts';
import { SECOND_MS } from '../../base/time.ts';
import type {
  NamedProblem,
  Unregistered,
  UnregisteredReport,
} from '../../model/federation/overview.ts';
import type { Clock } from '../../world/world.ts';
import { found } from '../problems/found.ts';
import { ABSENCES } from '../problems/kinds/catalog.ts';
import { keyOf, namedProblem } from './problems.ts';

export const REPORT_EVERY_MS = 30 * SECOND_MS;
/** A report outlasts one that is lost. After this time, that of an agent which has ended is gone. */
const KEPT_MS = 2.5 * REPORT_EVERY_MS;
/** The services of one node, and the nodes, that are named. The status lists fewer problems anyway. */
const ITEMS_MAX = 10;
const NODES_MAX = 100;
const TEXT_LENGTH_MAX = 1_024;

interface Place {
  readonly datacenter: string;
  readonly node: string;
}

/** What an agent reports: the first absence of each service, with texts of a limited length. */
export function reportedAbsences(absent: Iterable<Absence>): readonly Unregistered[] {
  const first = new Map<string, Unregistered>();
  for (const { kind, id, service, cause, text } of absent) {
    if (first.size === ITEMS_MAX) break;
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

/** The latest report of each agent, on the leader. Agents repeat them, so a new leader soon has all. */
export class UnregisteredReports {
  readonly #clock: Clock;
  /** By node, the oldest first. */
  readonly #reports = new Map<
    string,
    { readonly atMs: number; readonly items: readonly Unregistered[] }
  >();

  constructor(clock: Clock) {
    this.#clock = clock;
  }

  note({ Node, Items }: UnregisteredReport): void {
    const node = shortName(Node);
    this.#reports.delete(node);
    if (Items.length === 0) return;
    const items = Items.slice(0, ITEMS_MAX).map(cut);
    this.#reports.set(node, { atMs: this.#clock.monotonic(), items });
    const [oldest = node] = this.#reports.keys();
    if (this.#reports.size > NODES_MAX) this.#reports.delete(oldest);
  }

  problems(datacenter: string): readonly NamedProblem[] {
    for (const [node, { atMs }] of this.#reports) {
      if (this.#clock.monotonic() - atMs < KEPT_MS) break;
      this.#reports.delete(node);
    }
    return [...this.#reports.keys()].sort().flatMap((node) => {
      const items = this.#reports.get(node)?.items ?? [];
      return items.map((one) => unregisteredProblem({ datacenter, node }, one));
    });
  }
}
