/** Keeps the members of removed datacenters out of the pool, whether they are alive or not. */

import { deadNode } from './nodes.ts';
import { broadcastLeave, eraseMember } from './serf-members.ts';
import type { Work } from './work.ts';

/** The broadcasts are for servers of Consul, which know no removal. */
export function exclude(work: Work, datacenters: readonly string[]): void {
  work.values.excluded = datacenters;
  for (const { name, tags } of [...work.members.current.values()]) {
    if (name === work.config.name || !datacenters.includes(tags['dc'] ?? '')) continue;
    const Incarnation = work.nodes.get(name)?.incarnation ?? 0;
    deadNode(work, { Incarnation, Node: name, From: name }, 0);
    broadcastLeave(work, name, true, 0);
    eraseMember(work, name);
  }
}
