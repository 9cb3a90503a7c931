/**
 * Creates and revokes invitations, on the leader. An invitation is a secret with which one new
 * datacenter, server or client can join; only its hash is stored. `redeeming.ts` answers the host
 * that uses it.
 */

import { inSentence, mobius } from '../../base/shell/command.ts';
import { DAY_MS, HOUR_MS } from '../../base/time.ts';
import { pinOf } from '../../federation/joining/authority.ts';
import {
  INVITATION_ID_BYTES,
  INVITATION_SECRET_BYTES,
  invitationText,
} from '../../federation/joining/invitation.ts';
import {
  CONFLICTS,
  NO_SUCH_INVITATION,
  optionsViolation,
} from '../../federation/joining/options.ts';
import { serverAddresses } from '../../federation/joining/server-addresses.ts';
import type {
  InvitationKind,
  InvitationStatus,
  InviteReply,
  InviteRequest,
} from '../../model/federation/invitation.ts';
import { isForNode } from '../../model/federation/invitation.ts';
import { RpcError } from '../../rpc/method.ts';
import { claimNameForSite } from '../peering/former-peers.ts';
import type { JoinDeps } from './host.ts';
import { type Host, obstacle, primaryGateways } from './host.ts';
import { hashOf, judged, makerOf } from './maker.ts';
import {
  deleteInvitation,
  statusOf,
  storedInvitation,
  storedInvitations,
  storeInvitation,
} from './records.ts';

const DEFAULT_LIFE_MS = HOUR_MS;
/**
 * How long an expired invitation is kept, so that a host that uses it is told the reason for the
 * refusal.
 */
const REMEMBERED_MS = 7 * DAY_MS;
/**
 * The most stored invitations. At this limit the oldest closed ones are deleted early; if all are
 * open, no new one is made.
 */
const INVITATIONS_MAX = 1000;
const ADDRESSES_MAX = 5;

export async function invite(
  host: Host,
  kind: InvitationKind,
  request: InviteRequest,
): Promise<InviteReply> {
  const { deps } = host;
  const name = request.Name.toLowerCase();
  const lifeMs = request.LifeMs || DEFAULT_LIFE_MS;
  const Servers = serverAddresses(deps.lanMembers?.() ?? [], 'server');
  const addresses = (isForNode(kind) ? Servers : primaryGateways(host)).slice(0, ADDRESSES_MAX);
  const refusal = optionsViolation({ ...request, Kind: kind }) ?? obstacle(host, kind, name);
  if (refusal !== undefined) throw new RpcError(refusal);
  if (addresses.length === 0) {
    throw new RpcError(
      `${deps.datacenter} has no gateway: start one of its servers with -wan-address`,
    );
  }
  const { maker, untilMs } = await makerOf(deps, request);
  if (kind === 'site') await claimNameForSite(deps, name);
  await makeRoom(deps, kind, name);
  const hex = (bytes: number): string => Buffer.from(deps.random.bytes(bytes)).toString('hex');
  const [id, secret] = [hex(INVITATION_ID_BYTES), hex(INVITATION_SECRET_BYTES)];
  const nowMs = Math.floor(deps.clock.now());
  const record = {
    id,
    kind,
    name,
    secretHash: hashOf(secret),
    expiresAtMs: Math.min(nowMs + lifeMs, untilMs),
    wrongTries: 0,
    maker,
    ...(!isForNode(kind) && { addresses }),
  };
  await storeInvitation(deps.raftApply, record);
  const pin = pinOf(host.authority.certPem);
  const Invitation = invitationText({
    kind,
    name,
    host: deps.datacenter,
    addresses,
    pin,
    id,
    secret,
  });
  const status = statusOf(record, nowMs);
  deps.log.info('invitation created', { id, kind, name, accessor_id: status.MadeBy });
  return { ...status, Invitation, Servers };
}

/** Forgets old invitations, and revokes earlier ones for the name, so that only one host gets it. */
async function makeRoom(deps: JoinDeps, kind: InvitationKind, name: string): Promise<void> {
  const { store, raftApply, clock } = deps;
  const all = storedInvitations(store.view());
  let count = all.length;
  for (const record of all) {
    // Checking whether the maker's token still exists may need a call to the primary, so it is done
    // only when room is needed.
    const counted = count >= INVITATIONS_MAX ? await judged(deps, record) : record;
    const isOpen = statusOf(counted, clock.now()).State === 'open';
    const isRival = record.name === name && isForNode(record.kind) === isForNode(kind);
    if (record.expiresAtMs + REMEMBERED_MS < clock.now() || (!isOpen && count >= INVITATIONS_MAX)) {
      await deleteInvitation(raftApply, record);
      count -= 1;
    } else if (isRival && record.revoked === undefined && clock.now() < record.expiresAtMs) {
      await storeInvitation(raftApply, { ...record, revoked: `by a newer one for ${name}` });
    }
  }
  if (count < INVITATIONS_MAX) return;
  throw new RpcError(`${INVITATIONS_MAX} ${CONFLICTS.full}: use or revoke some of them first`);
}

export async function revoke(deps: JoinDeps, id: string): Promise<InvitationStatus> {
  const record = storedInvitation(deps.store.view(), id);
  if (record === undefined) {
    throw new RpcError(`${deps.datacenter} ${NO_SUCH_INVITATION} ${JSON.stringify(id)}`);
  }
  if (record.used !== undefined) {
    const remedy = !isForNode(record.kind)
      ? `${inSentence(mobius('federation remove', {}, record.name))} removes the ${record.kind}`
      : `${inSentence(mobius('federation expel', {}, record.name))} removes the node`;
    throw new RpcError(`${CONFLICTS.used} ${record.used.node}: ${remedy}`);
  }
  const revoked = { ...record, revoked: 'by an operator' };
  await storeInvitation(deps.raftApply, revoked);
  deps.log.info('invitation revoked', { id, name: record.name });
  return statusOf(revoked, deps.clock.now());
}
