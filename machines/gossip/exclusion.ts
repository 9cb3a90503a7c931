/** Keeps removed datacenters and expelled nodes out of the pool, whether they are alive or not. */

import { decodeTags } from '../../src/wire/gossip/serf.ts';
import type { Barred } from '../routes/gossip.ts';
import { markLeft } from './nodes.ts';
import { broadcastLeave, eraseMember } from './serf-members.ts';
import type { Work } from './work.ts';

export function exclude(work: Work, datacenters: readonly string[]): void {
  work.values.excluded = datacenters;
  drop(work, 'dc', datacenters);
}

export function bar(work: Work, { ids, admitted }: Barred): void {
  work.values.barred = { ids, admitted };
  drop(work, 'id', ids);
}

/** The broadcasts are for agents of Consul, which know no removal. */
function drop(work: Work, tag: string, values: readonly string[]): void {
  for (const { name, tags } of [...work.members.current.values(), ...pruned(work)]) {
    if (name === work.config.name || !values.includes(tags[tag] ?? '')) continue;
    markLeft(work, name);
    broadcastLeave(work, name, true, 0);
    eraseMember(work, name);
  }
}

/** Nodes that were pruned while they ran. Each would be a member again after its next probe. */
function pruned({ nodes, members }: Work) {
  return [...nodes.current.values()]
    .filter(({ name, state }) => (state === 'alive' || state === 'suspect') && !members.has(name))
    .map(({ name, meta }) => ({ name, tags: decodeTags(meta) }));
}
