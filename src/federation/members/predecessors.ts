/**
 * Tells the servers of a removed datacenter from those of a later one with its name. New connections of
 * the former fail in the handshake. But one that was open at the removal has only been judged by its name,
 * and with that the removed servers could fetch their successor's tokens.
 */

import type { StoreReader } from '../../state/store/view.ts';
import type { PeerCertificate } from '../../world/world.ts';
import { trustedAuthorities } from '../joining/access.ts';
import { DOMAIN, pinOf } from '../joining/authority.ts';
import {
  merged,
  type SharedSecrets,
  secretsOfDatacenter,
  sharedSecretsIn,
} from '../secrets/shared-secrets.ts';
import { readLedger } from '../withdrawals/ledger.ts';

/**
 * The other datacenters that have taken over a name, each with the pins of its present CA and of its first
 * one. The present CA is replicated, and may arrive before its rotation is announced.
 */
export function readSuccessors(reader: StoreReader, own: string) {
  const entries = readLedger(reader, 'datacenter').result.filter(({ Name }) => Name !== own);
  const trusted = entries.length === 0 ? undefined : trustedAuthorities(reader, own);
  return entries.flatMap(({ Name: name, Detail: firstPin }) => {
    const caPem = trusted?.get(name);
    return caPem === undefined
      ? []
      : { name, pins: [pinOf(caPem), ...(firstPin ? [firstPin] : [])] };
  });
}

/**
 * The connections of the successor outlast its rotations, as those of any datacenter do. `facts` are those of
 * this node, which may know of a rotation before its store does.
 */
export function findPredecessorBan(
  reader: StoreReader,
  own: { readonly datacenter: string; readonly facts: SharedSecrets },
  { dnsNames, rootFingerprint = '' }: PeerCertificate,
): string | undefined {
  for (const { name, pins } of readSuccessors(reader, own.datacenter)) {
    if (!dnsNames.some((one) => one.toLowerCase() === `server.${name}.${DOMAIN}`)) continue;
    const { authority } =
      secretsOfDatacenter(merged(own.facts, sharedSecretsIn(reader)), name) ?? {};
    const announced = authority ? [pinOf(authority.certPem), ...authority.former] : [];
    // What was announced under this name before the successor's first rotation is the predecessor's.
    const roots = pins.some((pin) => announced.includes(pin)) ? [...pins, ...announced] : pins;
    if (!roots.includes(rootFingerprint))
      return `the certificate is from a former datacenter ${name}`;
  }
  return undefined;
}
