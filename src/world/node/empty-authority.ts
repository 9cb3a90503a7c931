/**
 * Without TLS, consul-dataplane and the programs of consul-k8s send an empty `:authority`. Node's
 * HTTP/2 resets such a request before any handler runs. Its session needs a real socket, so their
 * connections are relayed through a pair of sockets on the loopback interface, and get a name there.
 */

import { once } from 'node:events';
import { type AddressInfo, connect, createServer, type Socket } from 'node:net';
import { Transform } from 'node:stream';

/** Frames as in RFC 9113, sections 4.1 and 6.2. */
export const FRAME_HEAD_BYTES = 9;
const HEADERS = 1;
const PADDED = 0x8;
const PRIORITY = 0x20;
const PRIORITY_BYTES = 5;
/** The server does not raise this default. */
const FRAME_BYTES_MAX = 16_384;

/** The first entry of HPACK's static table: `:authority` without a value (RFC 7541, appendix A). */
const EMPTY_AUTHORITY = 0x81;
/** The same name with a value. It is not indexed, so the tables of both sides stay equal. */
const AUTHORITY = Buffer.from('\x01\x09localhost', 'latin1');

const LOOPBACK = '127.0.0.1';

/** Rewrites the bytes of a client, however they are split. */
export class AuthorityFiller {
  /** The beginning of a frame that cannot be passed on yet. */
  #held: Buffer = Buffer.alloc(0);
  /** Bytes that pass unchanged before the next frame begins. */
  #passing: number;

  constructor(prefaceBytes: number) {
    this.#passing = prefaceBytes;
  }

  feed(chunk: Buffer): Buffer {
    if (chunk.length <= this.#passing) {
      this.#passing -= chunk.length;
      return chunk;
    }
    let rest = Buffer.concat([this.#held, chunk]);
    const parts: Buffer[] = [];
    for (;;) {
      const passed = Math.min(this.#passing, rest.length);
      parts.push(rest.subarray(0, passed));
      this.#passing -= passed;
      rest = rest.subarray(passed);
      if (rest.length < FRAME_HEAD_BYTES) break;
      const length = rest.readUIntBE(0, 3);
      const end = FRAME_HEAD_BYTES + length;
      if (rest[3] !== HEADERS || length + AUTHORITY.length > FRAME_BYTES_MAX) this.#passing = end;
      else if (rest.length < end) break;
      else {
        parts.push(withAuthority(rest.subarray(0, end)));
        rest = rest.subarray(end);
      }
    }
    this.#held = Buffer.from(rest);
    return Buffer.concat(parts);
  }
}

/** Pseudo-headers come first, so they are in the frame that opens a request. */
function withAuthority(frame: Buffer): Buffer {
  const flags = frame[4] ?? 0;
  const end = frame.length - (flags & PADDED ? (frame[FRAME_HEAD_BYTES] ?? 0) : 0);
  let at = FRAME_HEAD_BYTES + (flags & PADDED ? 1 : 0) + (flags & PRIORITY ? PRIORITY_BYTES : 0);
  while (at < end && frame[at] !== EMPTY_AUTHORITY) at = afterField(frame, at);
  if (!(at < end)) return frame;
  const filled = Buffer.concat([frame.subarray(0, at), AUTHORITY, frame.subarray(at + 1)]);
  filled.writeUIntBE(filled.length - FRAME_HEAD_BYTES, 0, 3);
  return filled;
}

/** RFC 7541, section 6: an index, a new size of the table, or a literal with or without its name. */
function afterField(block: Buffer, start: number): number {
  const first = block[start] ?? 0;
  if (first & 0x80) return integerAt(block, start, 7).next;
  if ((first & 0xe0) === 0x20) return integerAt(block, start, 5).next;
  const name = integerAt(block, start, first & 0x40 ? 6 : 4);
  return afterText(block, name.value === 0 ? afterText(block, name.next) : name.next);
}

function afterText(block: Buffer, start: number): number {
  const { value, next } = integerAt(block, start, 7);
  return next + value;
}

/** RFC 7541, section 5.1. */
function integerAt(block: Buffer, start: number, bits: number): { value: number; next: number } {
  const mask = (1 << bits) - 1;
  let value = (block[start] ?? 0) & mask;
  let next = start + 1;
  for (let [more, scale] = [value === mask, 1]; more; scale *= 0x80) {
    const byte = block[next++] ?? 0;
    value += (byte & 0x7f) * scale;
    more = byte >= 0x80;
  }
  return { value, next };
}

/** A socket that takes the place of `client`. Each of them closes with the other one. */
export async function relayed(client: Socket, prefaceBytes: number): Promise<Socket> {
  const [near, far] = await socketPair();
  const filler = new AuthorityFiller(prefaceBytes);
  const filling = new Transform({ transform: (chunk, _, done) => done(null, filler.feed(chunk)) });
  client.pipe(filling).pipe(near).pipe(client);
  client.once('close', () => near.destroy());
  near.once('close', () => client.destroySoon());
  if (client.destroyed) near.destroy();
  return far;
}

async function socketPair(): Promise<readonly [Socket, Socket]> {
  const server = createServer({ noDelay: true });
  const accepted: Socket[] = [];
  server.on('connection', (one) => accepted.push(one.on('error', () => {})));
  let far: Socket | undefined;
  try {
    await once(server.listen(0, LOOPBACK), 'listening');
    const { port } = server.address() as AddressInfo;
    const near = connect({ host: LOOPBACK, port, noDelay: true }).on('error', () => {});
    await once(near, 'connect');
    // Another local program may connect while the port is open.
    const isOurs = (one: Socket): boolean =>
      one.remotePort === near.localPort && one.remoteAddress === near.localAddress;
    for (far = accepted.find(isOurs); far === undefined; far = accepted.find(isOurs)) {
      await once(server, 'connection');
    }
    return [near, far];
  } finally {
    server.close();
    for (const one of accepted) if (one !== far) one.destroy();
  }
}
