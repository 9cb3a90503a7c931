/** Lists where the servers of a datacenter can be reached, for invitations and for renewals. */

import { joinHostPort } from '../../base/text/host-port.ts';
import { serverOfMember } from '../../model/cluster/consul-tags.ts';
import type { Member } from '../../model/cluster/member.ts';

/** Addresses of the living servers among `members`. */
export function serverAddresses(
  members: Iterable<Member>,
  port: 'server' | 'gossip',
): readonly string[] {
  return [...members]
    .flatMap((member) => {
      const server = member.status === 'alive' ? serverOfMember(member) : null;
      if (server === null) return [];
      return joinHostPort(server.address, port === 'server' ? server.port : member.port);
    })
    .sort();
}
