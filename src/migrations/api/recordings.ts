/**
 * Translates the states in recordings of earlier releases into those of today's charts, so that
 * they are still marked in the drawing and listed as incidents.
 */

import type { Entry, Recorded, RecordedActor } from '../../agent/recording/format.ts';

/**
 * Up to 1.0.0, raft had one state under `serving` for its role, its disk and its membership. The
 * regions about which such a state says nothing are left out.
 */
const RAFT_UP_TO_1_0: ReadonlyMap<string, Recorded> = new Map<string, Recorded>([
  ['"unconfigured"', { role: 'follower', membership: 'unconfigured' }],
  ['"outsider"', { role: 'follower', membership: 'outsider' }],
  ['"follower"', { role: 'follower' }],
  ['"installing"', { role: 'follower', log: 'installing' }],
  ['"canvassing"', { role: 'preCandidate' }],
  ['"candidate"', { role: 'candidate' }],
  ['{"leader":"establishing"}', { role: { leader: 'establishing' } }],
  ['{"leader":"leading"}', { role: { leader: 'leading' } }],
  ['{"leader":"transferring"}', { role: { leader: 'transferring' } }],
  ['{"leader":"hung"}', { role: 'leader', disk: 'hung' }],
  ['"hung"', { disk: 'hung' }],
  ['"stalled"', { disk: 'failing' }],
]);

function raftValue(value: Recorded): Recorded {
  const serving = RAFT_UP_TO_1_0.get(JSON.stringify(Reflect.get(Object(value), 'serving')));
  return serving === undefined ? value : { serving };
}

export function withPresentStates(entries: readonly Entry[]): readonly Entry[] {
  const rafts = new Set<number>();
  const meet = <Actor extends RecordedActor>(actor: Actor): Actor => {
    if (actor.machine !== 'raft') return actor;
    rafts.add(actor.id);
    return actor.value === undefined ? actor : { ...actor, value: raftValue(actor.value) };
  };
  return entries.map((entry) => {
    if (entry.kind === 'begin') {
      rafts.clear();
      return { ...entry, actors: entry.actors.map(meet) };
    }
    if (entry.kind === 'actor') return meet(entry);
    const isOfRaft = entry.kind === 'state' && rafts.has(entry.id);
    return isOfRaft ? { ...entry, value: raftValue(entry.value) } : entry;
  });
}
