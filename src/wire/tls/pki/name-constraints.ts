/** Name constraints of a CA (RFC 5280, 4.2.1.10), enforced when it signs. */

import { childrenOf, contentOf, type Der, isTagged, sequence, tagged, taggedBytes } from './der.ts';
import { readExtension } from './extensions.ts';

export const NAME_CONSTRAINTS_OID = '2.5.29.30';

/** GeneralName `[2] dNSName`. */
const DNS_NAME_TAG = 2;
/** GeneralName `[7] iPAddress`; in a constraint, an address and its mask. */
const IP_TAG = 7;
const PERMITTED_TAG = 0;

/** 127.0.0.0/8 and ::1/128. */
export const LOOPBACK_RANGES: readonly Uint8Array[] = [
  Buffer.from('7f000000ff000000', 'hex'),
  Buffer.from(`${'00'.repeat(15)}01${'ff'.repeat(16)}`, 'hex'),
];

/**
 * The content of the extension that permits `domains` and their subdomains. Without `ranges`, it
 * permits every IP address.
 */
export function permittedDomains(
  domains: readonly string[],
  ranges: readonly Uint8Array[] = [],
): Der {
  const bases = [...domains.map(dnsName), ...ranges.map((range) => taggedBytes(IP_TAG, range))];
  const subtrees = bases.map((base) => sequence(base));
  return sequence(tagged(PERMITTED_TAG, ...subtrees));
}

export function dnsName(name: string): Der {
  return taggedBytes(DNS_NAME_TAG, Buffer.from(name, 'utf8'));
}

/** Domains that a certificate (DER) permits; `undefined` when it does not constrain DNS names. */
export function readPermittedDomains(certificate: Uint8Array): readonly string[] | undefined {
  const domains = permittedBases(certificate, DNS_NAME_TAG);
  return domains.length === 0 ? undefined : domains.map((base) => base.toString('utf8'));
}

/** Whether a certificate (DER) may sign the IP address of these bytes. */
export function permitsAddress(certificate: Uint8Array, address: Uint8Array): boolean {
  const ranges = permittedBases(certificate, IP_TAG);
  const has = (range: Buffer): boolean =>
    range.length === 2 * address.length &&
    address.every(
      (byte, at) => ((byte ^ range.readUInt8(at)) & range.readUInt8(address.length + at)) === 0,
    );
  return ranges.length === 0 || ranges.some(has);
}

function permittedBases(certificate: Uint8Array, tag: number): readonly Buffer[] {
  const constraints = readExtension(certificate, NAME_CONSTRAINTS_OID);
  const permitted =
    constraints && childrenOf(constraints).find((item) => isTagged(item, PERMITTED_TAG));
  if (permitted === undefined) return [];
  const bases = childrenOf(permitted).flatMap((subtree) => childrenOf(subtree)[0] ?? []);
  return bases.filter((base) => isTagged(base, tag)).map(contentOf);
}

/** The first of `names` that `permitted` does not cover; an empty list permits nothing. */
export function firstForbidden(
  names: readonly string[],
  permitted: readonly string[],
): string | undefined {
  return names.find((name) => !permitted.some((domain) => covers(domain, name)));
}

/** A domain with a leading dot only covers its subdomains. */
function covers(domain: string, name: string): boolean {
  const wanted = domain.toLowerCase();
  const asked = name.toLowerCase();
  if (wanted === '') return true;
  if (wanted.startsWith('.')) return asked.endsWith(wanted);
  return asked === wanted || asked.endsWith(`.${wanted}`);
}
