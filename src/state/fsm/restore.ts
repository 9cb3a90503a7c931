/**
 * Reads state.bin into a new store. Records keep their indexes. The index rows of the tables are at
 * the end; for old snapshots without them, they are computed from the records.
 */

import {
  ACLAuthMethod,
  ACLBindingRule,
  ACLPolicy,
  ACLRole,
  ACLToken,
} from '../../model/acl/acl.ts';
import type { RaftIndex } from '../../model/blocks.ts';
import { CAConfiguration, CAConsulProviderState, CARoot } from '../../model/ca/connect-ca.ts';
import { RegisterRequest } from '../../model/catalog/catalog.ts';
import { Coordinates } from '../../model/catalog/coordinate.ts';
import { FreeVirtualIP, ServiceVirtualIP } from '../../model/catalog/virtual-ip.ts';
import { AutopilotConfig } from '../../model/cluster/operator.ts';
import { SystemMetadataEntry } from '../../model/cluster/system-metadata.ts';
import { ConfigEntryRequest } from '../../model/config-entry/config-entry.ts';
import { FederationStateRequest } from '../../model/federation/federation-state.ts';
import { findListedGroup, INVENTORY_KEY } from '../../model/fleet/keys.ts';
import { Intention } from '../../model/intention/intention.ts';
import { DirEntry } from '../../model/kv/kv.ts';
import { Session } from '../../model/kv/session.ts';
import { PreparedQuery } from '../../model/prepared-query/prepared-query.ts';
import type { Codec } from '../../wire/msgpack/codec.ts';
import { IncompleteError, MalformedError, MsgpackReader } from '../../wire/msgpack/reader.ts';
import { rawMessage } from '../../wire/protobuf.ts';
import { ValueSplitter } from '../../wire/rpc/values.ts';
import { kindRowName, serviceRowName } from '../store/index-rows.ts';
import * as later from '../store/later-tables.ts';
import { catalogWriter } from '../store/peer-catalog.ts';
import { NO_SIZE, type StoreSize, sumOf } from '../store/size.ts';
import { Store } from '../store/store.ts';
import type { Table } from '../store/table.ts';
import * as tables from '../store/tables.ts';
import type { Transaction } from '../store/transaction.ts';
import type { StoreView } from '../store/view.ts';
import { ACL_BOOTSTRAP_ROW } from '../store/write/acl.ts';
import { nodeOf } from '../store/write/node.ts';
import { keptService } from '../store/write/service.ts';
import { insertSession } from '../store/write/session.ts';
import type { PendingChunks } from './chunking.ts';
import { COMMAND_TYPES, FEATURE_GATE_TYPES } from './command-types.ts';
import type { DecodeError } from './errors.ts';
import { adoptLocalRows } from './local-index-rows.ts';
import {
  ACLBootstrapRecord,
  ChunkingState,
  IndexRecord,
  SnapshotHeader,
  undecodable,
} from './records.ts';

/** First type of the records that only later versions write, which may be skipped. */
const LATER_TYPES_FIRST = COMMAND_TYPES.ServiceVirtualIP;
/**
 * Most bytes of a record, which is kept in memory until it is complete. The largest record contains
 * the pieces of incomplete commands.
 */
export const RECORD_BYTES_MAX = 268_435_456;
/** What is kept at a time of a state that is only measured. */
const SCALE_BYTES_MAX = 1_048_576;
/** This type and all above it belong to Consul Enterprise. */
const ENTERPRISE_TYPES_FIRST = 64;

export interface RestoredState {
  readonly store: Store;
  /** Highest index of a table when the snapshot was taken. */
  readonly lastIndex: number;
  readonly pendingChunks: PendingChunks;
  /** Number of skipped records of later versions, by type. */
  readonly skippedTypes: ReadonlyMap<number, number>;
  /** Names of the fields that records have kept without knowing them. */
  readonly unknownFields: ReadonlySet<string>;
}

/**
 * Reads a state. Rejects with a `DecodeError` for invalid bytes, and with errors of `chunks` and of
 * `grown`, which is called with the size of what has been read so far.
 */
export async function restoreState(
  chunks: AsyncIterable<Uint8Array> | Iterable<Uint8Array>,
  grown?: (size: StoreSize) => void,
): Promise<RestoredState> {
  const store = new Store();
  const restorer = new Restorer(store);
  for await (const chunk of chunks) {
    restorer.add(chunk);
    grown?.(store.size);
  }
  return { store, ...restorer.finish() };
}

/** The records that the datacenters of a federation share, those that describe them, and all that grant rights. */
const SHARED_TYPES: ReadonlySet<number> = new Set([
  COMMAND_TYPES.ConfigEntry,
  COMMAND_TYPES.ACLPolicySet,
  COMMAND_TYPES.ACLRoleSet,
  COMMAND_TYPES.ACLTokenSet,
  COMMAND_TYPES.ACLBindingRuleSet,
  COMMAND_TYPES.ACLAuthMethodSet,
  COMMAND_TYPES.FederationState,
  COMMAND_TYPES.ConnectCA,
  COMMAND_TYPES.ConnectCAConfig,
  COMMAND_TYPES.SystemMetadata,
]);

/** Of the keys, only those of a fleet grant rights. */
function isShared(type: number, { key }: WriteRecord): boolean {
  if (key === undefined) return SHARED_TYPES.has(type);
  return key === INVENTORY_KEY || findListedGroup(key) !== undefined;
}

/**
 * Checks a state, and keeps only the records that datacenters share. Rejects as `restoreState` does.
 * `measured` is called at the end, with the size that the whole state would have in a store.
 */
export async function checkState(
  chunks: AsyncIterable<Uint8Array> | Iterable<Uint8Array>,
  measured?: (size: StoreSize) => void,
): Promise<StoreView> {
  const store = new Store();
  const scale = createScale();
  const restorer = new Restorer(store, isShared, measured && scale.weigh);
  for await (const chunk of chunks) restorer.add(chunk);
  store.publish(restorer.finish().lastIndex);
  measured?.(sumOf(store.size, scale.size()));
  return store.view();
}

/** That of a key also has its name. */
type WriteRecord = ((tx: Transaction) => void) & { readonly key?: string };

/** Measures records without keeping them: they are loaded into a store that is dropped at times. */
function createScale(): { readonly weigh: (write: WriteRecord) => void; size(): StoreSize } {
  let dropped = NO_SIZE;
  let store = new Store();
  let loading = store.load(0);
  const weigh = (write: WriteRecord): void => {
    write(loading);
    if (store.size.totalBytes < SCALE_BYTES_MAX) return;
    dropped = sumOf(dropped, store.size);
    store = new Store();
    loading = store.load(0);
  };
  return { weigh, size: () => sumOf(dropped, store.size) };
}

class Restorer {
  readonly #store: Store;
  /** Other records are only checked. Absent: all are stored. */
  readonly #isKept: typeof isShared | undefined;
  /** Gets the records that are not stored. */
  readonly #passed: ((write: WriteRecord) => void) | undefined;
  #loading: Transaction | undefined;
  readonly #splitter = new ValueSplitter(
    {
      value: (bytes) => this.#value(bytes),
      failed: (reason) => {
        throw undecodable(`snapshot is not readable near byte ${this.#offset}: ${reason}`);
      },
    },
    RECORD_BYTES_MAX,
  );
  #offset = 0;
  #lastIndex: number | null = null;
  /** Type of the record whose body comes next. */
  #type: number | undefined;
  #sawIndexRow = false;
  #pendingChunks: PendingChunks = new Map();
  readonly #unknownFields = new Set<string>();
  readonly #skippedTypes = new Map<number, number>();

  constructor(store: Store, isKept?: typeof isShared, passed?: (write: WriteRecord) => void) {
    this.#store = store;
    this.#isKept = isKept;
    this.#passed = passed;
  }

  /** Adds a chunk and reads all records that are complete. */
  add(chunk: Uint8Array): void {
    this.#splitter.feed(chunk);
  }

  finish(): Omit<RestoredState, 'store'> {
    const cut = this.#splitter.heldBytes > 0 || this.#type !== undefined;
    if (cut) throw undecodable(`snapshot ends within a record, at byte ${this.#offset}`);
    if (this.#lastIndex === null) throw undecodable('snapshot is empty');
    const lastIndex = this.#lastIndex;
    if (!this.#sawIndexRow && lastIndex > 0) {
      this.#store.load(lastIndex).bump('nodes', 'checks');
    }
    if (this.#loading !== undefined) adoptLocalRows(this.#loading);
    return {
      lastIndex,
      pendingChunks: this.#pendingChunks,
      skippedTypes: this.#skippedTypes,
      unknownFields: this.#unknownFields,
    };
  }

  /** First the header, then types and bodies in turn. */
  #value(bytes: Buffer): boolean {
    try {
      if (this.#lastIndex === null) {
        this.#lastIndex = SnapshotHeader.decode(new MsgpackReader(bytes)).LastIndex;
      } else if (this.#type === undefined) {
        this.#type = bytes[0];
      } else {
        this.#readRecord(
          this.#type,
          new MsgpackReader(bytes, 0, this.#unknownFields),
          this.#lastIndex,
        );
      }
      if (this.#type === undefined) this.#splitter.expectByte();
      else refuseForeignType(this.#type);
    } catch (error) {
      if (!(error instanceof IncompleteError) && !(error instanceof MalformedError)) throw error;
      const text = `snapshot is not readable near byte ${this.#offset}: ${error.message}`;
      throw undecodable(text, error);
    }
    this.#offset += bytes.length;
    return true;
  }

  #readRecord(type: number, reader: MsgpackReader, lastIndex: number): void {
    this.#type = undefined;
    const record = FEATURE_GATE_TYPES.includes(type)
      ? featureGates(type, this.#offset)
      : RECORDS.get(type);
    if (record !== undefined) {
      const restore = record(reader);
      if (this.#isKept?.(type, restore) ?? true) {
        this.#loading ??= this.#store.load(lastIndex);
        restore(this.#loading);
      } else this.#passed?.(restore);
      if (type === COMMAND_TYPES.Index) this.#sawIndexRow = true;
    } else if (type === COMMAND_TYPES.ChunkingState) {
      this.#pendingChunks = ChunkingState.decode(reader).ChunkMap;
    } else {
      this.#skippedTypes.set(type, (this.#skippedTypes.get(type) ?? 0) + 1);
    }
  }
}

/** Throws for types that are neither known nor of a later version. */
function refuseForeignType(type: number): void {
  if (FEATURE_GATE_TYPES.includes(type)) return;
  if (type >= ENTERPRISE_TYPES_FIRST) throw enterpriseRecord(type);
  const known = RECORDS.has(type) || type === COMMAND_TYPES.ChunkingState;
  if (known || type >= LATER_TYPES_FIRST || type === COMMAND_TYPES.ACL) return;
  throw undecodable(`Unrecognized msg type ${type}`);
}

function enterpriseRecord(type: number): DecodeError {
  return undecodable(
    `msg type <${type}> is a Consul Enterprise log entry. mobius cannot restore it`,
  );
}

/** Decodes a record and returns a function that writes it. Decoding may fail, writing must not. */
type ReadRecord = (reader: MsgpackReader) => WriteRecord;

function record<T>(codec: Codec<T>, write: (tx: Transaction, value: T) => void): ReadRecord {
  return (reader) => {
    const value = codec.decode(reader);
    return (tx) => write(tx, value);
  };
}

function readKey(reader: MsgpackReader): WriteRecord {
  const entry = DirEntry.decode(reader);
  const write = (tx: Transaction): void => {
    tx.put(tables.kvsTable, entry);
    tx.raiseIndexRow(tables.kvsTable.name, entry.ModifyIndex);
  };
  write.key = entry.Key;
  return write;
}

/** A row that raises the index row of its table to the row's own index. */
function rowRecord<Row extends RaftIndex>(table: Table<Row>, codec: Codec<Row>): ReadRecord {
  return record(codec, (tx, row) => {
    tx.put(table, row);
    tx.raiseIndexRow(table.name, row.ModifyIndex);
  });
}

/** A row of a table whose index row is always in the snapshot. */
function keptRecord<Row>(table: Table<Row>, codec: Codec<Row>): ReadRecord {
  return record(codec, (tx, row) => tx.put(table, row));
}

function featureGates(type: number, offset: number): ReadRecord {
  return ({ bytes }) =>
    (tx) =>
      tx.put(later.featureGatesTable, { offset, type, bytes: Buffer.from(bytes) });
}

const RECORDS: ReadonlyMap<number, ReadRecord> = new Map([
  [COMMAND_TYPES.Register as number, record(RegisterRequest, restoreRegistration)],
  [
    COMMAND_TYPES.CoordinateBatchUpdate,
    record(Coordinates, (tx, rows) => {
      for (const row of rows ?? []) tx.put(tables.coordinatesTable, row);
      tx.raiseIndexRow(tables.coordinatesTable.name, tx.index);
    }),
  ],
  [
    COMMAND_TYPES.Session,
    record(Session, (tx, session) => {
      insertSession(tx, session);
      tx.raiseIndexRow(tables.sessionsTable.name, session.ModifyIndex);
    }),
  ],
  [COMMAND_TYPES.ACLTokenSet, rowRecord(tables.aclTokensTable, ACLToken)],
  [COMMAND_TYPES.ACLPolicySet, rowRecord(tables.aclPoliciesTable, ACLPolicy)],
  [COMMAND_TYPES.ACLRoleSet, rowRecord(tables.aclRolesTable, ACLRole)],
  [COMMAND_TYPES.ACLBindingRuleSet, rowRecord(tables.aclBindingRulesTable, ACLBindingRule)],
  [COMMAND_TYPES.ACLAuthMethodSet, rowRecord(tables.aclAuthMethodsTable, ACLAuthMethod)],
  [
    COMMAND_TYPES.ACLBootstrap,
    record(ACLBootstrapRecord, (tx, row) => tx.setIndexRow(ACL_BOOTSTRAP_ROW, row.ModifyIndex)),
  ],
  [COMMAND_TYPES.KVS, readKey],
  [
    COMMAND_TYPES.Tombstone,
    record(DirEntry, (tx, { Key, ModifyIndex }) => {
      tx.put(tables.tombstonesTable, { key: Key, index: ModifyIndex });
      tx.raiseIndexRow(tables.tombstonesTable.name, ModifyIndex);
    }),
  ],
  [COMMAND_TYPES.PreparedQuery, rowRecord(tables.preparedQueriesTable, PreparedQuery)],
  [
    COMMAND_TYPES.Autopilot,
    record(AutopilotConfig, (tx, row) => tx.put(tables.autopilotTable, row)),
  ],
  [COMMAND_TYPES.Intention, rowRecord(tables.intentionsTable, Intention)],
  [COMMAND_TYPES.ConnectCA, rowRecord(tables.caRootsTable, CARoot)],
  [
    COMMAND_TYPES.ConnectCAProviderState,
    rowRecord(tables.caProviderStatesTable, CAConsulProviderState),
  ],
  [
    COMMAND_TYPES.ConnectCAConfig,
    record(CAConfiguration, (tx, row) => {
      if (row.Provider !== '') tx.put(tables.caConfigTable, row);
    }),
  ],
  [
    COMMAND_TYPES.ConfigEntry,
    record(ConfigEntryRequest, (tx, { Entry }) => {
      tx.put(tables.configEntriesTable, Entry);
      tx.raiseIndexRow(tables.configEntriesTable.name, Entry.ModifyIndex);
    }),
  ],
  [
    COMMAND_TYPES.FederationState,
    record(FederationStateRequest, (tx, { State }) => {
      if (State === null) return;
      tx.put(tables.federationStatesTable, State);
      tx.raiseIndexRow(tables.federationStatesTable.name, State.ModifyIndex);
    }),
  ],
  [COMMAND_TYPES.SystemMetadata, rowRecord(tables.systemMetadataTable, SystemMetadataEntry)],
  [
    COMMAND_TYPES.ServiceVirtualIP,
    record(ServiceVirtualIP, (tx, row) => {
      const { Name, Peer, ServiceName } = row.Service;
      const Service = { Name: '', Peer, ServiceName: Name === '' ? ServiceName : { Name } };
      tx.put(later.serviceVirtualIpsTable, { ...row, Service });
    }),
  ],
  [COMMAND_TYPES.FreeVirtualIP, keptRecord(later.freeVirtualIpsTable, FreeVirtualIP)],
  [COMMAND_TYPES.PeeringWrite, keptRecord(later.peeringsTable, rawMessage)],
  [COMMAND_TYPES.PeeringTrustBundleWrite, keptRecord(later.trustBundlesTable, rawMessage)],
  [COMMAND_TYPES.PeeringSecretsWrite, keptRecord(later.peeringSecretsTable, rawMessage)],
  [COMMAND_TYPES.ResourceOperation, keptRecord(later.resourcesTable, rawMessage)],
  [COMMAND_TYPES.Index, record(IndexRecord, (tx, row) => tx.setIndexRow(row.Key, row.Value))],
]);

/** Restores a node with at most one service or check. All keep their indexes. */
function restoreRegistration(store: Transaction, request: RegisterRequest): void {
  const { PeerName } = request;
  const tx = catalogWriter(store, PeerName);
  const ofPeer = <Row extends { readonly PeerName: string }>(row: Row): Row =>
    row.PeerName === PeerName ? row : { ...row, PeerName };
  const node = nodeOf(request);
  // Snapshots of Consul 1.8.0 to 1.8.2 contain no indexes of nodes.
  const kept = node.CreateIndex === 0 ? { ...node, ...at(tx.index) } : node;
  tx.put(tables.nodesTable, kept);
  tx.raiseIndexRow(tables.nodesTable.name, kept.ModifyIndex);
  if (request.Service !== null) {
    const service = keptService(ofPeer(request.Service));
    tx.put(tables.servicesTable, { node: request.Node, service });
    tx.raiseIndexRow(tables.servicesTable.name, service.ModifyIndex);
    tx.raiseIndexRow(serviceRowName(service.Service), service.ModifyIndex);
    tx.raiseIndexRow(kindRowName(service.Kind), service.ModifyIndex);
  }
  const checks = request.Check === null ? [] : [request.Check];
  for (const check of [...checks, ...(request.Checks ?? [])]) {
    tx.put(tables.checksTable, ofPeer(check));
    tx.raiseIndexRow(tables.checksTable.name, check.ModifyIndex);
  }
}

function at(index: number): RaftIndex {
  return { CreateIndex: index, ModifyIndex: index };
}
