/**
 * The former addresses of a gateway of `mobius start`. Sites and spokes only dial, so they learn a new
 * address only through one that they know. A gateway that was restarted with another `-wan-address`
 * therefore keeps the former one, and names it in its registration until it is retired.
 *
 * Everything is read from that registration. So the former addresses of an expelled host vanish with
 * it, as its present one does. `docs/internals/moving-a-hub.md` describes the whole move.
 */

import { splitHostPort } from '../../base/text/host-port.ts';
import { printable } from '../../base/text/printable.ts';
import type { CheckServiceNode } from '../../model/catalog/catalog.ts';
import { ROWS } from '../../state/rows/table.ts';
import { serviceDumpByKind } from '../../state/store/read/health.ts';
import { federationStates, systemMetadata } from '../../state/store/read/small-tables.ts';
import type { StoreReader } from '../../state/store/view.ts';
import { isDiscovery, readGatewayAddress } from '../gateway-address.ts';
import { GATEWAY_KIND, STARTED_META, wanAddress } from '../gateway-addresses.ts';
import { dialsOut } from '../paths/marks.ts';

/** The most former addresses of one gateway. A further move is refused until one is retired. */
export const FORMER_ADDRESSES_MAX = 4;
/** The service metadata `mobius-former-0` and so on have the form `ADDRESS SINCE-MS [ERROR]`. */
const FORMER_META = 'mobius-former-';
/** Marks an entry of a federation state that stands for a former address, and for no further gateway. */
const STAND_IN_META = 'mobius-stands-for-former';
/** A value of service metadata has at most 512 bytes, of which an address may take 260. */
const ERROR_LENGTH_MAX = 200;
const SLOTS = Array.from({ length: FORMER_ADDRESSES_MAX }, (_, slot) => FORMER_META + slot);

export interface FormerAddress {
  readonly address: string;
  /** When the gateway has left it, in Unix milliseconds. It tells two moves from one address apart. */
  readonly sinceMs: number;
  /** Why the gateway does not listen there; empty if it does. */
  readonly error: string;
}

/** A former address that was not retired, with the gateway that has left it. */
export interface GatewayMove extends FormerAddress {
  readonly node: string;
  /** The present address of that gateway. */
  readonly to: string;
  readonly gateway: CheckServiceNode;
}

type Identified = Pick<FormerAddress, 'address' | 'sinceMs'>;

export function formerAddressMeta(all: readonly FormerAddress[]): Record<string, string> {
  return Object.fromEntries(
    all.map(({ address, sinceMs, error }, slot) => {
      const reason = error.replace(/[^ -~]/g, '?').slice(0, ERROR_LENGTH_MAX);
      return [FORMER_META + slot, `${address} ${sinceMs} ${reason}`.trim()];
    }),
  );
}

/** The row whose presence says that the address was retired. */
export function retirementRow({ address, sinceMs }: Identified) {
  return ROWS.retiredAddresses.at(`${sinceMs}-${address.toLowerCase()}`);
}

export function isRetired(reader: StoreReader, former: Identified): boolean {
  return systemMetadata(reader, retirementRow(former).name).result !== null;
}

function movesOf(gateway: CheckServiceNode): readonly GatewayMove[] {
  const { Node, Service } = gateway;
  if (Service?.Meta?.[STARTED_META] !== '1' || dialsOut(Service)) return [];
  return SLOTS.flatMap((key) => {
    const [text = '', since = '', ...words] = Service.Meta?.[key]?.split(' ') ?? [];
    const read = readGatewayAddress(text);
    if (!read.ok || isDiscovery(text) || !/^\d{1,15}$/.test(since)) return [];
    const former = { address: read.address, sinceMs: Number(since) };
    const error = printable(words.join(' '));
    return { ...former, error, node: Node?.Node ?? '', to: wanAddress(gateway), gateway };
  });
}

/** The former addresses that the local gateways have registered, also the retired ones. */
export function listRegisteredMoves(reader: StoreReader): readonly GatewayMove[] {
  return serviceDumpByKind(reader, GATEWAY_KIND).result.flatMap(movesOf);
}

export function listMoves(reader: StoreReader): readonly GatewayMove[] {
  return listRegisteredMoves(reader).filter((move) => !isRetired(reader, move));
}

/**
 * The former addresses that the hub still announces to sites. A site that cannot reach the new address,
 * behind a strict firewall or after a typing error, thus stays connected.
 */
export function listAnnouncedFormers(reader: StoreReader): readonly string[] {
  return listMoves(reader).flatMap(({ address, error }) => (error === '' ? address : []));
}

/**
 * The same for spokes, as further gateways in the local federation state, which every release dials.
 * Without a spoke there are none: the hub can send its new address to all others, and a former one that
 * leads nowhere would cost their Envoys calls. `index` is that of what was read besides the catalog.
 */
export function readStandIns(reader: StoreReader, datacenter: string) {
  const registered = listRegisteredMoves(reader);
  if (registered.length === 0) return { index: 0, result: [] };
  const states = federationStates(reader);
  const hasSpoke = states.result.some(
    ({ Datacenter, MeshGateways }) =>
      Datacenter !== datacenter && MeshGateways?.some(({ Service }) => dialsOut(Service)),
  );
  const indexes = registered.map((move) => systemMetadata(reader, retirementRow(move).name).index);
  const open = hasSpoke ? listMoves(reader).filter(({ error }) => error === '') : [];
  return { index: Math.max(states.index, ...indexes), result: open.map(standInFor) };
}

function standInFor({ gateway, address, sinceMs }: GatewayMove): CheckServiceNode {
  const { Service } = gateway;
  const { host: Address, port: Port } = splitHostPort(address);
  return {
    ...gateway,
    Service: Service && {
      ...Service,
      ID: `${Service.ID}-until-${sinceMs}`,
      Meta: { ...Service.Meta, [STAND_IN_META]: '1' },
      TaggedAddresses: { ...Service.TaggedAddresses, wan: { Address, Port } },
    },
  };
}

/** Whether this entry of a federation state is a gateway at its present address. */
export function isPresentGateway({ Service }: CheckServiceNode): boolean {
  return Service?.Meta?.[STAND_IN_META] === undefined;
}
