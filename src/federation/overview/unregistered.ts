/**
 * The problems of services and checks that an agent holds and the catalog lacks: one for each service,
 * however many of its instances and checks are missing. Agents report them to the leader. The asked
 * agent adds its own, which also works while it reaches no server.
 */

import type { Absence } from '../../agent/local/definitions.ts';
import { advice, type Remedy } from '../../base/shell/remedy.ts';
import { detached } from '../../base/text/detached.ts';
import { shortName } from '../../base/text/short-name.ts';
import { SECOND_MS } from '../../base/time.ts';
import type {
  NamedProblem,
  Unregistered,
  UnregisteredReport,
} from '../../model/federation/overview.ts';
import type { Clock } from '../../world/world.ts';
import { sentence } from '../status/findings.ts';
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

/** The text of a refusal is not shown where it may name what the reader must not see. */
const WORDS: Readonly<Record<Absence['cause'], (text: string) => readonly [string, Remedy]>> = {
  'store full': () => [
    'the store has no room for it',
    advice`Make room in the store. The agent then registers it within two minutes.`,
  ],
  denied: () => [
    'its token may not write it',
    advice`Register it with a token that may write it. A file names that token in "token", or in acl.tokens.config_file_service_registration.`,
  ],
  invalid: (text) => [
    `the servers find it invalid: ${shortName(text)}`,
    advice`Correct its definition, and register it again.`,
  ],
  unanswered: (text) => [
    `the agent could not write it yet: ${shortName(text)}`,
    advice`The agent keeps trying. If this lasts, check that the servers have a leader, and that the agent reaches them.`,
  ],
  'not loaded': () => [
    'it did not fit into the heap when the agent started',
    advice`The log of that start names its files. Delete them if they are not needed, or give the agent a larger heap (NODE_OPTIONS=--max-old-space-size=<MiB>), and restart it.`,
  ],
};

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
  const cause = Object.hasOwn(WORDS, Cause) ? (Cause as Absence['cause']) : 'unanswered';
  const [why, remedy] = WORDS[cause](Text);
  const name = shortName(Service);
  const part = `The ${Kind === 'service' ? 'instance' : 'check'} ${shortName(ID)}`;
  const isWhole = Kind === 'service' && ID === Service;
  const what = isWhole ? `The service ${name}` : name ? `${part} of the service ${name}` : part;
  return namedProblem(
    {
      kind: 'service.unregistered',
      key: keyOf('service.unregistered', datacenter, `${name}:${node}`),
      health: 'critical',
      site: datacenter,
      subject: name || node,
      cause: sentence(`${what} on ${node} is not in the catalog of ${datacenter}, because ${why}`),
      remedy,
    },
    { Nodes: [node], Services: Service === '' ? [] : [Service] },
  );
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
