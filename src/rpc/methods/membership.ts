/** `Membership.…`: who belongs to a datacenter, and who is expelled. */

import { DCSpecificRequest, EmptyReply } from '../../model/blocks.ts';
import { ChangeProgress } from '../../model/federation/federation-change.ts';
import {
  Enrolment,
  ExpelPlan,
  ExpelRequest,
  Expulsion,
  ExpulsionExchange,
  IndexedBarred,
  Membership,
  MembershipRequest,
  RecordedNode,
} from '../../model/federation/membership.ts';
import { list, str, struct, u64 } from '../../wire/msgpack/schema.ts';
import { ONLY_READS } from '../effect.ts';
import type { RpcMethod } from '../method.ts';
import { type Needs, NOTHING } from '../needs.ts';

const EXPELS: Needs<unknown, never> = { rights: () => [['operator:write'], ['acl:write']] };

/** For client agents, whose token may have been lost. The reply has no secrets. */
export const MEMBERSHIP_READ: RpcMethod<MembershipRequest, Membership> = {
  name: 'Membership.Read',
  request: MembershipRequest,
  reply: Membership,
  effect: ONLY_READS,
  needs: NOTHING,
};

/** For gateways. The reply has only public keys, their digests, and names of datacenters. */
export const MEMBERSHIP_BARRED: RpcMethod<DCSpecificRequest, IndexedBarred> = {
  name: 'Membership.Barred',
  request: DCSpecificRequest,
  reply: IndexedBarred,
  effect: ONLY_READS,
  needs: NOTHING,
};

/** The certificate in the request is the proof. */
export const MEMBERSHIP_ENROL: RpcMethod<Enrolment, EmptyReply> = {
  name: 'Membership.Enrol',
  request: Enrolment,
  reply: EmptyReply,
  effect: { does: 'change', object: ({ Node }) => Node },
  needs: NOTHING,
};

/**
 * Tells a node that it was expelled; empty if it was not. On connections of type byte 7, since that is
 * all that an expelled node can open.
 */
export const MEMBERSHIP_VERDICT: RpcMethod<{ readonly Certificate: string }, string> = {
  name: 'Membership.Verdict',
  request: struct({ Certificate: str }),
  reply: str,
  effect: ONLY_READS,
  limitedAs: 'exempt',
  needs: NOTHING,
  routing: { to: 'here' },
};

/** The raft term of the server, by which an expelled majority learns of a recovery. Also on type byte 7. */
export const MEMBERSHIP_TERM: RpcMethod<Record<string, never>, number> = {
  name: 'Membership.Term',
  request: struct({}),
  reply: u64,
  effect: ONLY_READS,
  limitedAs: 'exempt',
  needs: NOTHING,
  routing: { to: 'here' },
};

/** Between leaders, with their replication tokens. Both then have the expulsions of both. */
export const MEMBERSHIP_EXCHANGE: RpcMethod<ExpulsionExchange, readonly Expulsion[]> = {
  name: 'Membership.Exchange',
  request: ExpulsionExchange,
  reply: list(Expulsion),
  effect: {
    does: 'change',
    object: () => 'the expulsions',
    isRoutine: true,
  },
  limitedAs: 'exempt',
  needs: EXPELS,
};

export const MEMBERSHIP_EXPEL: RpcMethod<ExpelRequest, ExpelPlan> = {
  name: 'Membership.Expel',
  request: ExpelRequest,
  reply: ExpelPlan,
  effect: {
    does: 'change',
    object: ({ Node }) => Node,
    instead: ({ Plan }) => (Plan ? 'read' : undefined),
    failure: (_, { Refusals }) => Refusals[0],
    command: ({ Node }) => ({ Name: 'federation expel', words: [Node], Node }),
  },
  limitedAs: 'exempt',
  needs: EXPELS,
};

export const MEMBERSHIP_PROGRESS: RpcMethod<DCSpecificRequest, ChangeProgress> = {
  name: 'Membership.Progress',
  request: DCSpecificRequest,
  reply: ChangeProgress,
  effect: ONLY_READS,
  needs: { rights: () => [['operator:read']] },
  routing: { to: 'leader', staleness: 'refused' },
};

export const MEMBERSHIP_LIST: RpcMethod<DCSpecificRequest, readonly RecordedNode[]> = {
  name: 'Membership.List',
  request: DCSpecificRequest,
  reply: list(RecordedNode),
  effect: ONLY_READS,
  sinceProtocol: 1,
  needs: { rights: () => [['operator:read']] },
};
