/**
 * Writes the state as state.bin: a header, then records of a type byte and one msgpack value, in
 * Consul's order, so that a Consul server can restore it. Types that Consul 1.9 does not support
 * occur only if a server of a later version has written such rows.
 */

import {
  ACLAuthMethod,
  ACLBindingRule,
  ACLPolicy,
  ACLRole,
  ACLToken,
} from '../../model/acl/acl.ts';
import { CAConfiguration, CAConsulProviderState, CARoot } from '../../model/ca/connect-ca.ts';
import { type Node, RegisterRequest } from '../../model/catalog/catalog.ts';
import { Coordinates } from '../../model/catalog/coordinate.ts';
import { FreeVirtualIP, ServiceVirtualIP } from '../../model/catalog/virtual-ip.ts';
import { AutopilotConfig } from '../../model/cluster/operator.ts';
import { SystemMetadataEntry } from '../../model/cluster/system-metadata.ts';
import { ConfigEntryRequest } from '../../model/config-entry/config-entry.ts';
import { FederationStateRequest } from '../../model/federation/federation-state.ts';
import { Intention } from '../../model/intention/intention.ts';
import { DirEntry } from '../../model/kv/kv.ts';
import { Session } from '../../model/kv/session.ts';
import { PreparedQuery } from '../../model/prepared-query/prepared-query.ts';
import type { Codec } from '../../wire/msgpack/codec.ts';
import { unknownPart } from '../../wire/msgpack/unknown-fields.ts';
import { MsgpackWriter } from '../../wire/msgpack/writer.ts';
import { rawMessage } from '../../wire/protobuf.ts';
import { onNode } from '../store/index-rows.ts';
import * as later from '../store/later-tables.ts';
import { catalogReader } from '../store/peer-catalog.ts';
import type { Table } from '../store/table.ts';
import * as tables from '../store/tables.ts';
import type { StoreView } from '../store/view.ts';
import type { PendingChunks } from './chunking.ts';
import { COMMAND_TYPES } from './command-types.ts';
import { indexRowsToSave } from './local-index-rows.ts';
import { ChunkingState, IndexRecord, SnapshotHeader } from './records.ts';

/** Minimum size of a slice, which ends with the record that reaches it. Takes a millisecond. */
const SLICE_BYTES = 32_768;

/** A record: its type, then its value. */
type WriteRecord = <T>(type: number, codec: Pick<Codec<T>, 'encode'>, value: T) => void;

const ENCODED = { encode: (writer: MsgpackWriter, bytes: Uint8Array) => writer.bytes(bytes) };

/** Encodes a view, slice by slice. The view is immutable, so writes can go on in the meantime. */
export function* writeState(view: StoreView, pending: PendingChunks): Generator<Uint8Array> {
  const writer = new MsgpackWriter(undefined, 'borrowed');
  const write: WriteRecord = (type, codec, value) => {
    writer.bytes(Uint8Array.of(type));
    codec.encode(writer, value);
  };
  SnapshotHeader.encode(writer, { LastIndex: lastIndex(view) });
  for (const _ of writeRecords(view, pending, write)) {
    // Only a large value makes a slice so long. It is passed on as it lies in the store, without a copy.
    if (writer.length >= 2 * SLICE_BYTES) yield* writer.takeParts();
    else if (writer.length >= SLICE_BYTES) {
      yield writer.finish();
      writer.reset();
    }
  }
  yield writer.finish();
}

/** Highest of the index rows that are named after a table. */
function lastIndex(view: StoreView): number {
  const highest = TABLES_WITH_INDEX_ROW.map((name) => view.indexRow(name) ?? 0);
  return Math.max(0, ...highest);
}

const TABLES_WITH_INDEX_ROW: readonly string[] = [
  'acl-auth-methods',
  'acl-binding-rules',
  'acl-policies',
  'acl-roles',
  'acl-tokens',
  'checks',
  'config-entries',
  'connect-ca-builtin',
  'connect-ca-roots',
  'connect-intentions',
  'coordinates',
  'federation-states',
  'gateway-services',
  'kvs',
  'mesh-topology',
  'nodes',
  'prepared-queries',
  'services',
  'sessions',
  'system-metadata',
  'tombstones',
];

/** Writes all records and yields after each. */
function* writeRecords(
  view: StoreView,
  pending: PendingChunks,
  write: WriteRecord,
): Generator<undefined> {
  const each = <Row, T>(
    table: Table<Row>,
    type: number,
    codec: Codec<T>,
    value: (row: Row) => T,
  ): Generator<undefined> => writeTable(view, table, (row) => write(type, codec, value(row)));
  const own = <Row>(row: Row): Row => row;

  yield* each(later.serviceVirtualIpsTable, COMMAND_TYPES.ServiceVirtualIP, ServiceVirtualIP, own);
  yield* each(later.freeVirtualIpsTable, COMMAND_TYPES.FreeVirtualIP, FreeVirtualIP, own);
  yield* writeNodes(view, tables.importedNodesTable, write);
  yield* writeNodes(view, tables.nodesTable, write);
  yield* each(tables.coordinatesTable, COMMAND_TYPES.CoordinateBatchUpdate, Coordinates, (row) => [
    row,
  ]);
  yield* each(tables.sessionsTable, COMMAND_TYPES.Session, Session, own);
  yield* each(tables.aclTokensTable, COMMAND_TYPES.ACLTokenSet, ACLToken, own);
  yield* each(tables.aclPoliciesTable, COMMAND_TYPES.ACLPolicySet, ACLPolicy, own);
  yield* each(tables.aclRolesTable, COMMAND_TYPES.ACLRoleSet, ACLRole, own);
  yield* each(tables.aclBindingRulesTable, COMMAND_TYPES.ACLBindingRuleSet, ACLBindingRule, own);
  yield* each(tables.aclAuthMethodsTable, COMMAND_TYPES.ACLAuthMethodSet, ACLAuthMethod, own);
  yield* each(tables.kvsTable, COMMAND_TYPES.KVS, DirEntry, own);
  yield* each(tables.tombstonesTable, COMMAND_TYPES.Tombstone, DirEntry, (stone) =>
    DirEntry.of({ Key: stone.key, ModifyIndex: stone.index }),
  );
  yield* each(tables.preparedQueriesTable, COMMAND_TYPES.PreparedQuery, PreparedQuery, own);
  yield* each(tables.autopilotTable, COMMAND_TYPES.Autopilot, AutopilotConfig, own);
  yield* each(tables.intentionsTable, COMMAND_TYPES.Intention, Intention, own);
  yield* each(tables.caRootsTable, COMMAND_TYPES.ConnectCA, CARoot, own);
  yield* each(
    tables.caProviderStatesTable,
    COMMAND_TYPES.ConnectCAProviderState,
    CAConsulProviderState,
    own,
  );
  yield* each(tables.caConfigTable, COMMAND_TYPES.ConnectCAConfig, CAConfiguration, own);
  yield* each(tables.configEntriesTable, COMMAND_TYPES.ConfigEntry, ConfigEntryRequest, (row) => ({
    Kind: row.Kind,
    Datacenter: '',
    Op: '',
    Token: '',
    Entry: row,
  }));
  yield* each(
    tables.federationStatesTable,
    COMMAND_TYPES.FederationState,
    FederationStateRequest,
    (State) => FederationStateRequest.of({ Op: 'upsert', State }),
  );
  yield* each(tables.systemMetadataTable, COMMAND_TYPES.SystemMetadata, SystemMetadataEntry, own);
  for (const { name, value } of indexRowsToSave(view)) {
    write(COMMAND_TYPES.Index, IndexRecord, { Key: name, Value: value });
    yield;
  }
  yield* each(later.peeringsTable, COMMAND_TYPES.PeeringWrite, rawMessage, own);
  yield* each(later.trustBundlesTable, COMMAND_TYPES.PeeringTrustBundleWrite, rawMessage, own);
  yield* each(later.peeringSecretsTable, COMMAND_TYPES.PeeringSecretsWrite, rawMessage, own);
  yield* each(later.resourcesTable, COMMAND_TYPES.ResourceOperation, rawMessage, own);
  yield* writeTable(view, later.featureGatesTable, ({ type, bytes }) =>
    write(type, ENCODED, bytes),
  );
  write(COMMAND_TYPES.ChunkingState, ChunkingState, { ChunkMap: pending });
}

function* writeTable<Row>(
  view: StoreView,
  table: Table<Row>,
  write: (row: Row) => void,
): Generator<undefined> {
  for (const row of view.rows(table)) {
    write(row);
    yield;
  }
}

/** Writes each node alone, then again with each of its services, then again with each check. */
function* writeNodes(
  view: StoreView,
  nodes: Table<Node>,
  write: WriteRecord,
): Generator<undefined> {
  for (const node of view.rows(nodes)) {
    const catalog = catalogReader(view, node.PeerName);
    const bare = registrationOf(node);
    const prefix = onNode(node.Node);
    write(COMMAND_TYPES.Register, RegisterRequest, bare);
    yield;
    for (const { service } of catalog.scan(tables.servicesTable, prefix)) {
      write(COMMAND_TYPES.Register, RegisterRequest, { ...bare, Service: service });
      yield;
    }
    for (const check of catalog.scan(tables.checksTable, prefix)) {
      write(COMMAND_TYPES.Register, RegisterRequest, { ...bare, Check: check });
      yield;
    }
  }
}

function registrationOf(node: Node): RegisterRequest {
  return RegisterRequest.of({
    Datacenter: node.Datacenter,
    ID: node.ID,
    Node: node.Node,
    Address: node.Address,
    TaggedAddresses: node.TaggedAddresses,
    NodeMeta: node.Meta,
    Locality: node.Locality,
    PeerName: node.PeerName,
    CreateIndex: node.CreateIndex,
    ModifyIndex: node.ModifyIndex,
    ...unknownPart(node),
  });
}
