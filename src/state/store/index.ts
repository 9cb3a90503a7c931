/**
 * How the state store works: rows are kept in sorted trees (table.ts, tables.ts). A command changes
 * them in a transaction, all or nothing (transaction.ts, write/). A batch of commands is published
 * as one immutable view, which wakes the queries that wait for a change in it (store.ts, watch.ts).
 * Reads are functions over a view that return `{index, result}` (read/). A blocking query runs a
 * read again when something that it read has changed (blocking-query.ts). Of a long list of the
 * catalog, only the parts that have changed are read again (followed-lists.ts).
 */

export * from './blocking-query.ts';
export * from './read/acl.ts';
export * from './read/catalog.ts';
export * from './read/discovery-chain.ts';
export * from './read/gateways.ts';
export * from './read/health.ts';
export * from './read/intentions.ts';
export * from './read/kv.ts';
export * from './read/mesh-services.ts';
export * from './read/prepared-query.ts';
export * from './read/service-config.ts';
export { listServices } from './read/service-names.ts';
export * from './read/small-tables.ts';
export * from './read/topology.ts';
export { readTxn } from './read/txn.ts';
export { Selection } from './selection.ts';
export type { StoreReader } from './view.ts';
