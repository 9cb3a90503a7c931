/** `Secrets.…`: how nodes and datacenters get the present secrets, and how these are replaced. */

import { DCSpecificRequest } from '../../model/blocks.ts';
import {
  ExchangeReply,
  ExchangeRequest,
  FetchReply,
  FetchRequest,
  RotateRequest,
  RotationPlan,
  RotationProgress,
} from '../../model/federation/rotation.ts';
import { ONLY_READS, phrase } from '../effect.ts';
import type { RpcMethod } from '../method.ts';
import { NOTHING } from '../needs.ts';

/** The gossip tag of the nodes that take part in rotations: those of `mobius start`. */
export const ROTATION_TAG = 'ft_rot';

/** It needs no token, which may be the very thing that the node lacks: only it can read the reply. */
export const SECRETS_FETCH: RpcMethod<FetchRequest, FetchReply> = {
  name: 'Secrets.Fetch',
  request: FetchRequest,
  reply: FetchReply,
  effect: {
    does: 'read secrets',
    object: ({ Node }) => phrase('the secrets of', Node),
    hasSecrets: (_, { Encrypted }) => (Encrypted?.length ?? 0) > 0,
  },
  needs: NOTHING,
  routing: { to: 'leader', access: 'read', staleness: 'refused' },
  sinceProtocol: 1,
};

/** The same on connections of type byte 7, for a node whose certificate may no longer be trusted. */
export const SECRETS_RECOVER: RpcMethod<FetchRequest, FetchReply> = {
  ...SECRETS_FETCH,
  name: 'Secrets.Recover',
  routing: { to: 'here' },
};

/** Between datacenters. The caller's certificate is the proof, so no server may forward it unseen. */
export const SECRETS_EXCHANGE: RpcMethod<ExchangeRequest, ExchangeReply> = {
  name: 'Secrets.Exchange',
  request: ExchangeRequest,
  reply: ExchangeReply,
  effect: {
    does: 'change',
    object: ({ From }) => phrase('the secrets of the federation, with', From),
    isRoutine: true,
  },
  limitedAs: 'exempt',
  needs: NOTHING,
  routing: { to: 'here' },
};

export const SECRETS_ROTATE: RpcMethod<RotateRequest, RotationPlan> = {
  name: 'Secrets.Rotate',
  request: RotateRequest,
  reply: RotationPlan,
  effect: {
    does: 'change',
    object: ({ Parts, Datacenters }) => phrase('secrets', Parts, Datacenters),
    instead: ({ Plan }) => (Plan ? 'read' : undefined),
    failure: (_, { Refusals }) => Refusals[0],
    command: ({ Parts, Datacenters }) => ({
      Name: 'federation rotate',
      words: [...Parts, ...Datacenters],
    }),
  },
  limitedAs: 'exempt',
  needs: { rights: () => [['operator:write'], ['acl:write'], ['keyring:write']] },
  routing: { to: 'primary', access: 'write' },
};

export const SECRETS_PROGRESS: RpcMethod<DCSpecificRequest, RotationProgress> = {
  name: 'Secrets.Progress',
  request: DCSpecificRequest,
  reply: RotationProgress,
  effect: ONLY_READS,
  // It names tokens.
  needs: { rights: () => [['operator:read'], ['acl:read']] },
  routing: { to: 'primary', access: 'read', staleness: 'refused' },
};
