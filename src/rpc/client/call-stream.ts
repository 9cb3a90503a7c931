/** The calling side of one msgpack-RPC conversation: one call at a time. */

import type { Codec } from '../../wire/msgpack/codec.ts';
import { decodeKeeping, tryDecode } from '../../wire/msgpack/schema.ts';
import { ResponseHeader } from '../../wire/rpc/headers.ts';
import { ValueSplitter } from '../../wire/rpc/values.ts';
import type { ByteStream, Clock } from '../../world/world.ts';
import { STREAM_EOF } from '../errors.ts';
import { decodedInTurns } from '../long-values.ts';
import { EncodedReply, UNDECODED } from '../passed-on.ts';
import { ANSWER_BYTES_MAX, type AnswerRoom } from './answer-room.ts';

/** A response: the error text, '' for success, and the undecoded body, in pieces if it is long. */
export interface RpcAnswer {
  readonly error: string;
  readonly body: Buffer | readonly Buffer[];
}

/** A shorter body takes hardly longer to decode than to queue. */
const COSTLY_BODY_BYTES = 4 * 1024;

/** Whether decoding this response should wait for a turn of its caller. */
export function isCostlyToDecode<Reply>(codec: Codec<Reply>, { body }: RpcAnswer): boolean {
  return codec !== UNDECODED && (!Buffer.isBuffer(body) || body.length >= COSTLY_BODY_BYTES);
}

/** Decodes the body. Throws or rejects with the codec's error if it is malformed. */
export function decodedAnswer<Reply>(
  codec: Codec<Reply>,
  { body }: RpcAnswer,
  clock: Clock,
): Reply | Promise<Reply> {
  if (codec === UNDECODED) return new EncodedReply(Buffer.isBuffer(body) ? [body] : body) as Reply;
  return Buffer.isBuffer(body) ? decodeKeeping(codec, body) : decodedInTurns(codec, body, clock);
}

interface Pending {
  readonly resolve: (answer: RpcAnswer) => void;
  readonly reject: (error: Error) => void;
}

export class CallStream {
  readonly #stream: ByteStream;
  readonly #splitter: ValueSplitter;
  readonly #room: AnswerRoom | undefined;
  readonly #holder = { end: () => this.#fail(new Error(this.#room?.describeTooMany())) };
  #heldBytes = 0;
  #pending: Pending | undefined;
  #header: ResponseHeader | undefined;
  #failure: Error | undefined;

  /** `limit` is the size of the largest answer, or the memory that several streams share. */
  constructor(stream: ByteStream, limit: number | AnswerRoom = ANSWER_BYTES_MAX) {
    const room = typeof limit === 'number' ? undefined : limit;
    this.#room = room;
    this.#stream = stream;
    this.#splitter = new ValueSplitter(
      {
        value: (bytes) => this.#value(bytes),
        longValue: (pieces) => this.#value(pieces),
        failed: (reason) => {
          const text = reason === 'too large' ? room?.describeTooLarge() : undefined;
          this.#fail(new Error(text ?? `answer is ${reason}`));
        },
      },
      typeof limit === 'number' ? limit : limit.answerBytesMax,
    );
    stream.listen({
      data: (chunk) => {
        this.#splitter.feed(chunk);
        if (this.#failure === undefined) this.#hold(this.#splitter.heldBytes);
      },
      end: () => this.#fail(new Error(STREAM_EOF)),
      closed: (error) => this.#fail(new Error(STREAM_EOF, error && { cause: error })),
    });
  }

  /** Whether the stream can take another call. */
  get usable(): boolean {
    return this.#failure === undefined && this.#pending === undefined;
  }

  /** Sends an encoded request and waits for its answer. Rejects with `EOF` when the stream ends. */
  exchange(request: Uint8Array): Promise<RpcAnswer> {
    if (this.#failure !== undefined) return Promise.reject(this.#failure);
    return new Promise((resolve, reject) => {
      this.#pending = { resolve, reject };
      this.#stream.write(request);
    });
  }

  /** Ends the stream normally. No more calls can be made. */
  end(): void {
    this.#failure ??= new Error(STREAM_EOF);
    this.#stream.end();
  }

  /** Fails the call in progress with this error and destroys the stream. */
  abandon(error: Error): void {
    this.#fail(error);
  }

  #value(bytes: RpcAnswer['body']): boolean {
    if (this.#pending === undefined) {
      this.#fail(new Error('answer without a request'));
      return false;
    }
    if (this.#header === undefined) return this.#readHeader(bytes);
    const { resolve } = this.#pending;
    const error = this.#header.Error;
    this.#pending = undefined;
    this.#header = undefined;
    resolve({ error, body: bytes });
    return true;
  }

  #readHeader(bytes: RpcAnswer['body']): boolean {
    const whole = Buffer.isBuffer(bytes) ? bytes : Buffer.concat(bytes);
    const header = tryDecode(ResponseHeader, whole);
    if (!header.ok) {
      this.#fail(new Error(`answer is malformed: ${header.text}`));
      return false;
    }
    this.#header = header.value;
    return true;
  }

  #hold(bytes: number): void {
    if (bytes === this.#heldBytes) return;
    this.#heldBytes = bytes;
    this.#room?.arriving.hold(this.#holder, bytes);
  }

  #fail(error: Error): void {
    this.#hold(0);
    if (this.#failure !== undefined) return;
    this.#failure = error;
    this.#pending?.reject(error);
    this.#pending = undefined;
    this.#stream.destroy();
  }
}
