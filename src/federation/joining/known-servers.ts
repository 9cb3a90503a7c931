/**
 * Decides which servers a node keeps in its directory. It joins them at its start, and asks them for
 * the secrets that it has missed. To a node with an old gossip key, exactly the servers that have the
 * new one look failed, so it must not forget those.
 */

import { joinHostPort } from '../../base/text/host-port.ts';
import { serverOfMember } from '../../model/cluster/consul-tags.ts';
import type { Member } from '../../model/cluster/member.ts';
import type { NodeRecord } from './node-folder.ts';

type KnownServers = Pick<NodeRecord, 'servers' | 'serverPorts'>;

/**
 * `others` are the other servers in the node's gossip. Gossip forgets failed members at a restart, so
 * a server that `isCutOff` from its leader also keeps the addresses that it had `before`.
 */
export function knownServers(
  before: KnownServers,
  others: readonly Member[],
  isCutOff: boolean,
): KnownServers {
  const seen = others.flatMap((member) => {
    const server = serverOfMember(member);
    if (server === null) return [];
    return {
      isGone: member.status !== 'alive' && member.status !== 'failed',
      servers: joinHostPort(server.address, member.port),
      serverPorts: joinHostPort(server.address, server.port),
    };
  });
  const listOf = (list: keyof KnownServers): readonly string[] => {
    const addresses = new Set(isCutOff ? before[list] : []);
    for (const one of seen) if (one.isGone) addresses.delete(one[list]);
    for (const one of seen) if (!one.isGone) addresses.add(one[list]);
    return [...addresses].sort();
  };
  return { servers: listOf('servers'), serverPorts: listOf('serverPorts') };
}
