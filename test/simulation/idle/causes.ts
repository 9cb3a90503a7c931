/**
 * Names the cause of each write on a simulated connection. It looks through TLS, the frames of tunnels and
 * of yamux, and any nesting of these, as far as the method of an RPC. Frames that do not fit into one record
 * get only the name of their connection, which suits the small ones of an idle line.
 */

import { FLAG, FRAME } from '../../../src/wire/yamux/frames.ts';
import { decodeClientHello } from '../../../src/world/simulated/client-hello.ts';
import { ALERT, HANDSHAKE, masked, RecordReader } from '../../../src/world/simulated/tls-stream.ts';

/** A record of TLS 1.3 has a tag and a type, which the simulator leaves out. */
const RECORD_EXTRA_BYTES = 17;
const HEADER_BYTES = 12;

export interface Reading {
  /** From the outside in, such as `mobius/site`, `calls`, `Site.Report`. */
  readonly names: readonly string[];
  /** What real TLS would add to the write. */
  readonly extraBytes: number;
  /** Whether it has only the beginning of a record, so that the next write has the same cause. */
  readonly isPartial?: boolean;
}

interface Frame {
  readonly type: number;
  readonly flags: number;
  readonly id: number;
  readonly payload: Buffer;
}

const bufferOf = (bytes: Uint8Array): Buffer =>
  Buffer.from(bytes.buffer, bytes.byteOffset, bytes.length);

/** `undefined` unless the bytes are whole frames. */
function splitFrames(bytes: Buffer): readonly Frame[] | undefined {
  const frames: Frame[] = [];
  for (let at = 0; at < bytes.length;) {
    const type = bytes[at + 1] ?? -1;
    if (bytes.length - at < HEADER_BYTES || bytes[at] !== 0 || type > FRAME.goAway) return;
    const end = at + HEADER_BYTES + (type === FRAME.data ? bytes.readUInt32BE(at + 8) : 0);
    if (end > bytes.length) return;
    const payload = bytes.subarray(at + HEADER_BYTES, end);
    frames.push({
      type,
      flags: bytes.readUInt16BE(at + 2),
      id: bytes.readUInt32BE(at + 4),
      payload,
    });
    at = end;
  }
  return frames;
}

/** A write with several parts is put down to the one that says most. */
function merge(readings: readonly Reading[]): Reading {
  const weigh = ({ names }: Reading): number => 2 * names.length - Number(names.at(-1) === 'ping');
  return {
    isPartial: readings.every(({ isPartial }) => isPartial),
    names: readings.toSorted((a, b) => weigh(b) - weigh(a))[0]?.names ?? [],
    extraBytes: readings.reduce((sum, { extraBytes }) => sum + extraBytes, 0),
  };
}

/** Both directions of one connection, or of one stream within it. */
export class Flow {
  #protocol: string | undefined;
  #method: string | undefined;
  readonly #readers = new Map<string, RecordReader>();
  readonly #streams = new Map<number, Flow>();

  read(sender: string, bytes: Uint8Array): Reading {
    const reader = this.#readers.get(sender) ?? new RecordReader();
    reader.push(bytes);
    const readings: Reading[] = [];
    let next = reader.next();
    for (; next !== null && next !== 'not-tls'; next = reader.next()) {
      readings.push(this.#readRecord(sender, next.type, next.payload));
    }
    if (next === null) this.#readers.set(sender, reader);
    else this.#readers.delete(sender);
    const inner = next === null ? merge(readings) : this.#readPlain(sender, bytes);
    return {
      ...inner,
      names: this.#protocol === undefined ? inner.names : [this.#protocol, ...inner.names],
      isPartial: inner.isPartial === true && bytes.length > 0,
    };
  }

  #readRecord(sender: string, type: number, payload: Uint8Array): Reading {
    if (type === HANDSHAKE) this.#protocol ??= decodeClientHello(payload)?.alpn[0];
    const isOwn = type === HANDSHAKE || type === ALERT;
    const inner = isOwn
      ? { names: ['handshake'], extraBytes: 0 }
      : this.#readPlain(sender, masked(payload));
    return { ...inner, extraBytes: inner.extraBytes + RECORD_EXTRA_BYTES };
  }

  #readPlain(sender: string, bytes: Uint8Array): Reading {
    const frames = splitFrames(bufferOf(bytes));
    if (frames?.length) return merge(frames.map((frame) => this.#readFrame(sender, frame)));
    const text = bufferOf(bytes).toString('latin1', 0, 128);
    this.#method = /ServiceMethod.([A-Z]\w+\.[A-Z]\w+)/s.exec(text)?.[1] ?? this.#method;
    return { names: this.#method === undefined ? [] : [this.#method], extraBytes: 0 };
  }

  #readFrame(sender: string, { type, flags, id, payload }: Frame): Reading {
    const text = payload.toString('latin1', 0, 64);
    if (id === 0) {
      const name = type === FRAME.ping ? 'ping' : (/^\{"type":"(\w+)"/.exec(text)?.[1] ?? 'frame');
      return { names: [name], extraBytes: 0 };
    }
    const stream = this.#streams.get(id) ?? new Flow();
    this.#streams.set(id, stream);
    // The first frame of a link's stream names its kind.
    if (flags & FLAG.syn) stream.#protocol ??= /^[\w-]+\/(peering|mesh|news)$/.exec(text)?.[1];
    return stream.read(sender, payload);
  }
}
