/** Prepared queries. */

import { bool, i64, pointer, slice, str, struct, type TypeOf } from '../../wire/msgpack/schema.ts';
import { QueryMeta, QueryOptions, QuerySource, RaftIndex, WriteRequest } from '../blocks.ts';
import { CheckServiceNode } from '../catalog/catalog.ts';
import { listOf, longText, metadata, SOME, shortText, storedRecord } from '../limits/limits.ts';
import { field, record } from '../record.ts';

const QueryTemplateOptions = storedRecord('QueryTemplateOptions', {
  Type: shortText,
  Regexp: longText,
  RemoveEmptyTags: bool,
});
const QueryFailoverTarget = storedRecord('QueryFailoverTarget', {
  Peer: shortText,
  Datacenter: shortText,
});
const QueryFailoverOptions = storedRecord('QueryFailoverOptions', {
  NearestN: i64,
  Datacenters: listOf(shortText, SOME),
  /** In place of the two others. */
  Targets: field(listOf(QueryFailoverTarget, SOME), { since: '1.14' }),
});
const QueryDNSOptions = storedRecord('QueryDNSOptions', { TTL: shortText });

export const ServiceQuery = storedRecord('ServiceQuery', {
  Service: shortText,
  Failover: QueryFailoverOptions,
  OnlyPassing: bool,
  IgnoreCheckIDs: listOf(shortText, SOME),
  Near: shortText,
  Tags: listOf(longText, SOME),
  NodeMeta: metadata,
  ServiceMeta: metadata,
  Connect: bool,
  /** Asks for the imports of this peer, in place of local instances. */
  Peer: field(shortText, { since: '1.14' }),
});
export type ServiceQuery = TypeOf<typeof ServiceQuery>;

export const PreparedQuery = storedRecord('PreparedQuery', {
  ID: shortText,
  Name: shortText,
  Session: shortText,
  Token: shortText,
  Template: QueryTemplateOptions,
  Service: ServiceQuery,
  DNS: QueryDNSOptions,
  ...RaftIndex.fields,
});
export type PreparedQuery = TypeOf<typeof PreparedQuery>;

/** `Op`: `create`, `update` or `delete`. */
export const PreparedQueryRequest = struct({
  Datacenter: str,
  Op: str,
  Query: pointer(PreparedQuery),
  ...WriteRequest.fields,
});
export type PreparedQueryRequest = TypeOf<typeof PreparedQueryRequest>;

export const PreparedQuerySpecificRequest = struct({
  Datacenter: str,
  QueryID: str,
  ...QueryOptions.fields,
});
export type PreparedQuerySpecificRequest = TypeOf<typeof PreparedQuerySpecificRequest>;

export const PreparedQueryExecuteRequest = struct({
  Datacenter: str,
  QueryIDOrName: str,
  Limit: i64,
  Connect: bool,
  Source: QuerySource,
  Agent: QuerySource,
  ...QueryOptions.fields,
});
export type PreparedQueryExecuteRequest = TypeOf<typeof PreparedQueryExecuteRequest>;

export const PreparedQueryExecuteRemoteRequest = struct({
  Datacenter: str,
  Query: PreparedQuery,
  Limit: i64,
  Connect: bool,
  ...QueryOptions.fields,
});
export type PreparedQueryExecuteRemoteRequest = TypeOf<typeof PreparedQueryExecuteRemoteRequest>;

export const PreparedQueryExecuteResponse = record('PreparedQueryExecuteResponse', {
  Service: str,
  Nodes: field(slice(CheckServiceNode), { neverNull: 'always' }),
  DNS: QueryDNSOptions,
  /** Empty if the instances are those of a peer. */
  Datacenter: str,
  PeerName: field(str, { since: '1.14' }),
  Failovers: i64,
  ...QueryMeta.fields,
});
export type PreparedQueryExecuteResponse = TypeOf<typeof PreparedQueryExecuteResponse>;

export const PreparedQueryExplainResponse = record('PreparedQueryExplainResponse', {
  Query: PreparedQuery,
  ...QueryMeta.fields,
});
export type PreparedQueryExplainResponse = TypeOf<typeof PreparedQueryExplainResponse>;

export const IndexedPreparedQueries = struct({
  Queries: slice(PreparedQuery),
  ...QueryMeta.fields,
});
export type IndexedPreparedQueries = TypeOf<typeof IndexedPreparedQueries>;
