/** EDNS (RFC 6891): the maximum size of a response, and the client's subnet (RFC 7871). */

import { TYPE } from './constants.ts';
import type { DnsRecord } from './message.ts';
import { ROOT } from './name.ts';

const CLIENT_SUBNET = 8;
const NOTHING = new Uint8Array(0);
/** Length of an address in bytes, by address family. */
const FAMILIES: ReadonlyMap<number, number> = new Map([
  [1, 4],
  [2, 16],
]);

export interface ClientSubnet {
  /** 1: IPv4, 2: IPv6; 0 with a prefix of 0: no address. */
  readonly family: number;
  readonly prefixLength: number;
  /** 4 or 16 bytes, as they were sent. */
  readonly address: Uint8Array;
}

export interface Edns {
  readonly udpBytes: number;
  readonly subnet: ClientSubnet | null;
}

/** `null`: no EDNS; `malformed`: the message has to be rejected. */
export function ednsOf(additionals: readonly DnsRecord[]): Edns | null | 'malformed' {
  const found = additionals.findLast(({ type }) => type === TYPE.OPT);
  if (found === undefined) return null;
  const { head } = found;
  let subnet: ClientSubnet | null = null;
  for (let at = 0; at < head.length;) {
    if (at + 4 > head.length) return 'malformed';
    const code = uint16(head, at);
    const end = at + 4 + uint16(head, at + 2);
    if (end > head.length) return 'malformed';
    if (code === CLIENT_SUBNET) {
      const read = readSubnet(head.subarray(at + 4, end));
      if (read === null) return 'malformed';
      subnet ??= read;
    }
    at = end;
  }
  return { udpBytes: found.class, subnet };
}

function readSubnet(data: Uint8Array): ClientSubnet | null {
  if (data.length < 4) return null;
  const family = uint16(data, 0);
  const [, , prefixLength = 0, scope = 0] = data;
  if (family === 0) return prefixLength === 0 ? { family, prefixLength, address: NOTHING } : null;
  const bytes = FAMILIES.get(family);
  if (bytes === undefined || prefixLength > bytes * 8 || scope > bytes * 8) return null;
  const address = new Uint8Array(bytes);
  address.set(data.subarray(4, 4 + bytes));
  return { family, prefixLength, address };
}

/** The clients for which a response is valid: all, or those in the subnet that the query named. */
export type AnswerScope = 'everybody' | 'the subnet';

/** The OPT record of a response, with the size and subnet of the query and the given scope. */
export function ednsRecord({ udpBytes, subnet }: Edns, scope: AnswerScope): DnsRecord {
  const head = subnet === null ? NOTHING : subnetOption(subnet, scope);
  return { name: ROOT, type: TYPE.OPT, class: udpBytes, ttl: 0, head, names: [], tail: NOTHING };
}

function subnetOption({ family, prefixLength, address }: ClientSubnet, scope: AnswerScope) {
  const used = Math.ceil(prefixLength / 8);
  const option = Buffer.alloc(8 + used);
  option.writeUInt16BE(CLIENT_SUBNET, 0);
  option.writeUInt16BE(4 + used, 2);
  option.writeUInt16BE(family, 4);
  option[6] = prefixLength;
  option[7] = scope === 'everybody' ? 0 : prefixLength;
  option.set(address.subarray(0, used), 8);
  const beyond = used * 8 - prefixLength;
  if (beyond > 0) option[7 + used] = (option[7 + used] as number) & (0xff << beyond);
  return option;
}

function uint16(bytes: Uint8Array, at: number): number {
  return ((bytes[at] as number) << 8) | (bytes[at + 1] as number);
}
