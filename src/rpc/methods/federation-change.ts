/** The methods by which a datacenter is promoted, removed or admitted again. */

import { DCSpecificRequest } from '../../model/blocks.ts';
import {
  ChangePlan,
  ChangeProgress,
  ChangeRequest,
} from '../../model/federation/federation-change.ts';
import { Standing, StandingRequest } from '../../model/federation/standing.ts';
import { ONLY_READS, ROUTINE_READ } from '../effect.ts';
import type { RpcMethod } from '../method.ts';
import { NOTHING } from '../needs.ts';

/** Between leaders, which have no token for each other. */
export const STATUS_STANDING: RpcMethod<StandingRequest, Standing> = {
  name: 'Status.Standing',
  request: StandingRequest,
  reply: Standing,
  effect: ROUTINE_READ,
  needs: NOTHING,
  routing: { to: 'leader', access: 'read' },
};

export type ChangeMethod = RpcMethod<ChangeRequest, ChangePlan>;

/** A plan needs the same rights as the change: it lists tokens and policies. */
function inPrimary(name: string, command: string): ChangeMethod {
  return {
    name,
    request: ChangeRequest,
    reply: ChangePlan,
    effect: {
      does: 'change',
      object: ({ Name }) => Name,
      instead: ({ Plan }) => (Plan ? 'read' : undefined),
      failure: (_, { Refusals }) => Refusals[0],
      command: ({ Name }) => ({ Name: command, words: [Name] }),
    },
    needs: { rights: () => [['operator:write'], ['acl:write']] },
    routing: { to: 'primary', access: 'write' },
  };
}

export const OPERATOR_PROMOTE = inPrimary('Operator.FederationPromote', 'federation promote');
export const OPERATOR_REMOVE = inPrimary('Operator.FederationRemove', 'federation remove');
export const OPERATOR_ADMIT = inPrimary('Operator.FederationAdmit', 'federation admit');

/** A forced promotion of the datacenter that answers. */
export const OPERATOR_TAKE_OVER: ChangeMethod = {
  ...inPrimary('Operator.FederationTakeOver', 'federation promote -force'),
  routing: { to: 'leader', access: 'write', datacenter: ({ Name }) => Name.toLowerCase() },
};

/** Gives up the changes that the answering datacenter or site has lost by going back in time. */
export const OPERATOR_ACCEPT_REVERT: ChangeMethod = {
  ...inPrimary('Operator.FederationAcceptRevert', 'federation accept-revert'),
  routing: { to: 'leader', access: 'write' },
};

export const OPERATOR_CHANGE_PROGRESS: RpcMethod<DCSpecificRequest, ChangeProgress> = {
  name: 'Operator.FederationProgress',
  request: DCSpecificRequest,
  reply: ChangeProgress,
  effect: ONLY_READS,
  needs: { rights: () => [['operator:read']] },
  routing: { to: 'leader', staleness: 'refused' },
};
