/**
 * The rules by which a node follows its host to a new IP address, as after a new DHCP lease. The
 * chart `address-watch` applies them while the node runs.
 */

import { isWithin, networkOf } from '../world/address-template/ip.ts';
import { familyOf } from '../world/addresses.ts';
import type { HostAddress } from '../world/world.ts';

/**
 * Why a node does not move by itself.
 *
 * - `no-successor`: the host has got no other address yet
 * - `unclear`: it has got several, or one outside the network that the operator has chosen
 * - `servers`: other servers know this one by its address, and all of them may have lost theirs
 * - `published`: other datacenters dial the lost address
 * - `configured`: a setting names the lost address
 * - `failing`: a start at the new address would fail, or lose data
 */
export const ADDRESS_OBSTACLES = [
  'no-successor',
  'unclear',
  'servers',
  'published',
  'configured',
  'failing',
] as const;

export interface AddressObstacle {
  readonly why: (typeof ADDRESS_OBSTACLES)[number];
  readonly error?: string;
}

/** The address of a node that its host no longer has. */
export interface LostAddress extends AddressObstacle {
  readonly address: string;
  /** The addresses that the host has got in its place. */
  readonly successors: readonly string[];
}

export interface AddressMove {
  readonly from: string;
  readonly to: string;
  /** Unix milliseconds. */
  readonly atMs: number;
}

/** Resolves with what keeps the node from starting at `to`, or with `null`. A rejection is `failing`. */
export type MoveCheck = (from: string, to: HostAddress) => Promise<AddressObstacle | null>;

/** Where the only server of a site listens while its host lacks a usable address. */
export const RETREAT_ADDRESS = '127.0.0.1';

/** Resolves with the move that ends a retreat, or with `null` while the host still lacks an address. */
export type ReturnCheck = () => Promise<Omit<AddressMove, 'atMs'> | null>;

/** A host gives itself such an address while DHCP does not answer. */
const LINK_LOCAL = /^(169\.254\.|fe80:)/;

/** The addresses at which other hosts could reach this one. */
export function outwardAddresses(interfaces: readonly HostAddress[]): readonly HostAddress[] {
  return interfaces.filter(({ internal, address }) => !internal && !LINK_LOCAL.test(address));
}

export interface AddressHistory {
  readonly own: HostAddress;
  /** The host's addresses when the node started, when it last had `own`, and now. */
  readonly atStart: readonly HostAddress[];
  readonly before: readonly HostAddress[];
  readonly present: readonly HostAddress[];
}

/**
 * The addresses that have come in place of the node's own. On the same interface, a new lease may
 * come before the old one goes. On another interface only a later one counts, so that a node never
 * retreats to the bridge of containers or to a VPN while its network is down. Without such an address,
 * a second line counts if the host's default route now uses it.
 */
export function successorsOf({ own, atStart, before, present }: AddressHistory) {
  const isIn = (list: readonly HostAddress[], { address }: HostAddress): boolean =>
    list.some((known) => known.address === address);
  const usable = present.filter(
    ({ address, noCarrier }) => !noCarrier && familyOf(address) === familyOf(own.address),
  );
  const beside = usable.filter((one) => one.name === own.name && !isIn(atStart, one));
  const later = usable.filter((one) => !isIn(before, one));
  const routed = usable.filter((one) => one.hasDefaultRoute && one.name !== own.name);
  return [beside, later, routed].find((found) => found.length > 0) ?? [];
}

/** The addresses as a node sees them that others dial. The default route says nothing about those. */
export function withoutRoutes(addresses: readonly HostAddress[]): readonly HostAddress[] {
  return addresses.map(({ hasDefaultRoute: _, ...address }) => address);
}

/**
 * Whether the Raft configuration has this server alone. One that has just joined has no configuration
 * yet, although the others may know its address already.
 */
export function isOnlyServer(servers: readonly { readonly id: string }[], nodeId: string): boolean {
  return servers.length === 1 && servers[0]?.id === nodeId;
}

/** Whether `address` belongs to the network to which an interface is attached. */
export function isInNetworkOf({ address: own, prefixLength }: HostAddress, address: string) {
  const network = prefixLength === undefined ? undefined : networkOf(`${own}/${prefixLength}`);
  return network !== undefined && isWithin(address, network);
}
