/** The last changes, from the memory of whichever server is asked. */

import type { Authorizer } from '../../acl/authorizer.ts';
import { DCSpecificRequest } from '../../model/blocks.ts';
import { type Change, IndexedChanges } from '../../model/federation/change-log.ts';
import { ONLY_READS } from '../effect.ts';
import type { RpcMethod } from '../method.ts';

export const OPERATOR_CHANGES: RpcMethod<DCSpecificRequest, IndexedChanges> = {
  name: 'Operator.Changes',
  request: DCSpecificRequest,
  reply: IndexedChanges,
  effect: ONLY_READS,
  needs: {
    shown: (reply, may) => ({ ...reply, Changes: reply.Changes.filter((one) => sees(may, one)) }),
  },
  routing: { to: 'datacenter' },
};

/** Members and checks as in the catalog, all others as in the status of the federation. */
function sees(may: Authorizer, { Kind, Node, Service }: Change): boolean {
  if (Kind !== 'member' && Kind !== 'health') return may.allows('operator:read');
  return may.allows('node:read', Node) && (Service === '' || may.allows('service:read', Service));
}
