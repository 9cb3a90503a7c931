/**
 * Decodes what an untrusted site has answered to an operator of its hub. The reply is a stranger's
 * input, and an agent later unpacks parts of it and writes all of it as JSON. So the memory for those
 * steps is counted here too, and a reply that would take too much is refused.
 */

import { indentedLength } from '../../base/json/indent.ts';
import { DATACENTER_SERIES_MAX } from '../../federation/metrics/scrape.ts';
import { defused } from '../../federation/sites/defused.ts';
import { weighed } from '../../model/config-entry/config-entry.ts';
import type { ScrapedDatacenter } from '../../model/federation/metrics.ts';
import type { HistoryPage } from '../../model/history/change.ts';
import type { RpcMethod } from '../../rpc/method.ts';
import { HISTORY_READ } from '../../rpc/methods/history.ts';
import { OPERATOR_FEDERATION_METRICS } from '../../rpc/methods/monitoring.ts';
import { REQUEST_LIMITS } from '../../wire/msgpack/limits.ts';
import { MsgpackReader } from '../../wire/msgpack/reader.ts';

/** The memory that one reply of a site may take. */
const DECODED_BYTES_MAX = 32 * 1024 * 1024;
/** JSON needs up to this many more bytes for a character that it escapes. */
const ESCAPE_BYTES = 5;
/** By the code of a character, 1 if JSON escapes it. Every character of a reply is looked up here. */
const IS_ESCAPED = Uint8Array.from({ length: 0xa0 }, (_, code) =>
  Number(code < 0x20 || code >= 0x7f || '"\\<>&'.includes(String.fromCharCode(code))),
);
/** The fields whose bytes are shown as text: a config entry, and a value in the history. */
const SHOWN_AS_TEXT = ['body', 'Bytes'];
/** Indenting makes a piece of text for each character. */
const INDENTED_BYTE = 8;
/** The methods whose replies may have remedies, or name the datacenter that has answered. */
const REPORTS = /^(Operator|Site)\.|^Backup\.(Status|Order|SetProofKeys)$/;

/** Throws if the bytes are no such reply, or are beyond a limit. */
export function replyOfSite(site: string, method: RpcMethod<unknown, unknown>, bytes: Uint8Array) {
  const reader = new MsgpackReader(bytes, 0, undefined, DECODED_BYTES_MAX).within(REQUEST_LIMITS);
  const reply = method.reply.decode(reader);
  reader.charge(escapesIn(reply, '') * ESCAPE_BYTES);
  if (method.name === HISTORY_READ.name) chargeVersions(reader, reply as HistoryPage);
  if (method.name === OPERATOR_FEDERATION_METRICS.name)
    return ownMetrics(reply as readonly ScrapedDatacenter[], site);
  return REPORTS.test(method.name) ? underOwnName(defused(reply, site), site) : reply;
}

/**
 * Counts the characters that JSON escapes. It visits each field of a list of 100,000 keys without a
 * pause, so it allocates nothing.
 */
function escapesIn(value: unknown, field: string): number {
  if (typeof value === 'string') return escapesInText(value);
  if (typeof value !== 'object' || value === null) return 0;
  let escapes = 0;
  if (value instanceof Uint8Array) {
    if (SHOWN_AS_TEXT.includes(field)) for (const code of value) escapes += escapeOf(code);
  } else if (Array.isArray(value)) {
    for (const one of value) escapes += escapesIn(one, field);
  } else {
    const fields = value as Readonly<Record<string, unknown>>;
    for (const key in fields) escapes += escapesInText(key) + escapesIn(fields[key], key);
  }
  return escapes;
}

function escapesInText(text: string): number {
  let escapes = 0;
  for (let at = 0; at < text.length; at += 1) escapes += escapeOf(text.charCodeAt(at));
  return escapes;
}

function escapeOf(code: number): number {
  return code < IS_ESCAPED.length ? (IS_ESCAPED[code] ?? 0) : 0;
}

/** The values of keys stay bytes. All others are msgpack or JSON, and are shown indented. */
function chargeVersions(reader: MsgpackReader, { Changes }: HistoryPage): void {
  for (const { Kind, Old, New } of Changes) {
    for (const bytes of [Old?.Bytes, New?.Bytes]) {
      if (!bytes) continue;
      reader.charge(bytes.length);
      if (Kind === 'key' || Kind === 'lock') continue;
      if (Kind === 'config' || Kind === 'intention') weighed(reader, bytes);
      else reader.charge(indentedLength(Buffer.from(bytes).toString()));
      // The pieces of one value are freed before the next, so only a large one counts.
      if (bytes.length * INDENTED_BYTE > DECODED_BYTES_MAX / 2)
        throw new Error(`a value in its history has ${bytes.length} bytes`);
    }
  }
}

/** A site is one datacenter. With more, or a higher limit, it would decide how much is unpacked. */
function ownMetrics(scraped: readonly ScrapedDatacenter[], Name: string) {
  return scraped.slice(0, 1).map((one) => ({ ...one, Name, SeriesMax: DATACENTER_SERIES_MAX }));
}

/**
 * Commands act on the name in a reply. `backup key` derives a secret for it, with which a site that
 * gave its hub's name could forge the backups of that hub.
 */
function underOwnName(reply: unknown, site: string): unknown {
  const isNamed = typeof reply === 'object' && reply !== null && 'Datacenter' in reply;
  return isNamed && typeof reply.Datacenter === 'string' ? { ...reply, Datacenter: site } : reply;
}
