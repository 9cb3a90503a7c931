/** The servers of the raft group as a comparison sees them, and which of them compares all. */

import { serverOfMember } from '../../model/cluster/consul-tags.ts';
import type { Member } from '../../model/cluster/member.ts';
import { releaseOf, runOf } from '../../model/cluster/release.ts';
import { RpcError } from '../../rpc/method.ts';
import type { RpcServerEntry } from '../../rpc/router-view.ts';
import type { RaftView } from '../../state/consensus.ts';

export interface GroupServer {
  readonly id: string;
  readonly node: string;
  readonly isLeader: boolean;
  /** Its release and its run, as far as gossip has them. */
  readonly program: string;
  /** False for Consul, which can only send a snapshot. */
  readonly sendsHashes: boolean;
  /** Absent for a server of mobius. */
  readonly consulVersion: string | undefined;
  /** Absent unless gossip lists it as alive. */
  readonly entry: RpcServerEntry | undefined;
}

/** In the order of their names. */
export function listGroup(raft: RaftView, members: readonly Member[]): readonly GroupServer[] {
  const servers = raft.configuration.servers.map(({ id, address }): GroupServer => {
    const withId = members.filter(({ tags }) => tags['id'] === id);
    const member = withId.find(({ status }) => status === 'alive') ?? withId[0];
    const server = member && serverOfMember(member);
    const tags = member?.tags ?? {};
    const entry = server && {
      node: server.name,
      datacenter: server.datacenter,
      address: { address: server.address, port: server.port },
    };
    return {
      id,
      node: member?.name ?? id,
      // A leader of Consul 1.8 sends no ID.
      isLeader: raft.leader?.id ? raft.leader.id === id : raft.leader?.address === address,
      program: `${server?.build} ${releaseOf(tags)} ${runOf(tags)}`,
      consulVersion: server?.isMobius ? undefined : server?.version,
      sendsHashes: server?.isMobius === true,
      entry: (member?.status === 'alive' && entry) || undefined,
    };
  });
  return servers.sort((a, b) => (a.node < b.node ? -1 : 1));
}

/** The leader if it can compare, and otherwise the first server that can. */
export function findComparingServer(group: readonly GroupServer[]): GroupServer | undefined {
  const able = group.filter(({ sendsHashes, entry }) => sendsHashes && entry !== undefined);
  return able.find(({ isLeader }) => isLeader) ?? able[0];
}

export function requireServer(group: readonly GroupServer[], name: string): GroupServer {
  const server = group.find(({ node }) => node.toLowerCase() === name.toLowerCase());
  if (server !== undefined) return server;
  const names = group.map(({ node }) => node).join(', ');
  throw new RpcError(`the raft group has no server of that name; its servers are ${names}`);
}

export function requireAlive({ node, entry }: GroupServer): RpcServerEntry {
  if (entry === undefined) throw new RpcError(`gossip does not list ${node} as alive`);
  return entry;
}
