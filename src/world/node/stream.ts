/** A TCP or TLS socket of Node as a `ByteStream`. */

import type { Socket } from 'node:net';
import { toError } from '../../base/errors/text.ts';
import { borrowCopy, giveBack } from '../../base/spare-buffers.ts';
import { unmapped } from '../addresses.ts';
import { endpointText, systemErrorFrom, truncationError } from '../errors.ts';
import type {
  ByteStream,
  Congestion,
  Endpoint,
  StreamListener,
  TlsClientOptions,
  TlsHandshake,
} from '../world.ts';
import { descriptorOf, descriptorWatch } from './descriptors.ts';
import { countWaiting } from './direct/buffers.ts';
import { GatheredReads } from './direct/gathered-reads.ts';
import { keepSocketAlive } from './direct/handles.ts';
import { DirectStream } from './direct/stream.ts';
import { cameAfterEnd, errorBehindEnd, refusesWrites, watchForTruncation } from './false-ends.ts';
import { SendQueue } from './send-queues.ts';
import { closeWith, readCongestion } from './system-calls.ts';

/** Converts the error of a socket into the error that the listener receives. */
export type ErrorReader = (error: Error) => Error;

/** Detaches and returns the socket of a stream, for TLS or HTTP/2. No received bytes are lost. */
export function takeSocket(stream: ByteStream): Socket {
  if (!(stream instanceof NodeStream || stream instanceof DirectStream)) {
    throw new TypeError('a TLS handshake of the node world needs a stream of it');
  }
  return stream.release();
}

interface NodeStreamOptions extends Pick<TlsClientOptions, 'halfClose' | 'closeNotify'> {
  readonly tls?: TlsHandshake;
  readonly readError?: ErrorReader;
  /** The TCP socket below a TLS socket. */
  readonly carrier?: Socket;
}

export class NodeStream implements ByteStream {
  readonly local: Endpoint;
  readonly remote: Endpoint;
  readonly tls?: TlsHandshake;
  readonly #socket: Socket;
  readonly #readError: ErrorReader;
  readonly #carrier: Socket | undefined;
  readonly #endsOnlyCarrier: boolean;
  #listener: StreamListener | undefined;
  /** Bytes that were put back, in order of delivery. They are delivered before any other data. */
  #returned: Uint8Array[] = [];
  #paused = false;
  #ended = false;
  #error: Error | undefined;
  /** A TLS socket closes only after its carrier has. */
  #isReset = false;
  #gone = false;
  #goneTold = false;
  #deliveryScheduled = false;
  #copiesWrites = false;
  #gathered: GatheredReads | undefined;
  /** The peer has half-closed, and the listener does not know it yet. */
  #endIsDue = false;
  #hasTakenEnd = false;
  /** Why that end is really a break. It is reported after the bytes that came before it. */
  #falseEnd: Error | undefined;
  /** Why a write has failed. The bytes that came before that are still being read. */
  #writeError: Error | undefined;
  #catchesWriteErrors = false;
  /** The bytes of the write that is under way, as far as they are counted for the process. */
  #countedBytes = 0;
  /** Its owner has destroyed or reset it, so nothing that is held delays `closed`. */
  #isDropped = false;
  /** Set by `resetAfterWrites`. It has the queue once the system has taken all bytes. */
  #lastWrites: { queue?: SendQueue } | undefined;

  constructor(socket: Socket, options: NodeStreamOptions = {}) {
    this.#socket = socket;
    this.#carrier = options.carrier;
    this.#endsOnlyCarrier = options.halfClose === 'tcp';
    this.local = { address: unmapped(socket.localAddress ?? ''), port: socket.localPort ?? 0 };
    this.remote = { address: unmapped(socket.remoteAddress ?? ''), port: socket.remotePort ?? 0 };
    if (options.tls) this.tls = options.tls;
    const attempt = `tcp ${endpointText(this.local)}->${endpointText(this.remote)}`;
    this.#readError = options.readError ?? ((error) => systemErrorFrom(error, attempt));
    socket.on('error', this.#onError);
    socket.on('close', this.#onClose);
    socket.on('end', this.#onEnd);
    if (options.closeNotify === undefined) return;
    watchForTruncation(socket, () => {
      this.#falseEnd = truncationError();
    });
  }

  get bufferedBytes(): number {
    return this.#socket.writableLength + (this.#lastWrites?.queue?.bytes ?? 0);
  }

  get #isWritable(): boolean {
    return !this.#ended && !this.#isReset && !this.#writeError && !this.#lastWrites;
  }

  /** Until its end is sent, the death of this process resets the connection. TLS shows that by itself. */
  resetIfKilled(): void {
    const fd = descriptorOf(this.#socket);
    if (this.tls !== undefined || fd < 0 || !this.#isWritable) return;
    if (!closeWith(fd, 'reset')) return;
    this.#socket.prependOnceListener(
      'finish',
      () => this.#socket.destroyed || closeWith(fd, 'end'),
    );
  }

  findReachedFileLimit(): number | undefined {
    return descriptorWatch.findReachedLimit(descriptorOf(this.#socket));
  }

  readCongestion(): Congestion | undefined {
    return readCongestion(descriptorOf(this.#carrier ?? this.#socket));
  }

  probeSooner(): void {
    keepSocketAlive(this.#socket);
  }

  isPeerGone(): boolean {
    return this.tls === undefined && this.#socket.writable && refusesWrites(this.#socket);
  }

  listen(listener: StreamListener): void {
    const first = this.#listener === undefined;
    this.#listener = listener;
    this.#paused = false;
    if (first) {
      this.#socket.on('drain', this.#onDrain);
      this.#socket.pause();
      this.#socket.on('data', this.#onData);
    }
    if (listener.broken) this.#catchWriteErrors();
    if (this.#error) this.#rescueUnread();
    this.#scheduleDelivery();
  }

  unshift(chunk: Uint8Array): void {
    if (chunk.length === 0) return;
    this.#returned.unshift(chunk);
    this.#socket.pause();
    this.#scheduleDelivery();
  }

  write(chunk: Uint8Array): boolean {
    if (!this.#isWritable || this.#socket.destroyed) return false;
    // With no write before it, Node encrypts a chunk, or copies it, before `write` returns.
    const isTakenAtOnce = this.tls !== undefined && this.#socket.writableLength === 0;
    if (!this.#copiesWrites || isTakenAtOnce) return this.#socket.write(chunk);
    const copy = borrowCopy(chunk);
    return this.#socket.write(copy, (error) => {
      if (!error) giveBack(copy);
    });
  }

  /** From now on, `write` keeps no reference to its chunk. */
  copyWrites(): void {
    this.#copiesWrites = true;
  }

  /** From now on, a chunk is valid only during the call of `data`. Only before the first `listen`. */
  lendChunks(): void {
    this.gatherReads('lent');
  }

  /** Reads without Node's own buffers. Only before the first `listen`. */
  gatherReads(chunks: 'lent' | 'copied'): void {
    const socket = this.#socket;
    if (this.#listener || socket.destroyed || socket.readableEnded) return;
    // On Node 26, each call returns only one of the chunks that the socket holds.
    while (socket.readableLength > 0) this.#returned.push(plainBytes(socket.read()));
    this.#gathered = new GatheredReads(socket, (lent) => {
      if (this.#paused || this.#returned.length > 0) this.#returned.push(lent.slice());
      else this.#listener?.data(chunks === 'lent' ? lent : lent.slice());
      if (this.#paused) this.#gathered?.setReading(false);
    });
  }

  end(): void {
    if (!this.#isWritable) return;
    this.#ended = true;
    const carrier = this.#carrier;
    if (carrier === undefined || !this.#endsOnlyCarrier) {
      this.#socket.end();
      return;
    }
    // The callback runs when everything before the empty chunk has been passed to the system.
    this.#socket.write('', () => {
      carrier.end();
      this.#closeIfOver();
    });
  }

  destroy(error?: Error): void {
    this.#error ??= error;
    this.#socket.destroy();
    this.#dropHeld();
  }

  reset(error?: Error): void {
    const socket = this.#socket;
    const tcp = this.#carrier ?? socket;
    // Node never closes a socket that is reset while its half-close is pending.
    const isHalfClosing = this.#ended && socket.writableLength === 0 && !socket.writableFinished;
    const isTcp =
      this.remote.port !== 0 &&
      (this.tls === undefined || (tcp !== socket && !('encrypted' in tcp)));
    if (!isTcp || tcp.destroyed || (this.tls !== undefined && isHalfClosing)) {
      this.destroy(error);
      return;
    }
    this.#error ??= error;
    this.#isReset = true;
    if (isHalfClosing) socket.once('finish', () => tcp.resetAndDestroy());
    else tcp.resetAndDestroy();
    this.#dropHeld();
  }

  resetAfterWrites(error?: Error): void {
    const socket = this.#socket;
    if (this.#lastWrites) return;
    if (socket.destroyed || this.#isReset || this.#writeError) {
      this.reset(error);
      return;
    }
    const last: { queue?: SendQueue } = {};
    this.#lastWrites = last;
    const awaitDelivery = (): void => {
      const fd = descriptorOf(this.#carrier ?? socket);
      if (socket.destroyed || this.#isReset) return;
      // A unix socket has no queue at its sender.
      if (fd < 0 || this.remote.port === 0) this.reset(error);
      else last.queue = new SendQueue(fd, () => this.reset(error));
    };
    if (!socket.writableEnded) socket.write('', awaitDelivery);
    else if (socket.writableFinished) awaitDelivery();
    else socket.once('finish', awaitDelivery);
  }

  /** Node would close the socket after a failed write, with the bytes that it has not read yet. */
  #catchWriteErrors(): void {
    if (this.#catchesWriteErrors) return;
    this.#catchesWriteErrors = true;
    const socket = this.#socket;
    const { _write: write, _writev: writeAll } = socket;
    const caught = (done: (error?: Error | null) => void) => {
      this.#countWrite(socket.writableLength);
      return (error?: Error | null) => {
        this.#countWrite(0);
        done(error && this.#readsOnAfter(error) ? null : error);
      };
    };
    socket._write = (chunk, encoding, done) => write.call(socket, chunk, encoding, caught(done));
    if (writeAll) socket._writev = (chunks, done) => writeAll.call(socket, chunks, caught(done));
  }

  #countWrite(bytes: number): void {
    countWaiting(bytes - this.#countedBytes);
    this.#countedBytes = bytes;
  }

  #readsOnAfter(writeError: Error): boolean {
    const isReadToEnd = this.#hasTakenEnd && !this.#endIsDue;
    if (!this.#listener?.broken || isReadToEnd || this.#lastWrites || this.#isDropped) return false;
    if (this.#writeError) return true;
    this.#writeError = this.#readError(writeError);
    if (!cameAfterEnd(writeError)) this.#falseEnd ??= this.#writeError;
    this.#listener.broken();
    return true;
  }

  /** A socket that has failed no longer delivers the bytes that it has read. */
  #rescueUnread(): void {
    const socket = this.#socket;
    if (!this.#listener?.broken || this.#isDropped) return;
    socket.off('data', this.#onData);
    for (let held = socket.read(); held !== null; held = socket.read()) {
      this.#returned.push(plainBytes(held));
    }
    if (this.#returned.length > 0) queueMicrotask(() => this.#listener?.broken?.());
  }

  #dropHeld(): void {
    this.#isDropped = true;
    this.#lastWrites?.queue?.stop();
    this.#gathered = undefined;
    if (this.#gone) queueMicrotask(() => this.#tellGone());
  }

  pause(): void {
    this.#paused = true;
    this.#socket.pause();
  }

  resume(): void {
    if (!this.#paused) return;
    this.#paused = false;
    this.#scheduleDelivery();
  }

  /** Detaches the socket and returns it. The listener is not called again. */
  release(): Socket {
    const socket = this.#socket;
    socket.off('data', this.#onData);
    socket.off('end', this.#onEnd);
    socket.off('drain', this.#onDrain);
    socket.off('close', this.#onClose);
    socket.pause();
    for (const chunk of this.#returned.reverse()) socket.unshift(chunk);
    this.#returned = [];
    this.#listener = undefined;
    this.#goneTold = true;
    return socket;
  }

  readonly #onData = (buffer: Buffer): void => {
    // On Node 26, a few bytes from TLS can be part of a large block, which a reader would keep alive.
    const isSmallPart = buffer.buffer.byteLength > 4 * buffer.length;
    const chunk = isSmallPart ? new Uint8Array(buffer) : plainBytes(buffer);
    if (this.#paused || this.#returned.length > 0) this.#returned.push(chunk);
    else this.#listener?.data(chunk);
  };

  readonly #onEnd = (): void => {
    const isWriting = this.#catchesWriteErrors && this.#socket.writableLength > 0;
    // A write may have got the reset, and reports that within this pass of the event loop.
    if (isWriting && this.isPeerGone()) setImmediate(() => this.#takeEnd());
    else this.#takeEnd();
  };

  #takeEnd(): void {
    this.#hasTakenEnd = true;
    // Node reports the end also in a pause, and knows nothing of the bytes that are held here.
    this.#endIsDue = true;
    const error = this.tls === undefined ? errorBehindEnd(this.#socket) : undefined;
    if (error !== undefined) this.#falseEnd = this.#readError(toError(error));
    if (!this.#paused && this.#returned.length === 0) this.#tellEnd();
    this.#closeIfOver();
  }

  #tellEnd(): void {
    if (!this.#endIsDue || !this.#listener || this.#goneTold) return;
    this.#endIsDue = false;
    if (this.#falseEnd === undefined) this.#listener.end?.();
    const error = this.#falseEnd ?? this.#writeError;
    if (error !== undefined) this.destroy(error);
  }

  /** Node does not close a TLS socket by itself if only its carrier was ended. */
  #closeIfOver(): void {
    const isOver = this.#carrier?.writableEnded && this.#socket.readableEnded;
    if (this.#endsOnlyCarrier && isOver) this.#socket.destroy();
  }

  readonly #onDrain = (): void => this.#listener?.drain?.();

  readonly #onError = (error: Error): void => {
    this.#error ??= this.#readError(error);
    // Node reports a TLS alert without closing the socket.
    this.#socket.destroy();
    this.#lastWrites?.queue?.stop();
    this.#rescueUnread();
    if (this.#returned.length > 0 && this.#listener?.broken) this.#scheduleDelivery();
  };

  readonly #onClose = (): void => {
    this.#gone = true;
    this.#countWrite(0);
    this.#lastWrites?.queue?.stop();
    // Bytes that were read in a pause are still delivered: after a break, only if the listener wants them.
    const deliversRest = this.#listener?.broken ? !this.#isDropped : this.#gathered && !this.#error;
    if (deliversRest && this.#returned.length > 0) return;
    if (this.#returned.length === 0) this.#tellEnd();
    this.#tellGone();
  };

  #tellGone(): void {
    if (!this.#gone || this.#goneTold || !this.#listener) return;
    this.#goneTold = true;
    this.#listener.closed?.(this.#error);
  }

  /** Delivers later, in a microtask: a caller of `listen` may not be ready for data yet. */
  #scheduleDelivery(): void {
    if (this.#deliveryScheduled) return;
    this.#deliveryScheduled = true;
    queueMicrotask(() => {
      this.#deliveryScheduled = false;
      this.#deliver();
    });
  }

  #deliver(): void {
    while (this.#listener && !this.#paused) {
      const chunk = this.#returned.shift();
      if (!chunk) break;
      this.#listener.data(chunk);
    }
    if (!this.#listener || this.#paused) return;
    this.#tellEnd();
    if (this.#gone) this.#tellGone();
    else this.#socket.resume();
    this.#gathered?.setReading(true);
  }
}

/**
 * Converts a `Buffer` to a plain `Uint8Array`, because its `slice` behaves differently. Code
 * outside this folder never receives a `Buffer`.
 */
export function plainBytes(buffer: Buffer): Uint8Array {
  return new Uint8Array(buffer.buffer, buffer.byteOffset, buffer.length);
}
