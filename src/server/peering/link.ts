/**
 * The open gRPC stream to a cluster peer. `PeerLink` hides whether this side has dialed or accepted
 * it, so that the session on top is the same for both.
 */

import { toError } from '../../base/errors/text.ts';
import { MessageReader } from '../../wire/grpc/frames.ts';
import type { GrpcStream } from '../../wire/grpc/server.ts';
import { GrpcError } from '../../wire/grpc/status.ts';
import { failureOf } from '../../wire/grpc/unary.ts';
import { endpointText } from '../../world/errors.ts';
import type { Clock, Http2Client, Http2Headers } from '../../world/world.ts';
import { Inflow } from './inflow.ts';
import { LIMITS } from './limits.ts';

/** How long a closed stream stays open, so that the peer can read the last messages. */
const LINGER_MS = 2_000;
/**
 * The most bytes that are buffered for a peer that does not read. Beyond that, the stream is ended.
 */
const UNREAD_BYTES_MAX = 2 * LIMITS.messageBytes;
/**
 * The most messages that are held until there is a listener. Before it is asked for anything, a
 * peer sends only four subscriptions.
 */
const EARLY_MESSAGES_MAX = 256;

export interface LinkListener {
  message(bytes: Uint8Array): void;
  /** Bytes have arrived, perhaps only a part of a message. */
  heard(): void;
  drained(): void;
  /** Called once, unless this side has closed the link. */
  ended(error: Error): void;
}

interface Carrier {
  /** Whether it notices a lost peer by itself, as the link of a site does. */
  readonly isWatched?: true;
  /** When it has last heard the peer, also outside this stream, by the monotonic clock. */
  readHeardAtMs?(): number;
  write(frame: Uint8Array): boolean;
  /** Ends the stream in good order, after all that was written. */
  finish(): void;
  abort(error: GrpcError): void;
}

export class PeerLink {
  /** The address of the peer. */
  readonly address: string;
  readonly #carrier: Carrier;
  #listener: LinkListener | undefined;
  #early: Uint8Array[] = [];
  #earlyBytes = 0;
  #endedBy: Error | undefined;
  #isClosed = false;
  /** The bytes written since the send buffer became full; 0 while it is not full. */
  #unreadBytes = 0;

  constructor(address: string, carrier: Carrier) {
    this.address = address;
    this.#carrier = carrier;
  }

  get isWatched(): boolean {
    return this.#carrier.isWatched === true;
  }

  get heardAtMs(): number | undefined {
    return this.#carrier.readHeardAtMs?.();
  }

  get isWritable(): boolean {
    return this.#unreadBytes === 0 && !this.#isClosed;
  }

  /** Sets the listener, which first gets the messages that have arrived until now. */
  listen(listener: LinkListener): void {
    this.#listener = listener;
    const [early, endedBy] = [this.#early, this.#endedBy];
    this.#early = [];
    for (const bytes of early) if (this.#listener === listener) listener.message(bytes);
    if (endedBy !== undefined) this.#listener?.ended(endedBy);
  }

  send(frame: Uint8Array): void {
    if (this.#isClosed) return;
    if (!this.#carrier.write(frame)) this.#unreadBytes += frame.length + BYTES_EACH;
    if (this.#unreadBytes > UNREAD_BYTES_MAX) this.fail(exhausted('the peer does not read'));
  }

  /** Ends the stream without an error, after what was sent. */
  close(): void {
    this.#listener = undefined;
    if (!this.#isClosed) this.#carrier.finish();
    this.#isClosed = true;
  }

  /** Ends the stream at once. The listener is not called. */
  destroy(error = new GrpcError('Unavailable', 'the stream was given up')): void {
    this.#listener = undefined;
    this.fail(error);
  }

  /** Ends the stream at once, and tells the listener. */
  fail(error: GrpcError): void {
    if (this.#isClosed) return;
    this.ended(error);
    this.#carrier.abort(error);
  }

  // The methods below are called by the connection that carries the stream.

  received(bytes: Uint8Array): void {
    if (this.#isClosed) return;
    if (this.#listener !== undefined) {
      this.#listener.message(bytes);
      return;
    }
    this.#early.push(bytes);
    this.#earlyBytes += bytes.length + BYTES_EACH;
    if (this.#earlyBytes > UNREAD_BYTES_MAX || this.#early.length > EARLY_MESSAGES_MAX)
      this.fail(exhausted('too much came before the answer'));
  }

  heard(): void {
    this.#listener?.heard();
  }

  drained(): void {
    this.#unreadBytes = 0;
    this.#listener?.drained();
  }

  ended(error: Error): void {
    if (this.#isClosed) return;
    this.#isClosed = true;
    this.#endedBy = error;
    this.#listener?.ended(error);
  }
}

/** The memory that the objects of a message take, besides its bytes. */
const BYTES_EACH = 256;

export function exhausted(why: string): GrpcError {
  return new GrpcError('ResourceExhausted', why);
}

const CLOSED = 'the peer has closed it';

export function acceptedLink(call: GrpcStream, clock: Clock): PeerLink {
  const link = new PeerLink(endpointText(call.remote), {
    write: (frame) => call.send(frame),
    // The status is delayed, because a dialing Consul may miss the last message if the status
    // follows at once.
    finish: () => void clock.setTimeout(() => call.end('OK'), LINGER_MS),
    abort: ({ code, message }) => call.end(code, message),
  });
  const inflow = new Inflow(clock, {
    pause: () => call.pause(),
    resume: () => call.resume(),
    deliver: (bytes) => link.received(bytes),
  });
  call.received = (bytes) => inflow.take(bytes);
  call.heard = () => link.heard();
  call.drained = () => link.drained();
  call.requestsEnded = () => call.end('OK');
  call.signal.addEventListener('abort', () =>
    inflow.finish(() => link.ended(new GrpcError('Unavailable', CLOSED))),
  );
  return link;
}

export interface DialedLink {
  readonly link: PeerLink;
  /** Resolves with the first message of the peer, which shows that it has accepted the stream. */
  readonly accepted: Promise<void>;
}

/** Opens the stream on a dialed connection. The connection is closed when the link ends. */
export function dialedLink(
  client: Http2Client,
  headers: Http2Headers,
  address: string,
  clock: Clock,
): DialedLink {
  const reader = new MessageReader(LIMITS.messageBytes);
  let head: Http2Headers = {};
  let settle = { resolve: (): void => {}, reject: (_: Error): void => {} };
  const accepted = new Promise<void>((resolve, reject) => {
    settle = { resolve, reject };
  });
  const inflow: Inflow = new Inflow(clock, {
    pause: () => call.pause(),
    resume: () => call.resume(),
    deliver: (bytes) => link.received(bytes),
  });
  const call = client.open(headers, 'streamed', {
    headers: (received) => {
      head = received;
    },
    data: (chunk) => {
      let messages: readonly Uint8Array[] = [];
      try {
        messages = reader.feed(chunk);
      } catch (error) {
        settle.reject(toError(error));
        link.fail(exhausted(toError(error).message));
      }
      link.heard();
      for (const bytes of messages) inflow.take(bytes);
      if (messages.length > 0) settle.resolve();
    },
    drain: () => link.drained(),
    ended: (trailers, cause) => {
      const error =
        failureOf({ ...head, ...trailers }, cause) ?? new GrpcError('Unavailable', CLOSED);
      settle.reject(error);
      inflow.finish(() => link.ended(error));
      client.close();
    },
  });
  const link: PeerLink = new PeerLink(address, {
    write: (frame) => call.write(frame),
    finish: () => {
      call.end();
      clock.setTimeout(() => client.close(), LINGER_MS);
    },
    abort: () => client.close(),
  });
  return { link, accepted };
}
