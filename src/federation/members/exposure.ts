/**
 * Finds the expelled nodes that still know a secret in use: the gossip key, or the key of the CA.
 * The federation's status warns of each until a rotation has replaced that secret.
 */

import { X509Certificate } from 'node:crypto';
import type { Expulsion } from '../../model/federation/membership.ts';
import { fateOf, ROWS } from '../../state/rows/table.ts';
import { checkedRecordIn, jsonIn } from '../../state/store/read/checked-record.ts';
import { systemMetadataTable } from '../../state/store/tables.ts';
import type { StoreReader } from '../../state/store/view.ts';
import type { Warning } from '../status/warnings.ts';
import { warning } from '../status/warnings.ts';
import { spkiIn } from './check.ts';
import { digestOf } from './digest.ts';
import { expulsionsIn } from './records.ts';

/**
 * Digests of the public keys of those certificate authorities for agents whose private keys are in
 * the system metadata. The authority of the mesh is not among them.
 */
export function authorityKeysIn(reader: StoreReader): readonly string[] {
  const rows = reader
    .scan(systemMetadataTable, '')
    .filter(({ Key }) => Key !== ROWS.serverToken.name && fateOf(Key).isSecret);
  return [...new Set(rows.map(jsonIn).flatMap(keysOf))];
}

/** Digest of the key that signs for the agents of this datacenter now. */
export function signingKeyIn(reader: StoreReader): string {
  return keysOf(checkedRecordIn(reader, ROWS.authority))[0] ?? '';
}

function keysOf(value: unknown): readonly string[] {
  if (typeof value !== 'object' || value === null) return [];
  if (!('certPem' in value && 'keyPem' in value)) return Object.values(value).flatMap(keysOf);
  return [digestOf(spkiIn(new X509Certificate(String(value.certPem))))];
}

export function knowsGossipKey({ GossipKeys }: Expulsion, ring: readonly Uint8Array[]): boolean {
  return ring.some((key) => GossipKeys.includes(digestOf(key)));
}

/**
 * Returns the expulsions from `datacenter` whose host still knows a gossip key or the CA key that
 * is in use, because no rotation has replaced it yet.
 */
export function exposures(
  reader: StoreReader,
  datacenter: string,
  gossipKeys: readonly Uint8Array[],
): readonly Expulsion[] {
  const own = expulsionsIn(reader).filter(({ Datacenter }) => Datacenter === datacenter);
  if (own.length === 0) return own;
  const authority = signingKeyIn(reader);
  return own.filter(
    (one) =>
      knowsGossipKey(one, gossipKeys) ||
      (one.Role === 'server' && one.Seal?.Authorities.includes(authority)),
  );
}

export function exposureWarning({ Node: node, Datacenter, Role: role, AtMs }: Expulsion): Warning {
  return { ...warning('expelled.secrets', { datacenter: Datacenter, node, role }), sinceMs: AtMs };
}
