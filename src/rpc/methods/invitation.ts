/** `Invitation.…`: how datacenters, servers and client agents join with one line. */

import { DCSpecificRequest } from '../../model/blocks.ts';
import {
  CertificateRenewal,
  InvitationStatus,
  InviteReply,
  InviteRequest,
  RedeemReply,
  RedeemRequest,
  RevokeRequest,
} from '../../model/federation/invitation.ts';
import { list, str } from '../../wire/msgpack/schema.ts';
import { ONLY_READS, phrase } from '../effect.ts';
import type { RpcMethod } from '../method.ts';
import { type Needs, NOTHING } from '../needs.ts';

/** An invited server reads all tokens. */
const INVITES: Needs<unknown, never> = { rights: () => [['operator:write'], ['acl:write']] };

/** Every datacenter can make any token, so the caller's certificate decides too. */
export const INVITE_NODE: RpcMethod<InviteRequest, InviteReply> = {
  name: 'Invitation.InviteNode',
  request: InviteRequest,
  reply: InviteReply,
  effect: {
    does: 'change',
    object: ({ Kind, Name }) => phrase(Kind, Name),
    command: (request) => ({ Name: 'federation invite', words: [request.Kind, request.Name] }),
  },
  needs: INVITES,
  notFromOutside: ({ Datacenter }, isPrimary) =>
    isPrimary
      ? undefined
      : `Permission denied: a node of ${Datacenter} can read the key of its certificate authority, so only ${Datacenter} and the primary may invite one: run this on a host of ${Datacenter}`,
};

export const INVITE_DATACENTER: RpcMethod<InviteRequest, InviteReply> = {
  name: 'Invitation.InviteDatacenter',
  request: InviteRequest,
  reply: InviteReply,
  effect: {
    does: 'change',
    object: ({ Name }) => Name,
    command: (request) => ({ Name: 'federation invite', words: [request.Name] }),
  },
  needs: INVITES,
  routing: { to: 'primary', access: 'write' },
};

/** A method of its own, so that no server can take it for the invitation of a trusted datacenter. */
export const INVITE_SITE: RpcMethod<InviteRequest, InviteReply> = {
  ...INVITE_DATACENTER,
  name: 'Invitation.InviteSite',
};

export const INVITATION_LIST: RpcMethod<DCSpecificRequest, readonly InvitationStatus[]> = {
  name: 'Invitation.List',
  request: DCSpecificRequest,
  reply: list(InvitationStatus),
  effect: ONLY_READS,
  needs: { rights: () => [['operator:read']] },
  sinceProtocol: 1,
  routing: { to: 'leader', staleness: 'refused' },
};

export const INVITATION_REVOKE: RpcMethod<RevokeRequest, InvitationStatus> = {
  name: 'Invitation.Revoke',
  request: RevokeRequest,
  reply: InvitationStatus,
  effect: {
    does: 'change',
    object: ({ ID }) => ID,
    command: (request) => ({ Name: 'federation revoke', words: [request.ID] }),
  },
  needs: { rights: () => [['operator:write']] },
};

/** From the server that a joining host has reached to its leader. The secret is the proof. */
export const INVITATION_REDEEM: RpcMethod<RedeemRequest, RedeemReply> = {
  name: 'Invitation.Redeem',
  request: RedeemRequest,
  reply: RedeemReply,
  effect: {
    does: 'change',
    object: ({ ID, Kind, Name, Node }) => phrase('invitation', ID, 'for', Kind, Name, Node),
    failure: (_, { Refusal }) => Refusal || undefined,
    // A host repeats the call until it has stored the answer.
    command: ({ ID, Name, Node }) => ({
      Name: 'start -join',
      words: [`(on ${Node}, invited as ${Name})`],
      once: ID,
      scope: 'set-up',
    }),
  },
  needs: NOTHING,
};

/**
 * For an invited client agent. On connections of type byte 7, since its certificate may have
 * expired; gateways do not forward those.
 */
export const INVITATION_RENEW: RpcMethod<CertificateRenewal, string> = {
  name: 'Invitation.RenewCertificate',
  request: CertificateRenewal,
  reply: str,
  effect: { does: 'change', object: ({ Node }) => Node },
  needs: { rights: ({ Node }) => [['node:write', Node]] },
  routing: { to: 'here' },
};
