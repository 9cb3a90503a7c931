/** Sends the responses of one RPC conversation, at the pace of its peer. */

import { textOf, toError } from '../../base/errors/text.ts';
import type { Codec } from '../../wire/msgpack/codec.ts';
import { encode } from '../../wire/msgpack/schema.ts';
import { EMPTY_BODY, encodeResponse, type RequestHeader } from '../../wire/rpc/headers.ts';
import type { MeteredCall } from '../../world/load/meter.ts';
import { after, caught } from '../../world/maybe-promise.ts';
import { findFairQueue } from '../../world/queue/fair-queue.ts';
import { OWN_JOB } from '../../world/queue/job.ts';
import type { ByteStream, Clock } from '../../world/world.ts';
import { WritePace } from '../../world/write-pace.ts';
import { withKeptEncodings } from '../kept-encoding.ts';
import { encodedSlices } from '../long-values.ts';
import { EncodedReply } from '../passed-on.ts';
import { encodeInForm, type FormMaker } from '../reply-forms.ts';
import type { LongResponses } from './long-responses.ts';

type Slices = Iterable<Uint8Array> | AsyncIterable<Uint8Array>;
/** Gives a short body whole, and a long one in slices. */
type EncodeBody = () => Uint8Array | Slices;

export interface SenderOptions {
  readonly clock: Clock;
  /** Shared by the conversations of one connection; absent: it has only this one. */
  readonly longResponses?: LongResponses;
  /** Called with each response: the method's name and the error text, '' for success. */
  readonly answered?: (method: string, error: string) => void;
}

export class ResponseSender {
  /** The request in progress, until its response begins. */
  metered: MeteredCall | undefined;
  /** Whose work the request in progress is. */
  job = OWN_JOB;
  readonly pace = new WritePace();
  readonly #stream: ByteStream;
  readonly #options: SenderOptions;
  readonly #conversation: { readNext(): void };
  #peer: 'open' | 'ended' | 'gone' = 'open';
  /** Set while a long response has a place among those of its connection, or waits for one. */
  #startLong: (() => void) | undefined;

  /** `readNext` is called after each response, when the peer has room for more data. */
  constructor(stream: ByteStream, options: SenderOptions, conversation: { readNext(): void }) {
    this.#stream = stream;
    this.#options = options;
    this.#conversation = conversation;
  }

  /** A peer that has ended its side may never read on, so it keeps no place from others. */
  notePeer(state: 'ended' | 'gone'): void {
    if (this.#peer !== 'gone') this.#peer = state;
    this.#leavePlace();
  }

  reply(header: RequestHeader, codec: Codec<unknown>, reply: unknown, form?: FormMaker): void {
    this.metered?.resume();
    if (reply instanceof EncodedReply) {
      const { pieces } = reply;
      this.#sendOrWait(header, () => (pieces.length === 1 ? (pieces[0] as Uint8Array) : pieces));
      return;
    }
    if (form !== undefined && this.#sendInForm(header, reply, form)) return;
    const { steps } = codec;
    if (steps === undefined) {
      this.#sendOrWait(header, () => encode(codec, reply));
      return;
    }
    // A response that may be very long is encoded while it is sent.
    const { clock } = this.#options;
    const send = (value: unknown): void =>
      this.#sendOrWait(header, () => encodedSlices(steps, value, clock));
    void caught(
      () => after(withKeptEncodings(codec, reply, clock), send),
      (error) => this.fail(header, error),
    );
    this.metered?.pause();
  }

  fail(header: RequestHeader, error: unknown): void {
    // An empty text would read as success.
    this.#sendWhole(header, textOf(error) || 'unknown error', EMPTY_BODY);
  }

  /** Sends an error after which no further request is read. */
  refuse(header: RequestHeader, text: string): void {
    this.#write(header, text, EMPTY_BODY);
  }

  /** Returns false if this reply has no such form. */
  #sendInForm(header: RequestHeader, reply: unknown, form: FormMaker): boolean {
    let body: Uint8Array | undefined;
    try {
      body = encodeInForm(reply, form);
    } catch {
      // The caller gets the reply, meets the same error, and answers its client with it.
      return false;
    }
    if (body !== undefined) this.#sendWhole(header, '', body);
    return body !== undefined;
  }

  /** A long response that has to wait drops its first slice, and is encoded again when it has its place. */
  #sendOrWait(header: RequestHeader, encodeBody: EncodeBody): void {
    let body: Uint8Array | Slices;
    try {
      body = encodeBody();
    } catch (error) {
      this.fail(header, error);
      return;
    }
    if (body instanceof Uint8Array) this.#sendWhole(header, '', body);
    else if (this.#takePlace(header, encodeBody)) void this.#sendSlices(header, body);
  }

  /** Returns whether the response may be sent now. Otherwise it begins anew when it has got its place. */
  #takePlace(header: RequestHeader, encodeBody: EncodeBody): boolean {
    const { longResponses, clock } = this.#options;
    if (longResponses === undefined || this.#startLong !== undefined) return true;
    if (this.#peer !== 'open') return true;
    this.#startLong = async () => {
      await findFairQueue(clock).awaitTurn(this.job);
      if (this.#peer === 'open') this.#sendOrWait(header, encodeBody);
      else this.fail(header, 'the caller has closed its stream while the response waited');
    };
    return longResponses.enter(this.job.caller, this.#startLong);
  }

  #leavePlace(): void {
    const start = this.#startLong;
    this.#startLong = undefined;
    if (start !== undefined) this.#options.longResponses?.leave(this.job.caller, start);
  }

  async #sendSlices(header: RequestHeader, slices: Slices): Promise<void> {
    const { metered } = this;
    this.metered = undefined;
    metered?.end(0);
    let hasBegun = false;
    try {
      for await (const slice of metered?.sending(slices, 'list') ?? slices) {
        const takesMore = hasBegun ? this.#stream.write(slice) : this.#write(header, '', slice);
        hasBegun = true;
        if (!takesMore) await this.pace.room();
        if (this.#peer === 'gone') return;
      }
    } catch (error) {
      // A response that was sent in part cannot be replaced by an error.
      if (hasBegun) this.#stream.destroy(toError(error));
      else this.fail(header, error);
      return;
    }
    this.#finish();
  }

  #sendWhole(header: RequestHeader, error: string, body: Uint8Array): void {
    this.metered?.end(body.length);
    this.metered = undefined;
    if (this.#write(header, error, body)) this.#finish();
    else void this.pace.room().then(() => this.#finish());
  }

  #finish(): void {
    this.#leavePlace();
    this.#conversation.readNext();
  }

  /** Sends a response or its first part. Returns whether the peer is ready for more. */
  #write({ ServiceMethod, Seq }: RequestHeader, error: string, body: Uint8Array): boolean {
    this.#options.answered?.(ServiceMethod, error);
    if (this.#peer === 'gone') return false;
    return this.#stream.write(encodeResponse({ ServiceMethod, Seq, Error: error }, body));
  }
}
