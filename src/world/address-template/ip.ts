/** IP addresses as numbers, and the networks that RFCs define. */

import ipaddr from 'ipaddr.js';

/** Length of the address in bits: 32 or 128. */
export function bitsOf(address: string): number {
  return ipaddr.parse(address).kind() === 'ipv4' ? 32 : 128;
}

export function numberOf(address: string): bigint {
  const bytes = Buffer.from(ipaddr.parse(address).toByteArray()).toString('hex');
  return BigInt(`0x${bytes}`);
}

/** Converts a number to an address; `value` wraps around at the end of the address space. */
export function addressOfNumber(value: bigint, bits: number): string {
  const hex = BigInt.asUintN(bits, value)
    .toString(16)
    .padStart(bits / 4, '0');
  return ipaddr.fromByteArray([...Buffer.from(hex, 'hex')]).toString();
}

/** The network mask for a prefix length. */
export function maskOf(prefixLength: number, bits: number): bigint {
  const all = (1n << BigInt(bits)) - 1n;
  return all ^ ((1n << BigInt(bits - prefixLength)) - 1n);
}

export type Network = readonly [ipaddr.IPv4 | ipaddr.IPv6, number];

/** Parses an address or a network; `undefined` if `text` is neither. */
export function networkOf(text: string): Network | undefined {
  try {
    return ipaddr.parseCIDR(text.includes('/') ? text : `${text}/${bitsOf(text)}`);
  } catch {
    return undefined;
  }
}

export function isWithin(address: string, [network, length]: Network): boolean {
  const parsed = ipaddr.parse(address);
  if (parsed.kind() !== network.kind()) return false;
  return (parsed as ipaddr.IPv4).match(network as ipaddr.IPv4, length);
}

function networks(texts: string): readonly Network[] {
  return texts.split(/\s+/).map((text) => ipaddr.parseCIDR(text));
}

/** Networks for selecting interfaces. go-sockaddr defines more, which are useless for that. */
const RFC_NETWORKS: ReadonlyMap<string, string> = new Map([
  ['1122', '0.0.0.0/8 127.0.0.0/8'],
  ['1918', '10.0.0.0/8 172.16.0.0/12 192.168.0.0/16'],
  ['3927', '169.254.0.0/16'],
  ['4193', 'fc00::/7'],
  ['5737', '192.0.2.0/24 198.51.100.0/24 203.0.113.0/24'],
  ['6598', '100.64.0.0/10'],
  [
    '6890',
    `0.0.0.0/8 10.0.0.0/8 100.64.0.0/10 127.0.0.0/8 169.254.0.0/16 172.16.0.0/12 192.0.0.0/24
      192.0.2.0/24 192.88.99.0/24 192.168.0.0/16 198.18.0.0/15 198.51.100.0/24 203.0.113.0/24
      240.0.0.0/4 ::1/128 ::/128 64:ff9b::/96 ::ffff:0:0/96 100::/64 2001::/23 2001:db8::/32
      2002::/16 fc00::/7 fe80::/10`,
  ],
]);

const NOT_FORWARDED = `0.0.0.0/8 127.0.0.0/8 169.254.0.0/16 192.0.0.0/24 192.0.2.0/24
  198.51.100.0/24 203.0.113.0/24 240.0.0.0/4 ::1/128 ::/128 ::ffff:0:0/96 2001:db8::/32
  2001:10::/28 fe80::/10`;

/** The networks that an RFC defines, by its number; `undefined` for an unknown one. */
export function rfcNetworks(rfc: string): readonly Network[] | undefined {
  const texts = RFC_NETWORKS.get(rfc);
  return texts === undefined ? undefined : networks(texts);
}

/** Whether routers forward packets to the address. */
export function isForwardable(address: string): boolean {
  return !networks(NOT_FORWARDED).some((network) => isWithin(address, network));
}
