/** Gives the recorded actors the names that a live page would, so that steps, incidents and links agree on them. */

import type { Entry, RecordedActor } from '../../../agent/recording/format.ts';
import { SiblingNames } from '../drawing/sibling-names.ts';
import type { Flight } from './flight.ts';

export function withDistinctNames(flight: Flight): Flight {
  const nodes = flight.nodes.map((node) => ({ ...node, entries: renameActors(node.entries) }));
  return { ...flight, nodes };
}

function renameActors(entries: readonly Entry[]): Entry[] {
  const names = new SiblingNames<number>();
  const rename = <Actor extends RecordedActor>(actor: Actor): Actor =>
    actor.isNamed ? actor : { ...actor, name: names.give(actor.id, actor.parent, actor.name) };
  let run: number | undefined;
  return entries.map((entry) => {
    if (entry.kind === 'end') names.release(entry.id);
    if (entry.kind === 'actor') return rename(entry);
    if (entry.kind !== 'begin') return entry;
    // A later file of the same run lists the living actors again.
    names.keepOnly(entry.run === run ? entry.actors.map(({ id }) => id) : []);
    run = entry.run;
    return { ...entry, actors: entry.actors.map(rename) };
  });
}
