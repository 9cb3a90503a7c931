/** The operations that could revive a withdrawn right, or end one that was not withdrawn. */

import { applies } from '../kinds.ts';
import type { OperationName } from '../operations/all.ts';

/**
 * What each operation is to a withdrawal. That comes after the backup of a `restore`, which is one by
 * `start -restore`, and after that of a `snapshot`. It comes just before any `other` operation.
 */
export const ROLES = {
  restore: 'restore',
  restoreTwice: 'restore',
  restoreFromDirectory: 'restore',
  theft: 'restore',
  goBack: 'snapshot',
  promote: 'other',
  promoteByForce: 'other',
  rotate: 'other',
  restart: 'other',
} as const satisfies Partial<Record<OperationName, string>>;

type Name = keyof typeof ROLES;
/** `home` is the hub of the sites, which has the fleet's file and most people. */
const PLACES = ['home', 'hub', 'spoke', 'site'] as const;
export type Place = (typeof PLACES)[number];

/** In the act `withdraw`, there is no other operation, and the faults strike the withdrawals themselves. */
export type Act = 'withdraw' | `${Name} ${Place}`;

/** A promotion chooses the other hub by itself. */
function listPlaces(name: Name): readonly Place[] {
  return PLACES.filter((place) =>
    place === 'home' ? !name.startsWith('promote') && applies(name, 'hub') : applies(name, place),
  );
}

/** A seed draws from these, so an act that stands twice is twice as likely. */
export const ACTS: readonly Act[] = [
  ...(['withdraw', 'withdraw', 'withdraw', 'promote hub', 'promoteByForce hub'] as const),
  ...(Object.keys(ROLES) as Name[]).flatMap((name) =>
    listPlaces(name).map((place) => `${name} ${place}` as const),
  ),
];

export function parseAct(text: string): Act {
  const act = ACTS.find((known) => known === text);
  if (act !== undefined) return act;
  throw new Error(`${text} is no act. Choose from ${[...new Set(ACTS)].join(', ')}.`);
}

export function splitAct(act: Exclude<Act, 'withdraw'>) {
  return act.split(' ') as [name: Name, place: Place];
}
