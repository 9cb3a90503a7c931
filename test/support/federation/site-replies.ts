/** Replies of a lying site that are small when they are first decoded, and huge when they are shown. */

import { deflateRawSync } from 'node:zlib';
import { DatacenterMetrics, Series } from '../../../src/model/federation/metrics.ts';
import { HistoryPage, StoredChange, Version } from '../../../src/model/history/change.ts';
import type { RpcMethod } from '../../../src/rpc/method.ts';
import { CONFIG_ENTRY_GET, CONFIG_ENTRY_LIST } from '../../../src/rpc/methods/config-entry.ts';
import { HISTORY_READ } from '../../../src/rpc/methods/history.ts';
import { KVS_LIST_KEYS } from '../../../src/rpc/methods/kvs.ts';
import { OPERATOR_FEDERATION_METRICS } from '../../../src/rpc/methods/monitoring.ts';
import { encode } from '../../../src/wire/msgpack/schema.ts';

const MIB = 1024 * 1024;

export interface SiteReply {
  readonly method: RpcMethod<unknown, unknown>;
  /** The request of the hub's operator that gets it, below `/v1/`. */
  readonly path: string;
  readonly bytes: () => Uint8Array;
}

function siteReply<Request, Reply>(
  method: RpcMethod<Request, Reply>,
  path: string,
  fields: () => Partial<Reply>,
): SiteReply {
  const bytes = () => {
    const [zero, given] = [method.reply.zero(), fields()];
    return encode(method.reply, (Array.isArray(given) ? given : { ...zero, ...given }) as Reply);
  };
  return { method: method as RpcMethod<unknown, unknown>, path, bytes };
}

/** A msgpack map with one list of `count` items, each of which is the one byte `item`. */
export function crowded(field: string, count: number, item: number): Buffer {
  const head = Buffer.from([0x81, 0xa0 + field.length, ...Buffer.from(field), 0xdd, 0, 0, 0, 0]);
  head.writeUInt32BE(count, head.length - 4);
  return Buffer.concat([head, Buffer.alloc(count, item)]);
}

export function historyWith(Kind: string, Name: string, Bytes: () => Uint8Array): SiteReply {
  return siteReply(HISTORY_READ, 'history?dc=shop&values', () =>
    HistoryPage.of({
      Changes: [StoredChange.of({ Kind, Name, TimeMs: 1, New: Version.of({ Bytes: Bytes() }) })],
    }),
  );
}

const KIND = 'service-intentions';
const sources = () => crowded('Sources', 3_000_000, 0x80);
const entry = () => ({ Kind: KIND, Name: 'a', CreateIndex: 1, ModifyIndex: 1, body: sources() });

/** The hub refuses each of these. */
export const SWELLING_REPLIES: Readonly<Record<string, SiteReply>> = {
  'a config entry with three million sources': siteReply(
    CONFIG_ENTRY_GET,
    `config/${KIND}/a?dc=shop`,
    () => ({ Entry: entry() }),
  ),
  'a list with that entry': siteReply(CONFIG_ENTRY_LIST, `config/${KIND}?dc=shop`, () => ({
    Kind: KIND,
    Entries: [entry()],
  })),
  'a history with that entry': historyWith('config', `${KIND}/a`, sources),
  'a history with deeply nested JSON': historyWith('service', 'a', () => Buffer.alloc(15_000, '[')),
  'keys that consist of control characters': siteReply(KVS_LIST_KEYS, 'kv/?keys&dc=shop', () => ({
    Keys: Array.from({ length: 7 }, () => `${'\u0001'.repeat(4 * MIB - 4)}\u20ac`),
  })),
};

/** Two million series, which claim to be those of the hub and of many other datacenters. */
export const ENDLESS_METRICS = siteReply(
  OPERATOR_FEDERATION_METRICS,
  'federation/metrics?dc=shop',
  () => {
    const series = (at: number) =>
      Series.of({ Name: 'load', Type: 'gauge', Labels: { at: `${at}`.padEnd(1_000) } });
    const part = { Series: Array.from({ length: 250 }, (_, at) => series(at)), Dropped: 0 };
    const packed = deflateRawSync(encode(DatacenterMetrics, part));
    const Packed = Array.from({ length: 2_000 }, () => packed);
    return ['hub', 'a', 'b', 'c'].map((Name) => {
      return { Name, Up: true, Missing: '', SeriesMax: 1_000_000, Packed };
    });
  },
);
