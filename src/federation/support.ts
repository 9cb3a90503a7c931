/** Reads from their gossip tags what all servers of a datacenter support, such as federation states. */

import { isMobiusServer, type Tags } from '../model/cluster/consul-tags.ts';
import { type MembersView, serverMembers } from '../model/cluster/member.ts';

/** Serf tag of servers that support them (since Consul 1.8). */
const SUPPORT_TAG = 'ft_fs';

/** Whether there are servers and all of them in the datacenter, alive or failed, have the tag. */
export function allUnderstand(
  view: MembersView | undefined,
  datacenter: string,
  tag = SUPPORT_TAG,
): boolean {
  return holdsForAll(view, datacenter, (tags) => tags[tag] === '1');
}

/** Whether the datacenter has servers, and none of them, alive or failed, is one of Consul. */
export function runsOnlyMobius(view: MembersView | undefined, datacenter: string): boolean {
  return holdsForAll(view, datacenter, isMobiusServer);
}

function holdsForAll(
  view: MembersView | undefined,
  datacenter: string,
  holds: (tags: Tags) => boolean,
): boolean {
  let found = false;
  for (const { tags, status } of serverMembers(view)) {
    if (tags['dc'] !== datacenter) continue;
    if (status === 'left' || status === 'leaving') continue;
    if (!holds(tags)) return false;
    found = true;
  }
  return found;
}
