/**
 * Ties an invitation to its maker, the token with which it was created. The invitation stops
 * working when that token is deleted or may no longer invite, and when a datacenter that was
 * involved in making it is removed.
 */

import { createHash } from 'node:crypto';
import { ACL_NOT_FOUND } from '../../acl/errors.ts';
import { expires, isExpired } from '../../acl/expiry.ts';
import { NS_PER_MS, SECOND_MS } from '../../base/time.ts';
import { charterIn } from '../../federation/charter/charter.ts';
import { removedText } from '../../federation/charter/removed-text.ts';
import { datacenterOfToken } from '../../federation/joining/access.ts';
import type { ACLToken } from '../../model/acl/acl.ts';
import { ACLTokenGetRequest } from '../../model/acl/rpc.ts';
import type { InviteRequest } from '../../model/federation/invitation.ts';
import { RpcError } from '../../rpc/method.ts';
import { ACL_TOKEN_READ } from '../../rpc/methods/acl.ts';
import { tokenByAccessor } from '../../state/store/read/acl.ts';
import type { Needs } from '../endpoints/deps.ts';
import type { JoinDeps } from './host.ts';
import type { InvitationRecord, Maker } from './records.ts';

/** Identifies the token that has made an invitation, of a host or of a guest. */
export type MakerToken = Pick<Maker, 'accessorId' | 'secretHash'>;

const TO_INVITE_HOSTS = ['operator:write', 'acl:write'] as const;

export function hashOf(content: string | Uint8Array): string {
  return createHash('sha256').update(content).digest('hex');
}

/**
 * Describes the maker of a new invitation, and says when its token expires (`untilMs`). Rejects if
 * the request or the token is from a removed datacenter.
 */
export async function makerOf(
  deps: JoinDeps,
  { Token, From }: InviteRequest,
): Promise<{ readonly maker: Maker; readonly untilMs: number }> {
  const token = await requireToken(deps, Token);
  const view = deps.store.view();
  const { Removed, Moves } = charterIn(view);
  const granted = Moves.find(({ Tokens }) => Tokens[0] === token.AccessorID)?.From;
  const involved = [deps.datacenter, From.toLowerCase(), datacenterOfToken(token), granted];
  const names = [...new Set(involved.flatMap((name) => name || []))];
  const removed = names.find((name) => name !== deps.datacenter && Removed.includes(name));
  if (removed !== undefined) {
    throw new RpcError(
      `Permission denied: the request or its token is from ${removed}. ${removedText(removed)}`,
    );
  }
  // A datacenter that was itself removed runs on alone, and may still invite nodes.
  const datacenters = names.filter((name) => !Removed.includes(name));
  const maker = { ...toMakerToken(token), datacenters };
  return { maker, untilMs: expiryOf(token) };
}

export async function requireToken({ acls }: Needs<'acls'>, secret: string): Promise<ACLToken> {
  const token = await acls?.tokenOf(secret);
  if (!token) throw new RpcError(ACL_NOT_FOUND);
  return token;
}

export function toMakerToken({ AccessorID, SecretID }: ACLToken): MakerToken {
  return { accessorId: AccessorID, secretHash: hashOf(SecretID) };
}

function expiryOf(token: ACLToken): number {
  const time = expires(token) ? token.ExpirationTime : null;
  if (time === null) return Number.POSITIVE_INFINITY;
  return time.unixSeconds * SECOND_MS + Math.floor(time.nanoseconds / NS_PER_MS);
}

/**
 * Returns the invitation, marked as revoked if its maker has ended. This is computed at each use
 * and not stored, because tokens end in many ways, also by replication and under a leader of Consul.
 */
export async function judged(deps: JoinDeps, record: InvitationRecord): Promise<InvitationRecord> {
  const { maker } = record;
  if (maker === undefined || deps.clock.now() >= record.expiresAtMs) return record;
  const { Removed } = charterIn(deps.store.view());
  const removed = maker.datacenters.find((name) => Removed.includes(name));
  if (removed !== undefined) return { ...record, revoked: `with the removal of ${removed}` };
  const revoked =
    record.revoked ??
    (await findEndOfMaker(
      deps,
      maker,
      await presentToken(deps, maker.accessorId),
      TO_INVITE_HOSTS,
    ));
  return revoked === undefined ? record : { ...record, revoked };
}

/** The secret is compared too, since a new token can be created with the accessor ID of a deleted one. */
export function isMaker(token: ACLToken | null, { secretHash }: MakerToken): token is ACLToken {
  return token !== null && hashOf(token.SecretID) === secretHash;
}

/** Why an invitation was revoked with its maker, as the end of a sentence. `token` has the maker's accessor ID. */
export async function findEndOfMaker(
  { acls, clock }: Needs<'acls' | 'clock'>,
  maker: MakerToken,
  token: ACLToken | null,
  needed: readonly (typeof TO_INVITE_HOSTS)[number][],
): Promise<string | undefined> {
  if (!isMaker(token, maker) || isExpired(token, clock)) {
    return 'with the token that made it, which was deleted';
  }
  const may = await acls?.resolve(token.SecretID);
  const mayInvite = needed.every((right) => may?.allows(right));
  return mayInvite ? undefined : 'because the token that made it may no longer invite';
}

/**
 * Looks up a token by its accessor ID. A secondary that does not replicate tokens asks the primary.
 */
async function presentToken(deps: JoinDeps, TokenID: string): Promise<ACLToken | null> {
  const stored = tokenByAccessor(deps.store.view(), TokenID).result;
  const Datacenter = deps.replication()?.primary;
  if (stored !== null || Datacenter === undefined || deps.acls?.usesStoredTokens()) return stored;
  const Token = deps.inviting?.replicationToken() ?? '';
  const request = ACLTokenGetRequest.of({ Datacenter, TokenID, TokenIDType: 'accessor', Token });
  return (await deps.rpc.call(ACL_TOKEN_READ, request)).Token;
}
