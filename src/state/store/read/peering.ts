/** Reads of peerings, of their secrets, and of the roots of peers. */

import { MESH } from '../../../model/config-entry/config-entry.ts';
import { MeshEntry } from '../../../model/config-entry/mesh.ts';
import { isLive, Peering, TrustBundle } from '../../../model/peering/peering.ts';
import { decode } from '../../../wire/msgpack/schema.ts';
import { encodeMessage, type Message } from '../../../wire/protobuf.ts';
import type { Indexed } from '../blocking-query.ts';
import { maxIndex } from '../index-rows.ts';
import { peeringSecretsTable, peeringsTable, trustBundlesTable } from '../later-tables.ts';
import { nameKey } from '../table.ts';
import type { StoreReader } from '../view.ts';
import { type Secrets, secretsOf } from '../write/peering-secrets.ts';
import { caConfiguration, configEntry } from './small-tables.ts';

function decodedOnce<T>(described: { decode(bytes: Uint8Array): T }): (row: Message) => T {
  const known = new WeakMap<Message, T>();
  return (row) => {
    const value = known.get(row) ?? described.decode(encodeMessage(row));
    known.set(row, value);
    return value;
  };
}

const peeringOf = decodedOnce(Peering);
const bundleOf = decodedOnce(TrustBundle);

/** In order of their names. */
export function peerings(reader: StoreReader): Indexed<readonly Peering[]> {
  const result = Array.from(reader.unwatched.rows(peeringsTable.by.name), peeringOf);
  return { index: maxIndex(reader, peeringsTable.name), result };
}

export function peeringByName(reader: StoreReader, name: string): Peering | undefined {
  const [row] = reader.lookup(peeringsTable.by.name, nameKey(name));
  return row && peeringOf(row);
}

export function peeringById(reader: StoreReader, id: string): Peering | undefined {
  const row = reader.first(peeringsTable, id);
  return row && peeringOf(row);
}

export function peeringSecrets(reader: StoreReader, id: string): Secrets {
  return secretsOf(reader.first(peeringSecretsTable, id));
}

/** The roots of all peers, in order of their names. A deletion ends the trust at once. */
export function trustBundles(reader: StoreReader): Indexed<readonly TrustBundle[]> {
  const quiet = reader.unwatched;
  const result = Array.from(quiet.rows(trustBundlesTable), bundleOf).filter(({ PeerName }) => {
    const peering = peeringByName(quiet, PeerName);
    return peering !== undefined && isLive(peering);
  });
  return { index: maxIndex(reader, trustBundlesTable.name, peeringsTable.name), result };
}

export function trustBundleByName(reader: StoreReader, name: string): TrustBundle | undefined {
  const [row, peering] = [
    reader.first(trustBundlesTable, nameKey(name)),
    peeringByName(reader, name),
  ];
  return row && peering && isLive(peering) ? bundleOf(row) : undefined;
}

/** Empty while the mesh has no certificate authority. */
export function trustDomainIn(reader: StoreReader): string {
  const id = caConfiguration(reader).result?.ClusterID ?? '';
  return id === '' ? '' : `${id}.consul`;
}

/** Whether the config entry `mesh` says that they do not. */
export function peersPastGateways(reader: StoreReader): boolean {
  const row = configEntry(reader, MESH, MESH).result;
  return row !== null && decode(MeshEntry, row.body).Peering?.PeerThroughMeshGateways === false;
}

/** Whether streams between peers go through the mesh gateways of this datacenter. */
export function peersThroughGateways(reader: StoreReader): boolean {
  const row = configEntry(reader, MESH, MESH).result;
  return row !== null && decode(MeshEntry, row.body).Peering?.PeerThroughMeshGateways === true;
}
