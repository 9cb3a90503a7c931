/**
 * The records with which a host that rebuilds a lost datacenter asks the other datacenters what has
 * changed since its backup. Consul has none of them.
 */

import { bool, list, str, struct, type TypeOf, u64 } from '../../wire/msgpack/schema.ts';
import { ACLPolicy, ACLToken } from '../acl/acl.ts';
import { Withdrawal } from '../withdrawals/withdrawal.ts';
import { Charter } from './charter.ts';
import { FederationState } from './federation-state.ts';
import { Expulsion } from './membership.ts';

export const RestoreQuestion = struct({ Lost: str });
export type RestoreQuestion = TypeOf<typeof RestoreQuestion>;

/** The federation as it is now. A restore does not turn this back. */
export const PresentFederation = struct(
  {
    Datacenter: str,
    /**
     * The name of a server of the supposedly lost datacenter that still answers. If it is set, all
     * other fields are empty.
     */
    Alive: str,
    /** Node IDs of the servers of the lost datacenter that gossip still lists. */
    ServerIDs: list(str),
    Primary: str,
    IsPrimary: bool,
    ClusterID: str,
    /** In a secondary: the index and the time of the primary up to which it has replicated. */
    Index: u64,
    AtMs: u64,
    GossipKey: str,
    /** The shared record of secrets as JSON, which says what rotations have replaced. */
    Facts: str,
    Charter,
    Expulsions: list(Expulsion),
    /** Only the policies and tokens through which datacenters and operators have access. */
    Policies: list(ACLPolicy),
    Tokens: list(ACLToken),
    States: list(FederationState),
    Withdrawals: list(Withdrawal),
  },
  { omitEmpty: ['Withdrawals'] },
);
export type PresentFederation = TypeOf<typeof PresentFederation>;
