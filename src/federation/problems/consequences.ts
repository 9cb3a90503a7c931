/**
 * Drops the problems that others explain, so that each cause is shown once. One dead spoke among four
 * datacenters would otherwise be six problems. The rules are the `follows` of each kind in the table,
 * and those for the parts of a report below.
 */

import type { Candidate, Consequence, Trait } from './declaration.ts';
import { hasTrait, PROBLEMS } from './table.ts';

const WORST_FIRST: readonly string[] = ['critical', 'warning', 'unknown', 'passing'];

/** 0 for the worst. A health that a later release has added counts as critical. */
export function rankOf(health: string): number {
  return Math.max(0, WORST_FIRST.indexOf(health));
}

/**
 * Where a problem has shown, if that is not where it lies. A fault of any kind can show in a link, in
 * a replica, in a report that does not come, or in a trial. `ends` are the datacenters involved.
 */
export interface Symptom {
  readonly part: 'link' | 'copy' | 'report' | 'trial';
  readonly ends: readonly string[];
}

/**
 * Where a walk of `federation explain` can meet a fault. One kind may be met at several: an expired
 * certificate is read on a server, or fails a handshake on the path. A fault explains those of all later
 * ranks. What is plainly wrong in settings comes before what fails on the path, and that before what
 * merely follows from other faults.
 */
const RANKS = [
  'settings',
  'certificate',
  'same-name',
  'refusal',
  'trust',
  'gossip-key',
  'agreement',
  'leader',
  'token',
  /** This server does not reach the local gateways, which work for another one. */
  'cut-off',
  'path',
  'large-packet',
  /** A gateway may lack its token, and so its routes, because the primary cannot be reached. */
  'gateway',
  /** Gateways, members and copies stay unknown as long as anything above is broken. */
  'unknown-route',
  'membership',
  'copy',
  /** One of several gateways or servers. */
  'partial',
] as const;

export type Rank = (typeof RANKS)[number];

export interface Weighed extends Candidate {
  /** Set if a walk has met it. */
  readonly rank?: Rank;
  readonly symptom?: Symptom;
  /** An accepted warning is not shown, so nothing may be dropped for it. */
  readonly isAccepted?: boolean;
  /** What an untrusted site has reported explains nothing, and has been weighed by that site. */
  readonly isClaim?: boolean;
}

/** Without `of`, a problem of any kind can be the cause. */
interface Rule extends Partial<Pick<Consequence, 'of'>> {
  when(problem: Weighed, cause: Weighed): boolean;
}

function isAtEnd({ symptom }: Weighed, { site }: Weighed): boolean {
  return symptom?.ends.includes(site) === true;
}

const OF_SYMPTOMS: Readonly<Record<Symptom['part'], readonly Rule[]>> = {
  link: [
    {
      of: 'offline',
      when: ({ symptom, site }, cause) => [symptom?.ends[1], site].includes(cause.site),
    },
    {
      of: 'breaks-links',
      when: (link, cause) =>
        !cause.symptom && isAtEnd(link, cause) && rankOf(cause.health) <= rankOf(link.health),
    },
    {
      of: 'weakens-links',
      when: (link, cause) =>
        cause.isOfServer === true && isAtEnd(link, cause) && link.health !== 'critical',
    },
  ],
  copy: [
    {
      when: (copy, cause) =>
        cause.health === 'critical' &&
        cause.symptom?.part !== 'copy' &&
        isAtEnd(copy, cause) &&
        !hasTrait(cause.kind, 'of-workloads'),
    },
  ],
  report: [
    {
      when: (report, cause) =>
        cause.health === 'critical' && cause.symptom?.part !== 'report' && isAtEnd(report, cause),
    },
  ],
  trial: [
    {
      of: 'of-path',
      when: (trial, cause) => cause.symptom?.part !== 'trial' && isAtEnd(trial, cause),
    },
  ],
};

/** A datacenter that does not answer explains what depends on it, also if its own cause is known. */
const EXPLAIN_WHILE_DROPPED: readonly (Trait | undefined)[] = ['offline', 'cut-off'];

/** The problems that no other one explains, in their order. */
export function withoutConsequences<One extends Weighed>(problems: readonly One[]): readonly One[] {
  const shown = problems.filter(({ isAccepted, isClaim }) => !isAccepted && !isClaim);
  const byTrait = new Map<Trait | undefined, readonly One[]>([[undefined, shown]]);
  const having = (trait: Trait | undefined): readonly One[] => {
    const known = byTrait.get(trait) ?? shown.filter(({ kind }) => trait && hasTrait(kind, trait));
    byTrait.set(trait, known);
    return known;
  };
  const verdicts = new Map<One, boolean>();
  const stays = (one: One): boolean => {
    const known = verdicts.get(one);
    if (known !== undefined) return known;
    // While it is being judged it explains nothing, so two problems cannot hide each other.
    verdicts.set(one, false);
    const rules: readonly Rule[] = [
      ...(PROBLEMS.get(one.kind)?.follows ?? []),
      ...(one.symptom ? OF_SYMPTOMS[one.symptom.part] : []),
    ];
    const isExplained = rules.some(({ of, when }) =>
      having(of).some(
        (cause) =>
          cause !== one && when(one, cause) && (EXPLAIN_WHILE_DROPPED.includes(of) || stays(cause)),
      ),
    );
    verdicts.set(one, !isExplained);
    return !isExplained;
  };
  return ofFirstRank(problems.filter((one) => one.isClaim || stays(one)));
}

/** Whether a problem is one of those that an operator has `ordered`, or follows from one. */
export function isOrdered(one: Weighed, ordered: readonly Weighed[]): boolean {
  if (one.isClaim) return false;
  const follows = ({ of, when }: Consequence) =>
    ordered.some((cause) => hasTrait(cause.kind, of) && when(one, cause));
  return hasTrait(one.kind, 'ordered') || (PROBLEMS.get(one.kind)?.follows ?? []).some(follows);
}

/** The rules of the table come first, since they know more about two faults than their ranks do. */
function ofFirstRank<One extends Weighed>(causes: readonly One[]): readonly One[] {
  const first = RANKS.find((rank) => causes.some((one) => one.rank === rank));
  return causes.filter(({ rank }) => rank === undefined || rank === first);
}
