/**
 * Sends the one request of `probe.ts` over HTTP/2 (RFC 9113), to a server that refuses HTTP/1.1.
 *
 *     check:   preface, SETTINGS, WINDOW_UPDATE, HEADERS, DATA…
 *     server:  SETTINGS, HEADERS of interim answers…, HEADERS, DATA…, HEADERS of trailers
 *
 * Node's client is not used. It refuses requests and answers that Consul accepts, such as an `Upgrade`
 * header that a proxy has passed on.
 */

import { STATUS_CODES } from 'node:http';
import type { ByteStream } from '../../world/world.ts';
import { encodeHeaderBlock, HeaderBlockReader, type HeaderField } from './hpack.ts';
import {
  BODY_BYTES_MAX,
  HEAD_BYTES_MAX,
  type ProbeAnswer,
  type ProbeRequest,
  requestFields,
} from './probe.ts';

const PREFACE = 'PRI * HTTP/2.0\r\n\r\nSM\r\n\r\n';
const FRAME = {
  data: 0,
  headers: 1,
  reset: 3,
  settings: 4,
  ping: 6,
  goAway: 7,
  window: 8,
  continuation: 9,
} as const;
const FLAG = { ack: 0x1, endStream: 0x1, endHeaders: 0x4, padded: 0x8, priority: 0x20 } as const;
const SETTING = { push: 2, window: 4 } as const;
const CONNECTION = 0;
const STREAM = 1;
const FRAME_HEAD_BYTES = 9;
const FRAME_BYTES_MAX = 16_384;
const FIRST_WINDOW_BYTES = 65_535;
/** All that is read from a server. The windows are this wide, so they are never renewed. */
const RECEIVED_BYTES_MAX = HEAD_BYTES_MAX + BODY_BYTES_MAX;

/** Headers of one HTTP/1.1 connection, which HTTP/2 forbids (8.2.2). `Host` has a new name. */
const LEFT_OUT = [
  'connection',
  'keep-alive',
  'proxy-connection',
  'transfer-encoding',
  'upgrade',
  'host',
];

/** Closes the stream. Once the response headers are there the status counts, however the rest ends. */
export function probeHttp2(
  stream: ByteStream,
  request: ProbeRequest,
  bodyBytesMax: number,
): Promise<ProbeAnswer> {
  const exchange = new Exchange(stream, request);
  const answer = readAnswer(stream, exchange, bodyBytesMax);
  exchange.begin();
  return answer;
}

/** Gives the bytes of `stream` to the exchange, and closes the stream at the end. */
function readAnswer(
  stream: ByteStream,
  reader: Exchange,
  bodyBytesMax: number,
): Promise<ProbeAnswer> {
  return new Promise((resolve, reject) => {
    const finish = (error?: Error): void => {
      stream.destroy();
      const answer = reader.answer(bodyBytesMax);
      if (answer === null) reject(error ?? new Error('unexpected end of the answer'));
      else resolve(answer);
    };
    stream.listen({
      data(chunk) {
        try {
          if (reader.take(chunk)) finish();
        } catch (error) {
          finish(error as Error);
        }
      },
      end: () => finish(),
      closed: finish,
    });
  });
}

function headersOf(request: ProbeRequest): readonly HeaderField[] {
  const fields = requestFields(request).map(
    ([name, value]) => [name.toLowerCase(), value] as const,
  );
  return [
    [':method', request.method],
    [':scheme', 'https'],
    [':authority', new Map(fields).get('host') ?? request.host],
    [':path', request.target],
    ...fields.filter(([name]) => !LEFT_OUT.includes(name)),
  ];
}

function uint32(value: number): Buffer {
  const bytes = Buffer.alloc(4);
  bytes.writeUInt32BE(value);
  return bytes;
}

function readUint31(payload: Buffer, at: number): number {
  if (payload.length < at + 4) throw new Error('malformed HTTP/2 response: a frame is too short');
  return payload.readUInt32BE(at) & 0x7fff_ffff;
}

function withoutPadding(flags: number, payload: Buffer): Buffer {
  return flags & FLAG.padded ? payload.subarray(1, payload.length - (payload[0] ?? 0)) : payload;
}

class Exchange {
  readonly #stream: ByteStream;
  readonly #request: ProbeRequest;
  readonly #headers = new HeaderBlockReader();
  /** What the server's WINDOW_UPDATE frames have granted, less what has been sent. */
  readonly #credit = { connection: 0, stream: 0 };
  #streamWindowBytes = FIRST_WINDOW_BYTES;
  #unsent: Buffer;
  #unread: Buffer = Buffer.alloc(0);
  #receivedBytes = 0;
  readonly #block: Buffer[] = [];
  #head: ReadonlyMap<string, string> | undefined;
  readonly #body: Buffer[] = [];
  #hasEnded = false;

  constructor(stream: ByteStream, request: ProbeRequest) {
    this.#stream = stream;
    this.#request = request;
    this.#unsent = Buffer.from(request.body);
  }

  begin(): void {
    const window = uint32(RECEIVED_BYTES_MAX);
    const settings = [Buffer.of(0, SETTING.push), uint32(0), Buffer.of(0, SETTING.window), window];
    this.#stream.write(Buffer.from(PREFACE));
    this.#send(FRAME.settings, 0, CONNECTION, Buffer.concat(settings));
    this.#send(FRAME.window, 0, CONNECTION, window);
    const block = encodeHeaderBlock(headersOf(this.#request));
    for (let at = 0; at < block.length; at += FRAME_BYTES_MAX) {
      const end = at + FRAME_BYTES_MAX;
      const endStream = at === 0 && this.#unsent.length === 0 ? FLAG.endStream : 0;
      const flags = endStream | (end >= block.length ? FLAG.endHeaders : 0);
      this.#send(
        at === 0 ? FRAME.headers : FRAME.continuation,
        flags,
        STREAM,
        block.subarray(at, end),
      );
    }
  }

  take(chunk: Uint8Array): boolean {
    this.#receivedBytes += chunk.length;
    this.#unread = Buffer.concat([this.#unread, chunk]);
    while (this.#unread.length >= FRAME_HEAD_BYTES) {
      const frame = this.#unread;
      const length = frame.readUIntBE(0, 3);
      if (length > FRAME_BYTES_MAX)
        throw new Error('malformed HTTP/2 response: a frame is too long');
      const end = FRAME_HEAD_BYTES + length;
      if (frame.length < end) break;
      this.#unread = frame.subarray(end);
      const parts = [
        frame.readUInt8(3),
        frame.readUInt8(4),
        frame.subarray(FRAME_HEAD_BYTES, end),
      ] as const;
      if (readUint31(frame, 5) === CONNECTION) this.#takeOfConnection(...parts);
      else this.#takeOfStream(...parts);
      if (this.#hasEnded && this.#block.length === 0) return true;
    }
    this.#sendBody();
    if (this.#receivedBytes < RECEIVED_BYTES_MAX) return false;
    throw new Error('malformed HTTP/2 response: headers are too long');
  }

  answer(bodyBytesMax: number): ProbeAnswer | null {
    if (this.#head === undefined) return null;
    const status = Number(this.#head.get(':status'));
    const body = Buffer.concat(this.#body);
    // HTTP/2 sends no words with the status. Go adds the usual ones, which operators search for.
    return {
      status,
      statusText: `${status} ${STATUS_CODES[status] ?? ''}`.trimEnd(),
      location: this.#head.get('location') ?? null,
      retryAfter: this.#head.get('retry-after') ?? null,
      body: body.subarray(Math.max(body.length - bodyBytesMax, 0)),
    };
  }

  #takeOfConnection(type: number, flags: number, payload: Buffer): void {
    if (flags & FLAG.ack) return;
    switch (type) {
      case FRAME.settings:
        for (let at = 0; at < payload.length; at += 6) {
          const value = readUint31(payload, at + 2);
          if (payload.readUInt16BE(at) === SETTING.window) this.#streamWindowBytes = value;
        }
        this.#send(type, FLAG.ack, CONNECTION, Buffer.alloc(0));
        break;
      case FRAME.ping:
        this.#send(type, FLAG.ack, CONNECTION, payload);
        break;
      case FRAME.window:
        this.#credit.connection += readUint31(payload, 0);
        break;
      case FRAME.goAway:
        // A server that shuts down still answers the requests that it has accepted.
        if (readUint31(payload, 0) >= STREAM) break;
        throw new Error(`http2: server sent GOAWAY with error code ${readUint31(payload, 4)}`);
    }
  }

  #takeOfStream(type: number, flags: number, payload: Buffer): void {
    switch (type) {
      case FRAME.data:
        this.#body.push(withoutPadding(flags, payload));
        this.#hasEnded = (flags & FLAG.endStream) !== 0;
        break;
      case FRAME.headers:
        this.#takeHeaders(
          flags,
          withoutPadding(flags, payload).subarray(flags & FLAG.priority ? 5 : 0),
        );
        this.#hasEnded = (flags & FLAG.endStream) !== 0;
        break;
      case FRAME.continuation:
        this.#takeHeaders(flags, payload);
        break;
      case FRAME.window:
        this.#credit.stream += readUint31(payload, 0);
        break;
      case FRAME.reset:
        throw new Error(
          `http2: server reset the request with error code ${readUint31(payload, 0)}`,
        );
    }
  }

  #takeHeaders(flags: number, fragment: Buffer): void {
    // Trailers do not count.
    if (this.#head !== undefined) return;
    this.#block.push(fragment);
    if (!(flags & FLAG.endHeaders)) return;
    const fields = this.#headers.read(Buffer.concat(this.#block.splice(0)));
    const status = fields.get(':status') ?? '';
    if (!/^\d{3}$/.test(status)) throw new Error('malformed HTTP/2 response: it has no status');
    if (!status.startsWith('1')) this.#head = fields;
  }

  /** Sends as much of the request's body as the server's windows allow. */
  #sendBody(): void {
    for (;;) {
      const length = Math.min(
        this.#unsent.length,
        FRAME_BYTES_MAX,
        FIRST_WINDOW_BYTES + this.#credit.connection,
        this.#streamWindowBytes + this.#credit.stream,
      );
      if (length <= 0) return;
      const flags = length === this.#unsent.length ? FLAG.endStream : 0;
      this.#send(FRAME.data, flags, STREAM, this.#unsent.subarray(0, length));
      this.#unsent = this.#unsent.subarray(length);
      this.#credit.connection -= length;
      this.#credit.stream -= length;
    }
  }

  #send(type: number, flags: number, id: number, payload: Buffer): void {
    const length = uint32(payload.length).subarray(1);
    this.#stream.write(Buffer.concat([length, Buffer.of(type, flags), uint32(id), payload]));
  }
}
