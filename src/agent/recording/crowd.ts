/** Counts the crowd of an actor, such as the members of a gossip pool, alike for the inspector and for recordings. */

/** What a machine says in `meta.crowd` about the many things that each follow another chart. */
interface Crowd {
  readonly machine: string;
  readonly title: string;
  /** For things that are rows in the context, not actors: their number in each state, by its key. */
  readonly count?: (context: unknown) => Readonly<Record<string, number>>;
}

export interface LogicLike {
  readonly id?: string;
  readonly root?: { readonly meta?: { readonly crowd?: Crowd } };
}

export function crowdOf(logic: LogicLike | null | undefined): Crowd | undefined {
  return logic?.root?.meta?.crowd;
}

/** The rows of a crowd in each state, by the state's ID; `undefined` unless the machine has a crowd of rows. */
export function countCrowdRows(
  logic: LogicLike | null | undefined,
  context: unknown,
): Readonly<Record<string, number>> | undefined {
  const crowd = crowdOf(logic);
  if (crowd?.count === undefined) return undefined;
  const rows = Object.entries(crowd.count(context));
  return Object.fromEntries(rows.map(([key, count]) => [`${crowd.machine}.${key}`, count]));
}
