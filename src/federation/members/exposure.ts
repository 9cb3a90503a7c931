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

const REPLACED = 'replaced:';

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
 * The `GossipKeys` of a host that a new one has replaced: the secrets that its disk has, for a server with
 * the key of the CA. That host is taken for lost, not stolen, so the mark keeps `knowsGossipKey` from
 * restricting gossip.
 */
export function listReplacedSecrets(
  reader: StoreReader,
  role: string,
  gossipKeys: readonly Uint8Array[],
): readonly string[] {
  const authority = role === 'server' ? signingKeyIn(reader) : '';
  return [...gossipKeys.map(digestOf), authority].flatMap((one) =>
    one ? `${REPLACED}${one}` : [],
  );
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
  const inUse = listReplacedSecrets(reader, 'server', gossipKeys);
  return own.filter(
    (one) =>
      inUse.some((secret) => one.GossipKeys.includes(secret)) ||
      knowsGossipKey(one, gossipKeys) ||
      (one.Role === 'server' && one.Seal?.Authorities.includes(authority)),
  );
}

export function exposureWarning(expulsion: Expulsion): Warning {
  const { Node: node, Datacenter: datacenter, Role: role, GossipKeys, AtMs } = expulsion;
  const isReplaced = GossipKeys.some((one) => one.startsWith(REPLACED));
  return { ...warning('expelled.secrets', { datacenter, node, role, isReplaced }), sinceMs: AtMs };
}
