/**
 * Finds the servers that can relay a connection of a site for their leader. A leader may be cut off from
 * a gateway or from the internet, but it always reaches a majority of the servers.
 */

import { Memo } from '../../base/memoize.ts';
import { joinHostPort } from '../../base/text/host-port.ts';
import { serverOfMember } from '../../model/cluster/consul-tags.ts';
import type { MembersView } from '../../model/cluster/member.ts';

/** Each connection asks for the list, and a pool may have thousands of members. */
const RELAYS = new Memo<MembersView, readonly string[]>();

/**
 * The server ports of all other servers that relay, those that gossip reports as alive first. A server
 * of Consul is left out, because it cannot relay.
 */
export function relayAddresses(lan: MembersView | undefined): readonly string[] {
  return lan === undefined ? [] : RELAYS.from(lan, '', () => findRelays(lan));
}

function findRelays({ members, self }: MembersView): readonly string[] {
  return [...members.values()]
    .flatMap((member) => serverOfMember(member) ?? [])
    .filter(({ name, status }) => name !== self && status !== 'left')
    .filter(({ isMobius }) => isMobius)
    .sort((a, b) => Number(b.status === 'alive') - Number(a.status === 'alive'))
    .map(({ address, port }) => joinHostPort(address, port));
}
