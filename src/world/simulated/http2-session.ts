/**
 * Simulated HTTP/2: streams over one connection, each with a window, with resets, pings and a limit
 * of open streams. The frames are simpler than the real ones, and have their headers as JSON.
 */

import { soon } from '../microtask.ts';
import type { ByteStream, Http2Headers } from '../world.ts';

/** The defaults of RFC 9113. */
const WINDOW_BYTES = 65_535;
const FRAME_BYTES_MAX = 16_384;
/** What a client assumes until the server has announced its limit (nghttp2). */
const ASSUMED_STREAMS_MAX = 100;

/** Mark, kind, stream, length. */
const HEAD_BYTES = 10;
const MARK = 0xb2;
const KINDS = [
  'settings',
  'headers',
  'data',
  'end',
  'window',
  'reset',
  'ping',
  'pong',
  'goaway',
] as const;
type Kind = (typeof KINDS)[number];

export type ResetCode = 'CANCEL' | 'INTERNAL_ERROR' | 'REFUSED_STREAM';

export interface ChannelListener {
  headers?(headers: Http2Headers): void;
  data(chunk: Uint8Array): void;
  /** The peer has ended its side. */
  end(trailers: Http2Headers): void;
  drain?(): void;
  /** Called once. Like Node, it reports no error for a cancelled stream or a closed connection. */
  closed(error: Error | undefined): void;
}

type Piece =
  | { readonly kind: 'data'; readonly bytes: Uint8Array }
  | { readonly kind: 'headers' | 'end'; readonly headers: Http2Headers };

/** One stream of a session. */
export class Channel {
  readonly id: number;
  readonly #session: Session;
  #listener: ChannelListener | undefined;
  readonly #inbox: Piece[] = [];
  readonly #outbox: Piece[] = [];
  /** Below zero while the stream waits for a place among the open ones. */
  #window = -1;
  #paused = false;
  #drainOwed = false;
  #sending: 'open' | 'ending' | 'ended' = 'open';
  #endReceived = false;
  #over: { readonly error: Error | undefined } | undefined;

  constructor(session: Session, id: number) {
    this.#session = session;
    this.id = id;
  }

  get writable(): boolean {
    return this.#sending === 'open' && this.#over === undefined;
  }

  listen(listener: ChannelListener): void {
    this.#listener = listener;
    this.resume();
  }

  pause(): void {
    this.#paused = true;
  }

  resume(): void {
    this.#paused = false;
    soon(() => this.#deliver());
  }

  /** Returns false when the piece has to wait: `drain` follows. */
  send(piece: Piece): boolean {
    if (!this.writable) return false;
    if (piece.kind === 'end') this.#sending = 'ending';
    this.#outbox.push(piece);
    this.#flush();
    this.#drainOwed = this.#outbox.length > 0;
    return !this.#drainOwed;
  }

  reset(code: ResetCode): void {
    if (this.#over === undefined && this.#window >= 0) this.#session.send('reset', this.id, code);
    this.drop(undefined);
  }

  /** The stream may be sent from now on. */
  begin(): void {
    this.#window = 0;
    this.widen(WINDOW_BYTES);
  }

  widen(bytes: number): void {
    this.#window += bytes;
    this.#flush();
    if (!this.#drainOwed || this.#outbox.length > 0) return;
    this.#drainOwed = false;
    this.#listener?.drain?.();
  }

  receive(piece: Piece): void {
    this.#inbox.push(piece);
    if (piece.kind === 'end') this.#endReceived = true;
    this.#closeWhenDone();
    this.#deliver();
  }

  /** Ends the stream at once; what has not been read is lost. */
  drop(error: Error | undefined): void {
    this.#inbox.length = 0;
    this.#outbox.length = 0;
    this.#close(error);
  }

  #flush(): void {
    for (let piece = this.#outbox[0]; piece && this.#window >= 0; piece = this.#outbox[0]) {
      if (piece.kind !== 'data') {
        this.#outbox.shift();
        this.#session.send(piece.kind, this.id, piece.headers);
        if (piece.kind === 'end') this.#sending = 'ended';
        continue;
      }
      if (this.#window === 0) return;
      const length = Math.min(piece.bytes.length, this.#window, FRAME_BYTES_MAX);
      this.#window -= length;
      this.#session.send('data', this.id, piece.bytes.subarray(0, length));
      if (length === piece.bytes.length) this.#outbox.shift();
      else this.#outbox[0] = { kind: 'data', bytes: piece.bytes.subarray(length) };
    }
    this.#closeWhenDone();
  }

  /** A complete response ends the stream, even if the request has not ended (RFC 9113, 8.1). */
  #closeWhenDone(): void {
    const answered =
      this.#session.side === 'server' ? this.#sending === 'ended' : this.#endReceived;
    if (answered) this.#close(undefined);
  }

  #close(error: Error | undefined): void {
    if (this.#over === undefined) {
      this.#over = { error };
      this.#session.forget(this);
    }
    soon(() => this.#deliver());
  }

  #deliver(): void {
    while (this.#listener && !this.#paused) {
      const piece = this.#inbox.shift();
      if (piece === undefined) break;
      if (piece.kind === 'data') {
        if (this.#over === undefined) this.#session.send('window', this.id, piece.bytes.length);
        this.#listener.data(piece.bytes);
      } else if (piece.kind === 'end') this.#listener.end(piece.headers);
      else this.#listener.headers?.(piece.headers);
    }
    const listener = this.#listener;
    if (this.#over === undefined || this.#inbox.length > 0 || listener === undefined) return;
    this.#listener = undefined;
    listener.closed(this.#over.error);
  }
}

export interface Serving {
  readonly streamsMax: number;
  accepted(channel: Channel, headers: Http2Headers): void;
}

export class Session {
  readonly side: 'client' | 'server';
  /** Resolves when the connection has closed. */
  readonly closed: Promise<void>;
  readonly #stream: ByteStream;
  readonly #serving: Serving | undefined;
  readonly #channels = new Map<number, Channel>();
  /** Requests above the server's limit, which are sent when others end. */
  readonly #queued = new Set<Channel>();
  readonly #pings: ((error?: Error) => void)[] = [];
  #held: Uint8Array = new Uint8Array(0);
  #lastId = 0;
  #peerStreamsMax = ASSUMED_STREAMS_MAX;
  #state: 'open' | 'closing' | 'closed' = 'open';

  /** Without `serving` it is the client's side. */
  constructor(stream: ByteStream, serving?: Serving) {
    this.side = serving === undefined ? 'client' : 'server';
    this.#stream = stream;
    this.#serving = serving;
    this.closed = new Promise((resolve) => {
      stream.listen({
        data: (chunk) => this.#read(chunk),
        end: () => stream.destroy(),
        closed: (error) => {
          this.#lose(error);
          resolve();
        },
      });
    });
    this.send('settings', 0, serving?.streamsMax ?? 0);
  }

  get usable(): boolean {
    return this.#state === 'open';
  }

  request(headers: Http2Headers): Channel {
    if (!this.usable) throw new Error('The session has been destroyed');
    this.#lastId += 1;
    const channel = new Channel(this, this.#lastId);
    channel.send({ kind: 'headers', headers });
    this.#queued.add(channel);
    this.#beginQueued();
    return channel;
  }

  ping(answered: (error?: Error) => void): void {
    this.#pings.push(answered);
    if (this.#state === 'closed') this.#lose(undefined);
    else this.send('ping', 0, 0);
  }

  /** Accepts no more requests, and closes the connection when the open ones have ended. */
  close(): void {
    if (!this.usable) return;
    this.#state = 'closing';
    this.send('goaway', 0, 0);
    for (const channel of [...this.#queued]) channel.drop(resetError('REFUSED_STREAM'));
    this.#endWhenIdle();
  }

  destroy(error?: Error): void {
    this.#lose(error);
    this.#stream.destroy(error);
  }

  send(kind: Kind, id: number, content: Uint8Array | Http2Headers | string | number): void {
    if (this.#state === 'closed') return;
    const payload = content instanceof Uint8Array ? content : Buffer.from(JSON.stringify(content));
    const frame = new Uint8Array(HEAD_BYTES + payload.length);
    const head = new DataView(frame.buffer);
    frame.set([MARK, KINDS.indexOf(kind)]);
    head.setUint32(2, id);
    head.setUint32(6, payload.length);
    frame.set(payload, HEAD_BYTES);
    this.#stream.write(frame);
  }

  forget(channel: Channel): void {
    this.#channels.delete(channel.id);
    this.#queued.delete(channel);
    this.#beginQueued();
    this.#endWhenIdle();
  }

  #beginQueued(): void {
    for (const channel of this.#queued) {
      if (!this.usable || this.#channels.size >= this.#peerStreamsMax) return;
      this.#queued.delete(channel);
      this.#channels.set(channel.id, channel);
      channel.begin();
    }
  }

  #endWhenIdle(): void {
    if (this.#state !== 'closing' || this.#channels.size > 0) return;
    this.#state = 'closed';
    this.#stream.end();
  }

  #read(chunk: Uint8Array): void {
    this.#held = this.#held.length === 0 ? chunk : Buffer.concat([this.#held, chunk]);
    while (this.#state !== 'closed' && this.#held.length > 0) {
      const held = this.#held;
      if (held[0] !== MARK) {
        this.destroy(new Error('Protocol error'));
        return;
      }
      if (held.length < HEAD_BYTES) return;
      const head = new DataView(held.buffer, held.byteOffset);
      const end = HEAD_BYTES + head.getUint32(6);
      if (held.length < end) return;
      this.#held = held.subarray(end);
      const payload = Uint8Array.from(held.subarray(HEAD_BYTES, end));
      this.#received(KINDS[head.getUint8(1)], head.getUint32(2), payload);
    }
  }

  #received(kind: Kind | undefined, id: number, bytes: Uint8Array): void {
    const channel = this.#channels.get(id);
    if (kind === 'data') {
      channel?.receive({ kind, bytes });
      return;
    }
    const content: unknown = JSON.parse(Buffer.from(bytes).toString());
    const headers = content as Http2Headers;
    if (kind === 'headers' && id > this.#lastId) this.#accept(id, headers);
    else if (kind === 'headers' || kind === 'end') channel?.receive({ kind, headers });
    else if (kind === 'window') channel?.widen(content as number);
    else if (kind === 'reset') channel?.drop(resetError(content as ResetCode));
    else if (kind === 'ping') this.send('pong', 0, 0);
    else if (kind === 'pong') this.#pings.shift()?.();
    else if (kind === 'goaway') this.close();
    else {
      this.#peerStreamsMax = content as number;
      this.#beginQueued();
    }
  }

  #accept(id: number, headers: Http2Headers): void {
    this.#lastId = id;
    if (!this.usable || this.#channels.size >= (this.#serving?.streamsMax ?? 0)) {
      this.send('reset', id, 'REFUSED_STREAM');
      return;
    }
    const channel = new Channel(this, id);
    this.#channels.set(id, channel);
    channel.begin();
    this.#serving?.accepted(channel, headers);
  }

  #lose(error: Error | undefined): void {
    this.#state = 'closed';
    for (const channel of [...this.#channels.values(), ...this.#queued]) channel.drop(error);
    const lost = error ?? new Error('http2: client conn not usable');
    for (const answered of this.#pings.splice(0)) answered(lost);
  }
}

function resetError(code: ResetCode): Error | undefined {
  return code === 'CANCEL' ? undefined : new Error(`Stream closed with error code NGHTTP2_${code}`);
}
