/** Makes the problems of the overview, and defines their order. */

import { sentRemedy } from '../../base/shell/remedy.ts';
import type { NamedProblem, Problem } from '../../model/federation/overview.ts';
import { CLAIMED } from '../../model/remedy.ts';
import { rankOf } from '../problems/consequences.ts';
import type { Decisions } from '../problems/decisions.ts';
import { fieldOf } from '../problems/declaration.ts';
import { type Found, heed, valuesOf } from '../problems/found.ts';
import { hasTrait, PROBLEMS } from '../problems/table.ts';

const WORST_FIRST: readonly string[] = ['critical', 'warning', 'unknown'];

/** What the finder of a problem knows beyond its kind and fields. */
interface Placed {
  /** The name of its row, if that is not the field `datacenter`. */
  readonly site?: string;
  /** If it is not `KIND:SITE` or `KIND:SITE:SUBJECT`. */
  readonly key?: string;
  readonly since?: string | undefined;
  /** For a kind whose gravity varies. */
  readonly health?: string;
}

export function keyOf(kind: string, site: string, subject = ''): string {
  return subject === '' ? `${kind}:${site}` : `${kind}:${site}:${subject}`;
}

/** The gravity that the table gives a kind, or else the one that its finder has given it. */
export function healthOf(kind: string, rated = 'warning'): string {
  const { health = 'varies' } = PROBLEMS.get(kind) ?? {};
  return health === 'varies' ? rated : health;
}

export function problemOf(one: Found, placed: Placed = {}): Problem {
  const { id: Kind, fields: Fields, cause: Cause, remedy } = one;
  const { site: Site = fieldOf(one, 'datacenter'), since: Since = '' } = placed;
  const Subject = fieldOf(one, PROBLEMS.get(Kind)?.subject ?? '');
  const Health = healthOf(Kind, placed.health);
  return {
    Key: placed.key ?? keyOf(Kind, Site, Subject),
    ...{ Kind, Health, Site, Subject, Since, Cause, ...sentRemedy(remedy), Fields },
    Acceptable: Health !== 'critical',
    AcceptedAt: '',
    Alike: null,
    Digest: '',
  };
}

/** A problem with the names in its fields that not every token may read. */
export function namedProblem(one: Found, placed: Placed = {}): NamedProblem {
  const [Nodes, Services] = [valuesOf(one, 'node'), valuesOf(one, 'service')];
  return { Problem: problemOf(one, placed), Nodes, Services };
}

/** The problem in the light of what the operator has decided. It keeps its row, its time and the rest of its key. */
export function heedProblem(one: NamedProblem, decided: Decisions): NamedProblem {
  const { Kind, Fields, Key, Site: site, Since: since, Health: health } = one.Problem;
  // The hub words the claim of a site by other rules, and gives it no remedy of its own.
  if (Fields === null || CLAIMED in Fields) return one;
  const heeded = heed({ id: Kind, fields: Fields }, decided);
  if (heeded === undefined) return one;
  return namedProblem(heeded, { key: Key.replace(Kind, heeded.id), site, since, health });
}

export function worstOf(problems: readonly Pick<Problem, 'Health'>[]): string {
  const rank = problems.reduce((worst, { Health }) => Math.min(worst, rankOf(Health)), Infinity);
  return WORST_FIRST[rank] ?? 'passing';
}

/** These describe how a datacenter was set up, and must not push down what has just happened. */
function isStanding({ Kind }: Problem): boolean {
  return hasTrait(Kind, 'standing');
}

/**
 * Critical problems first, standing ones last, and otherwise the newest first. `noticed` gives the
 * time for a problem that does not know since when it exists.
 */
export function inOrder(
  problems: readonly Problem[],
  noticed: (problem: Problem) => string,
): readonly Problem[] {
  const placed = problems.map((problem) => ({
    problem,
    group: problem.Health === 'critical' ? 0 : 1 + Number(isStanding(problem)),
    time: isStanding(problem) ? '' : problem.Since || noticed(problem),
  }));
  const compare = (a: string, b: string): number => Number(a > b) - Number(a < b);
  placed.sort(
    (a, b) =>
      a.group - b.group ||
      compare(b.time, a.time) ||
      rankOf(a.problem.Health) - rankOf(b.problem.Health),
  );
  return placed.map(({ problem }) => problem);
}
