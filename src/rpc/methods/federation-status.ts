/**
 * The status of a federation in three steps: of one server, of a datacenter, of all. Any server
 * answers, because the status is needed most when there is no leader.
 */

import { DCSpecificRequest, EmptyReply } from '../../model/blocks.ts';
import {
  BriefReply,
  BriefRequest,
  CertificateStatus,
  type DatacenterStatus,
  DatacenterStatusReply,
  FaultStatus,
  type FederationStatus,
  FederationStatusReply,
  NameClaim,
  type ServerReport,
  ServerReportReply,
  type StatusReply,
} from '../../model/federation/federation-status.ts';
import { list } from '../../wire/msgpack/schema.ts';
import { ONLY_READS, ROUTINE_READ } from '../effect.ts';
import type { RpcMethod } from '../method.ts';
import { NOTHING } from '../needs.ts';

export type StatusMethod<Status> = RpcMethod<DCSpecificRequest, StatusReply<Status>>;

export const OPERATOR_SERVER_REPORT: StatusMethod<ServerReport> = {
  name: 'Operator.ServerReport',
  request: DCSpecificRequest,
  reply: ServerReportReply,
  effect: ONLY_READS,
  sinceProtocol: 1,
  needs: { rights: () => [['operator:read']] },
  routing: { to: 'here' },
};

export const OPERATOR_DATACENTER_STATUS: StatusMethod<DatacenterStatus> = {
  name: 'Operator.DatacenterStatus',
  request: DCSpecificRequest,
  reply: DatacenterStatusReply,
  effect: ONLY_READS,
  sinceProtocol: 1,
  needs: { rights: () => [['operator:read']] },
  routing: { to: 'datacenter' },
};

/** The same in a tenth of the bytes, for large federations. */
export const OPERATOR_BRIEF_STATUS: RpcMethod<BriefRequest, BriefReply> = {
  name: 'Operator.BriefStatus',
  request: BriefRequest,
  reply: BriefReply,
  effect: ONLY_READS,
  sinceProtocol: 1,
  needs: { rights: () => [['operator:read']] },
  routing: { to: 'datacenter' },
};

export const OPERATOR_FEDERATION_STATUS: StatusMethod<FederationStatus> = {
  name: 'Operator.FederationStatus',
  request: DCSpecificRequest,
  reply: FederationStatusReply,
  effect: ONLY_READS,
  sinceProtocol: 1,
  needs: { rights: () => [['operator:read']] },
  routing: { to: 'datacenter' },
};

/** What one server knows, for the holder of its recovery token. Calls of other agents are refused. */
export const OPERATOR_OWN_STATUS: StatusMethod<FederationStatus> = {
  ...OPERATOR_FEDERATION_STATUS,
  name: 'Operator.OwnStatus',
  needs: NOTHING,
  routing: { to: 'here' },
};

/** For the checks that the leader keeps. It has no token, and any TLS handshake shows as much. */
export const STATUS_CERTIFICATES: RpcMethod<EmptyReply, readonly CertificateStatus[]> = {
  name: 'Status.Certificates',
  request: EmptyReply,
  reply: list(CertificateStatus),
  effect: ROUTINE_READ,
  sinceProtocol: 1,
  needs: NOTHING,
  routing: { to: 'here', access: 'read' },
};

/**
 * Sent to the primary before a first join. The primary forwards it to the datacenter that it knows
 * under that name, which answers with its objections.
 */
export const STATUS_CLAIM_NAME: RpcMethod<NameClaim, readonly FaultStatus[]> = {
  name: 'Status.ClaimName',
  request: NameClaim,
  reply: list(FaultStatus),
  effect: ROUTINE_READ,
  sinceProtocol: 1,
  needs: NOTHING,
  routing: { to: 'datacenter', access: 'read' },
};
