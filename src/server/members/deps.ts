/**
 * What the code in this directory needs from the server: its store, raft, gossip, and calls to
 * other servers. The directory keeps the record of which nodes are members, and expels nodes.
 */

import type { Role } from '../../federation/charter/role.ts';
import type { Member } from '../../model/cluster/member.ts';
import type { IntentionPolicy } from '../../model/intention/default.ts';
import type { RpcCaller } from '../../rpc/method.ts';
import type { Consensus } from '../../state/consensus.ts';
import type { StoreSource } from '../../state/store/store.ts';
import type { Log } from '../../world/log/log.ts';
import type { Clock, Random } from '../../world/world.ts';
import type { RaftApply } from '../endpoints/deps.ts';
import type { ChangesMembers } from './changes.ts';

export interface MembersDeps {
  readonly datacenter: string;
  readonly nodeId: string;
  readonly role: Pick<Role, 'isPrimary'>;
  readonly store: StoreSource;
  readonly raftApply: RaftApply;
  readonly consensus: Pick<Consensus, 'view' | 'barrier' | 'removeServer' | 'leadershipTransfer'>;
  readonly rpc: RpcCaller;
  readonly clock: Clock;
  readonly random: Random;
  readonly log: Log;
  /** The decision on a call that matches no intention. */
  readonly intentionsDefault: IntentionPolicy;
  /** The members of the LAN pool, by name. */
  readonly lan: () => ReadonlyMap<string, Member>;
  readonly gossipKeys: () => readonly Uint8Array[];
  /** The names of all other datacenters, including those that are offline. */
  readonly others: () => readonly string[];
  /**
   * The datacenters that have a server of Consul. They are not called, since Consul logs an error
   * for each unknown method.
   */
  readonly foreign: () => readonly string[];
  /** Whether all servers can store system metadata; those of Consul 1.8 would crash. */
  readonly mayRecord: () => boolean;
  /** The secret of the replication token. */
  readonly token: () => string;
  /** Rejects if that server of this datacenter does not answer. */
  readonly ping: (server: Member, signal: AbortSignal) => Promise<unknown>;
  /** Why the server port would refuse this certificate (DER); `undefined` if it would accept it. */
  readonly findBan: (certificate: Uint8Array) => string | undefined;
}

/**
 * The dependencies of leader tasks and endpoints that do not change membership themselves, but ask
 * the actor `member-record` to do so.
 */
export type MembersCaller = MembersDeps & ChangesMembers;
