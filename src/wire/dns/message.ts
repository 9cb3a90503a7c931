/** The parts of a DNS message. */

import { CLASS_IN, TYPE } from './constants.ts';
import { ASKED_NAME, type DnsName } from './name.ts';

export interface Question {
  readonly name: DnsName;
  readonly type: number;
  readonly class: number;
}

/** The data of a record: bytes, then names, then bytes. Only names can be compressed. */
export interface DnsRecord {
  readonly name: DnsName;
  readonly type: number;
  readonly class: number;
  /** Seconds. */
  readonly ttl: number;
  readonly head: Uint8Array;
  readonly names: readonly DnsName[];
  readonly tail: Uint8Array;
}

export interface DnsMessage {
  readonly id: number;
  /** The whole second word of the header: flags, opcode and response code. */
  readonly flags: number;
  /** `null` when a message has none. */
  readonly question: Question | null;
  readonly answers: readonly DnsRecord[];
  readonly authorities: readonly DnsRecord[];
  readonly additionals: readonly DnsRecord[];
}

const NOTHING = new Uint8Array(0);
const NO_NAMES: readonly DnsName[] = [];
/** Limit of one string in a TXT record. */
const STRING_BYTES_MAX = 255;

/** The owner name of a record and its TTL in seconds. The default name is that of the question. */
export interface RecordOwner {
  readonly ttl: number;
  readonly name?: DnsName;
}

function record(
  type: number,
  { ttl, name = ASKED_NAME }: RecordOwner,
  data: {
    readonly head?: Uint8Array;
    readonly names?: readonly DnsName[];
    readonly tail?: Uint8Array;
  },
): DnsRecord {
  const { head = NOTHING, names = NO_NAMES, tail = NOTHING } = data;
  return { name, type, class: CLASS_IN, ttl, head, names, tail };
}

/** A or AAAA, by the length of the address. */
export function addressRecord(owner: RecordOwner, address: Uint8Array): DnsRecord {
  return record(address.length === 4 ? TYPE.A : TYPE.AAAA, owner, { head: address });
}

/** Records that only point to a name. */
export function pointingRecord(
  type: typeof TYPE.CNAME | typeof TYPE.NS | typeof TYPE.PTR,
  owner: RecordOwner,
  target: DnsName,
): DnsRecord {
  return record(type, owner, { names: [target] });
}

export function serviceRecord(
  owner: RecordOwner,
  {
    weight,
    port,
    target,
  }: { readonly weight: number; readonly port: number; readonly target: DnsName },
): DnsRecord {
  const head = Buffer.alloc(6);
  head.writeUInt16BE(1, 0);
  head.writeUInt16BE(weight & 0xffff, 2);
  head.writeUInt16BE(port & 0xffff, 4);
  return record(TYPE.SRV, owner, { head, names: [target] });
}

/** A text that is too long for one string is split into several strings of the same record. */
export function textRecord(owner: RecordOwner, text: string): DnsRecord {
  const bytes = Buffer.from(text);
  const parts: Buffer[] = [];
  for (let at = 0; at === 0 || at < bytes.length; at += STRING_BYTES_MAX) {
    const part = bytes.subarray(at, at + STRING_BYTES_MAX);
    parts.push(Buffer.of(part.length), part);
  }
  return record(TYPE.TXT, owner, { head: Buffer.concat(parts) });
}

export interface Authority {
  readonly nameServer: DnsName;
  readonly mailbox: DnsName;
  readonly serial: number;
  readonly refresh: number;
  readonly retry: number;
  readonly expire: number;
  readonly minimum: number;
}

export function authorityRecord(owner: RecordOwner, authority: Authority): DnsRecord {
  const { nameServer, mailbox, serial, refresh, retry, expire, minimum } = authority;
  const tail = Buffer.alloc(20);
  [serial, refresh, retry, expire, minimum].forEach((value, at) => {
    tail.writeUInt32BE(value >>> 0, at * 4);
  });
  return record(TYPE.SOA, owner, { names: [nameServer, mailbox], tail });
}
