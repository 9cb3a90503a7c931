/**
 * Says for each former address of a hub who has followed the move, and who still needs that address.
 * The list of the operator, the warnings, and the refusal to retire an address all come from here.
 */

import { charterIn } from '../../federation/charter/charter.ts';
import { GATEWAY_KIND, wanAddress } from '../../federation/gateway-addresses.ts';
import { timeText } from '../../federation/links/faults.ts';
import { type GatewayMove, listMoves } from '../../federation/moves/former-addresses.ts';
import { shapeAmong } from '../../federation/paths/stored.ts';
import { firstFew } from '../../federation/problems/words.ts';
import { onlyDialsOut } from '../../federation/sites/places.ts';
import { markOf, sitesIn } from '../../federation/sites/records.ts';
import { type Warning, warning } from '../../federation/status/warnings.ts';
import {
  describeNeed,
  type FollowerState,
  FormerAddressStatus,
  MoveFollower,
} from '../../model/federation/former-address.ts';
import { isForNode } from '../../model/federation/invitation.ts';
import { mayConnect, SHAPE_KIND } from '../../model/federation/shape.ts';
import type { RecordOf } from '../../state/rows/row.ts';
import { ROWS } from '../../state/rows/table.ts';
import { authMethods } from '../../state/store/read/acl.ts';
import { checkedRecordIn, DamagedRecordError } from '../../state/store/read/checked-record.ts';
import { serviceDumpByKind } from '../../state/store/read/health.ts';
import { configEntries, federationStates } from '../../state/store/read/small-tables.ts';
import type { StoreReader } from '../../state/store/view.ts';
import { statusOf, storedInvitations } from '../joining/records.ts';
import { listInvitations } from '../people/guests.ts';
import { listSessions } from '../people/sessions.ts';

export type Confirmation = RecordOf<typeof ROWS.addressConfirmations>['answers'][number];

/** A place that dials the gateways of this datacenter. `mark` tells a site from an earlier one of its name. */
export interface Dialer {
  readonly name: string;
  readonly kind: 'site' | 'spoke' | 'datacenter';
  readonly mark: string;
}

/** They are read from the store, because gossip knows none of them just after a restart. */
export function listDialers(reader: StoreReader, own: string): readonly Dialer[] {
  const { Removed } = charterIn(reader);
  const shape = shapeAmong(configEntries(reader, SHAPE_KIND).result);
  const datacenters = federationStates(reader)
    .result.map(({ Datacenter }) => Datacenter.toLowerCase())
    .filter((name) => name !== own && !Removed.includes(name) && mayConnect(shape, own, name))
    .map((name): Dialer => {
      return { name, kind: onlyDialsOut(reader, name) ? 'spoke' : 'datacenter', mark: '' };
    });
  const sites = sitesIn(reader)
    .filter(({ hub }) => hub === own)
    .map(({ name, key }): Dialer => ({ name, kind: 'site', mark: markOf(key) }));
  return [...datacenters, ...sites];
}

export function confirmationKey(address: string, { name, mark }: Omit<Dialer, 'kind'>): string {
  return `${address} ${name} ${mark}`;
}

/** By `confirmationKey`. A damaged row confirms nothing, and the next round replaces it. */
export function readConfirmations(reader: StoreReader): ReadonlyMap<string, Confirmation> {
  try {
    const answers = checkedRecordIn(reader, ROWS.addressConfirmations)?.answers ?? [];
    return new Map(answers.map((one) => [confirmationKey(one.address, one), one]));
  } catch (error) {
    if (error instanceof DamagedRecordError) return new Map();
    throw error;
  }
}

function follower(Name: string, Kind: string, State: FollowerState, error = ''): MoveFollower {
  const NeedsFormer = !['reaches', 'stored', 'unasked'].includes(State);
  return MoveFollower.of({ Name, Kind, State, NeedsFormer, Error: error });
}

export function listFollowers(
  reader: StoreReader,
  own: string,
  move: GatewayMove,
  nowMs: number,
): readonly MoveFollower[] {
  const confirmations = readConfirmations(reader);
  const places = listDialers(reader, own).map((dialer) => {
    const answer = confirmations.get(confirmationKey(move.to, dialer));
    return follower(dialer.name, dialer.kind, answer?.state ?? 'unconfirmed', answer?.error);
  });
  const gateways = serviceDumpByKind(reader, GATEWAY_KIND).result;
  const published = gateways.map(wanAddress);
  // An invitation of format 3 does not record its addresses, so it may have only the former one.
  const invitations = storedInvitations(reader)
    .filter((one) => !isForNode(one.kind) && statusOf(one, nowMs).State === 'open')
    .filter(({ addresses }) => addresses?.includes(move.address) ?? true)
    .filter(({ addresses = [] }) => !addresses.some((address) => published.includes(address)))
    .map(({ name }) => follower(name, 'invitation', 'invited'));
  // A load balancer at that address may still send callers to this gateway.
  const sharing = gateways
    .filter((one) => wanAddress(one) === move.address)
    .map(({ Node }) => follower(Node?.Node ?? '', 'gateway', 'publishes'));
  const laptops = hasPeople(reader, nowMs) ? [follower('all', 'laptops', 'unasked')] : [];
  return [...places, ...invitations, ...laptops, ...sharing];
}

/** A laptop keeps the hub's address after its session has ended, so the hub cannot list them. */
function hasPeople(reader: StoreReader, nowMs: number): boolean {
  return (
    authMethods(reader).result.some(({ Type }) => Type === 'oidc') ||
    listInvitations(reader, nowMs).length > 0 ||
    listSessions(reader).length > 0
  );
}

export function describeMoves(
  reader: StoreReader,
  own: string,
  nowMs: number,
): readonly FormerAddressStatus[] {
  return listMoves(reader).map((move) => {
    const Followers = listFollowers(reader, own, move, nowMs);
    return FormerAddressStatus.of({
      Address: move.address,
      Node: move.node,
      MovedTo: move.to,
      Since: timeText(move.sinceMs),
      Error: move.error,
      MayGo: !Followers.some(({ NeedsFormer }) => NeedsFormer),
      Followers,
    });
  });
}

export function moveWarnings(
  reader: StoreReader,
  datacenter: string,
  nowMs: number,
): readonly Warning[] {
  return listMoves(reader).map((move) => {
    const { node, address: former, to: address, error, sinceMs } = move;
    const needing = listFollowers(reader, datacenter, move, nowMs).filter((one) => one.NeedsFormer);
    const fields = { datacenter, node, former, address };
    if (needing.length === 0) return { ...warning('gateway.moved', fields), sinceMs };
    const behind = { behind: firstFew(needing.map(describeNeed)), total: needing.length };
    const found =
      error === ''
        ? warning('gateway.moving', { ...fields, ...behind })
        : warning('gateway.former-closed', { ...fields, ...behind, error });
    return { ...found, sinceMs };
  });
}
