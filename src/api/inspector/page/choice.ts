/** The user's selection, which all views share. */

export interface Choice {
  /** Row of the tree: a session ID, or the ID of a child that is not running. */
  row: string | null;
  /** Name of the actor, as in the route table. */
  actor: string | null;
  machine: string | null;
}

export const choice: Choice = { row: null, actor: null, machine: null };
