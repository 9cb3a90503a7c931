/** Groups the actors of a process by their supervisors, for the first view and the list of actors. */

import { type Notice, noticesOf } from './context.ts';
import { type KnownActor, type ProcessModel, type TreeRow, treeRows } from './process-model.ts';

export interface ListedActor extends TreeRow {
  /** Names the actor in links. It stays the same when the actor restarts. */
  readonly key: string;
  /** `undefined` for a child that does not run, and for the row that counts a pool's others. */
  readonly actor: KnownActor | undefined;
  readonly notices: readonly Notice[];
}

export interface ActorGroup {
  readonly supervisor: ListedActor;
  /** The names of the actors above the supervisor, from the root down. */
  readonly path: readonly string[];
  /** Their depth counts from 0 within the group. */
  readonly actors: ListedActor[];
}

/** Only names in the actor system are unique; other actors are named below their parent. */
export function keyOf(actor: KnownActor, model: ProcessModel): string {
  const parent = model.actors.get(actor.parentId ?? '');
  return actor.systemId ?? (parent ? `${keyOf(parent, model)}/${actor.name}` : actor.name);
}

/** Leaves out the calls and watches that a state invokes: they have no state of their own to show. */
export function actorGroups(model: ProcessModel): readonly ActorGroup[] {
  const groups: ActorGroup[] = [];
  const above: { readonly name: string; readonly group: ActorGroup; readonly indent: number }[] =
    [];
  for (const row of treeRows(model)) {
    const actor = model.actors.get(row.id);
    const key = actor ? keyOf(actor, model) : row.name;
    const isSupervisor = model.supervisions.has(row.id);
    const notices = isSupervisor ? [] : noticesOf(actor?.snapshot, model.chartOf(actor));
    const listed = { ...row, key, actor, notices };
    above.length = row.depth;
    let { group, indent = 0 } = above.at(-1) ?? {};
    if (group === undefined || isSupervisor) {
      group = { supervisor: listed, path: above.map(({ name }) => name), actors: [] };
      groups.push(group);
      indent = 0;
    } else if (actor === undefined || actor.machine !== null || actor.systemId !== null) {
      group.actors.push({ ...listed, depth: indent });
      indent += 1;
    }
    above.push({ name: row.name, group, indent });
  }
  return groups;
}
