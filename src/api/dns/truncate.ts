/** Truncates an answer to the length that the client accepts, the way Consul does it. */

import { MESSAGE_BYTES_MAX, TYPE } from '../../wire/dns/constants.ts';
import type { DnsRecord } from '../../wire/dns/message.ts';

/** Largest datagram for clients that give no size (RFC 1035, 4.2.1). */
export const UDP_BYTES_DEFAULT = 512;
/** Most answers in such a datagram, even if `udp_answer_limit` is higher. */
export const UDP_ANSWERS_MAX = 8;
/** Consul leaves this many bytes of the client's limit unused. */
const UDP_FREE_BYTES = 7;
const TCP_FREE_BYTES = 12;
/** If an answer is too long by more than this, a binary search finds how many records fit. */
const FAR_BYTES = 100;
const NEAR_BYTES = 10;

export interface Records {
  readonly answers: readonly DnsRecord[];
  readonly additionals: readonly DnsRecord[];
}

export type SizeOf = (records: Records) => number;

/** For UDP: `bytesMax` is the length that the client accepts. */
export function fitDatagram(records: Records, bytesMax: number, sizeOf: SizeOf): Records {
  return cutTo(records, { bytesMax: bytesMax - UDP_FREE_BYTES, searchMax: bytesMax }, sizeOf);
}

export function fitStream(records: Records, sizeOf: SizeOf): Records {
  const bytesMax = MESSAGE_BYTES_MAX - TCP_FREE_BYTES;
  return cutTo(records, { bytesMax, searchMax: bytesMax }, sizeOf);
}

/**
 * The last word on a datagram, whatever it answers: Consul's rule leaves too little room for EDNS,
 * and covers only services. Additional records that no answer needs are left out first.
 */
export function shortened(all: Records, fits: (records: Records) => boolean): Records {
  let [count, beyond] = [0, all.answers.length + 1];
  while (beyond - count > 1) {
    const middle = (count + beyond) >>> 1;
    if (fits(firstAnswers(all, middle, all))) count = middle;
    else beyond = middle;
  }
  return firstAnswers(all, count, all);
}

interface Limits {
  readonly bytesMax: number;
  /** Limit for the binary search. */
  readonly searchMax: number;
}

/** A single answer is sent regardless of its length. */
function cutTo(all: Records, { bytesMax, searchMax }: Limits, sizeOf: SizeOf): Records {
  let records = all;
  for (;;) {
    const count = records.answers.length;
    const size = count > 1 ? sizeOf(records) : 0;
    if (size <= bytesMax) return records;
    const left =
      size - searchMax > FAR_BYTES ? countByHalves(records, all, searchMax, sizeOf) : count - 1;
    records = firstAnswers(records, left, all);
  }
}

function countByHalves(records: Records, all: Records, bytesMax: number, sizeOf: SizeOf): number {
  let fits = 0;
  let beyond = records.answers.length + 1;
  while (beyond - fits > 1) {
    const middle = fits + Math.trunc((beyond - fits) / 2);
    const free = bytesMax - sizeOf(firstAnswers(records, middle, all));
    if (free < 0) beyond = middle;
    else if (free < NEAR_BYTES) return middle;
    else fits = middle;
  }
  return fits;
}

/** The first `count` answers, with only those additional records that they refer to. */
export function firstAnswers(records: Records, count: number, all: Records): Records {
  const answers = records.answers.slice(0, count);
  if (all.additionals.length === 0) return { answers, additionals: [] };
  return { answers, additionals: addressesOf(answers, all.additionals) };
}

/** The first record of each SRV target. Aliases are followed. */
function addressesOf(
  answers: readonly DnsRecord[],
  additionals: readonly DnsRecord[],
): readonly DnsRecord[] {
  const first = new Map<string, DnsRecord>();
  for (const one of additionals) {
    if (!first.has(one.name.text)) first.set(one.name.text, one);
  }
  const needed: DnsRecord[] = [];
  for (const { type, names } of answers) {
    let target = type === TYPE.SRV ? names[0]?.text : undefined;
    while (target !== undefined) {
      const found = first.get(target);
      first.delete(target);
      if (found !== undefined) needed.push(found);
      target = found?.type === TYPE.CNAME ? found.names[0]?.text : undefined;
    }
  }
  return needed;
}
