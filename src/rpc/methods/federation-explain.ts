/** `Operator.Federation…`: walks the way between two datacenters. Consul has none of these. */

import { DCSpecificRequest } from '../../model/blocks.ts';
import {
  CopyObservation,
  EchoReply,
  EchoRequest,
  ExplainRequest,
  Explanation,
  Survey,
  SurveyRequest,
} from '../../model/federation/federation-explain.ts';
import { ONLY_READS } from '../effect.ts';
import type { RpcMethod } from '../method.ts';
import { NOTHING } from '../needs.ts';

/**
 * Never forwarded by a server. Nothing else may have to work for an explanation, and a server must
 * not lend its certificate to a caller.
 */
const HERE = { to: 'here', access: 'read' } as const;

export const FEDERATION_EXPLAIN: RpcMethod<ExplainRequest, Explanation> = {
  name: 'Operator.FederationExplain',
  request: ExplainRequest,
  reply: Explanation,
  effect: ONLY_READS,
  sinceProtocol: 1,
  needs: { rights: () => [['operator:read']] },
  routing: HERE,
};

/** Only for the server's own agent, which has checked its recovery token. */
export const FEDERATION_EXPLAIN_OWN: RpcMethod<ExplainRequest, Explanation> = {
  ...FEDERATION_EXPLAIN,
  name: 'Operator.FederationExplainOwn',
  needs: NOTHING,
};

/** Only for servers of other datacenters, by their certificates: tokens may be what is broken. */
export const FEDERATION_SURVEY: RpcMethod<SurveyRequest, Survey> = {
  name: 'Operator.FederationSurvey',
  request: SurveyRequest,
  reply: Survey,
  effect: ONLY_READS,
  sinceProtocol: 1,
  needs: NOTHING,
  routing: HERE,
};

/** Only for servers of other datacenters. Returns the padding, to try large packets both ways. */
export const FEDERATION_ECHO: RpcMethod<EchoRequest, EchoReply> = {
  name: 'Operator.FederationEcho',
  request: EchoRequest,
  reply: EchoReply,
  effect: ONLY_READS,
  sinceProtocol: 1,
  needs: NOTHING,
  routing: HERE,
};

/** Needs no token, like `ACL.ReplicationStatus`, which has the same about ACL objects. */
export const FEDERATION_COPIES: RpcMethod<DCSpecificRequest, CopyObservation> = {
  name: 'Operator.FederationCopies',
  request: DCSpecificRequest,
  reply: CopyObservation,
  effect: ONLY_READS,
  sinceProtocol: 1,
  needs: NOTHING,
  routing: { to: 'leader', staleness: 'refused' },
};
