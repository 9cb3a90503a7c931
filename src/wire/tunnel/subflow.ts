/**
 * One subflow: a further TLS connection beside a tunnel, which carries only the frames of `pieces.ts`.
 * Nothing is lost with it, since their sender keeps all pieces until they are acknowledged. So either
 * end closes it without a word when it is unused, or when anything is wrong with it.
 *
 *     dialer                  acceptor
 *     ticket           -->                      the secret that the acceptor has sent in the tunnel
 *                      <--    ack               the subflow belongs to that tunnel
 *     piece, ack       <->    piece, ack
 */

import type { ByteStream, Clock } from '../../world/world.ts';
import { encodeHeader, FRAME, FrameParser, type YamuxHeader } from '../yamux/frames.ts';
import { ArrivingPiece, framePiece, PIECE_FLAG } from './pieces.ts';

export const TICKET_BYTES = 16;
const NO_PIECE = 0xffff_ffff;
const TICKET_MS = 10_000;
/** Pieces wait for room, so only a peer that does not read its acknowledgements gets there. */
const UNSENT_BYTES_MAX = 256 * 1024;

/** Resolves with the ticket in hexadecimal; `undefined` if none comes in time. */
export function readTicket(clock: Clock, connection: ByteStream): Promise<string | undefined> {
  return new Promise((resolve) => {
    const finish = (ticket?: string): void => {
      clock.clearTimeout(timer);
      resolve(ticket);
    };
    const fail = (): void => finish();
    const timer = clock.setTimeout(fail, TICKET_MS);
    let bytes = Buffer.alloc(0);
    const data = (chunk: Uint8Array): void => {
      bytes = Buffer.concat([bytes, chunk.subarray(0, TICKET_BYTES + 1)]);
      if (bytes.length >= TICKET_BYTES) finish(bytes.toString('hex'));
    };
    connection.listen({ data, end: fail, closed: fail });
  });
}

export interface SubflowListener {
  piece(piece: ArrivingPiece): void;
  acknowledged(next: number, latest: number): void;
  /** Called after each chunk that has arrived. Returns the first number that this end is missing. */
  heard(): number;
  counted(bytes: number): void;
  closed(): void;
}

export class Subflow {
  readonly connection: ByteStream;
  /** Whether the other end has taken it for a part of the tunnel. */
  isProven: boolean;
  /** The ticks of its owner since bytes last arrived. */
  quietTicks = 0;
  readonly #listener: SubflowListener;
  readonly #parser: FrameParser;
  #arriving: ArrivingPiece | undefined;
  #owesAck = false;
  #latest = NO_PIECE;
  #isClosed = false;

  constructor(connection: ByteStream, side: 'dialer' | 'acceptor', listener: SubflowListener) {
    this.connection = connection;
    this.isProven = side === 'acceptor';
    this.#listener = listener;
    this.#parser = new FrameParser({
      frame: (header) => this.#frame(header),
      payload: (part, last) => {
        this.#arriving?.add(part);
        if (!last || this.#arriving === undefined) return;
        this.#owesAck = true;
        this.#latest = this.#arriving.number;
        listener.piece(this.#arriving);
      },
    });
    const close = (): void => this.close();
    connection.listen({ data: (chunk) => this.#read(chunk), end: close, closed: close });
  }

  send(number: number, payload: Uint8Array): void {
    this.#write(framePiece(number, payload));
  }

  acknowledge(next: number): void {
    this.#owesAck = false;
    this.#write(encodeHeader(FRAME.windowUpdate, PIECE_FLAG, next, this.#latest));
    if (this.connection.bufferedBytes > UNSENT_BYTES_MAX) this.close();
  }

  close(): void {
    if (this.#isClosed) return;
    this.#isClosed = true;
    this.#parser.stop();
    this.connection.destroy();
    this.#listener.closed();
  }

  #write(frame: Uint8Array): void {
    if (this.#isClosed) return;
    this.connection.write(frame);
    this.#listener.counted(frame.length);
  }

  #read(chunk: Uint8Array): void {
    this.quietTicks = 0;
    this.#listener.counted(chunk.length);
    this.#parser.feed(chunk);
    if (this.#isClosed) return;
    const next = this.#listener.heard();
    // An early piece is answered too: that tells its sender that TCP has room again.
    if (this.#owesAck) this.acknowledge(next);
  }

  #frame(header: YamuxHeader): boolean {
    const { version, type, flags, streamId, length } = header;
    const isOurs = version === 0 && flags === PIECE_FLAG;
    this.#arriving = isOurs && type === FRAME.data ? ArrivingPiece.begin(header) : undefined;
    this.isProven = true;
    if (isOurs && type === FRAME.windowUpdate) this.#listener.acknowledged(streamId, length);
    else if (this.#arriving === undefined) this.close();
    return !this.#isClosed;
  }
}
