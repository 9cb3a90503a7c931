/** `Operator.PrimaryJoin…`: approval to replace the data of a secondary by that of its primary. */

import { DCSpecificRequest, EmptyReply } from '../../model/blocks.ts';
import { PrimaryJoinRequest, PrimaryJoinStatus } from '../../model/federation/primary-join.ts';
import { ONLY_READS } from '../effect.ts';
import type { RpcMethod } from '../method.ts';

/** Only the leader has compared the two datacenters. */
export const OPERATOR_PRIMARY_JOIN_STATUS: RpcMethod<DCSpecificRequest, PrimaryJoinStatus> = {
  name: 'Operator.PrimaryJoinStatus',
  request: DCSpecificRequest,
  reply: PrimaryJoinStatus,
  effect: ONLY_READS,
  needs: { rights: () => [['operator:read']] },
  routing: { to: 'leader', staleness: 'refused' },
};

export const OPERATOR_PRIMARY_JOIN: RpcMethod<PrimaryJoinRequest, EmptyReply> = {
  name: 'Operator.PrimaryJoin',
  request: PrimaryJoinRequest,
  reply: EmptyReply,
  effect: {
    does: 'change',
    object: ({ Primary }) => Primary,
    command: (request) => ({ Name: 'join-primary', words: [request.Primary] }),
  },
  needs: { rights: () => [['operator:write']] },
};
