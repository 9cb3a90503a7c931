/** A client connection over TCP: questions are answered one at a time, in their order. */

import type { ByteStream, Clock, TimerId } from '../../world/world.ts';
import { FrameReader, framed } from './frames.ts';
import type { Respond } from './responder.ts';

/** Timeouts for the first question and between questions (those of Consul's DNS library). */
export const FIRST_QUESTION_MS = 2_000;
export const IDLE_MS = 8_000;
/** A client that leaves its answers unread for this long is disconnected: places are limited. */
export const UNREAD_MS = 8_000;

interface ConnectionDeps {
  readonly clock: Clock;
  readonly respond: Respond;
  readonly refused?: (address: string, why: string) => void;
}

export class TcpConnection {
  readonly #deps: ConnectionDeps;
  readonly #stream: ByteStream;
  readonly #gone: () => void;
  readonly #frames = new FrameReader();
  #timer: TimerId | null = null;
  #answering: Promise<void> | null = null;
  #writable: () => void = () => {};
  #open = true;

  /** `gone` is called once, when the connection is closed. */
  constructor(deps: ConnectionDeps, stream: ByteStream, gone: () => void) {
    this.#deps = deps;
    this.#stream = stream;
    this.#gone = gone;
    this.#limit(FIRST_QUESTION_MS);
    stream.listen({
      data: (chunk) => this.#receive(chunk),
      end: () => this.#finish(),
      drain: () => this.#writable(),
      closed: () => this.#ended(),
    });
  }

  /** Closes the connection as soon as all received questions are answered. */
  async drain(): Promise<void> {
    await this.#answering;
    this.close();
  }

  close(): void {
    this.#stream.destroy();
  }

  #receive(chunk: Uint8Array): void {
    this.#frames.push(chunk);
    if (this.#answering !== null) return;
    const [question] = this.#frames.take(1);
    if (question !== undefined) this.#answering = this.#answerAll(question);
  }

  /** The stream is paused meanwhile: further questions wait in the system's buffers. */
  async #answerAll(first: Uint8Array): Promise<void> {
    let question: Uint8Array | undefined = first;
    this.#stream.pause();
    this.#stopTimer();
    while (question !== undefined && this.#open) {
      const client = { address: this.#stream.remote.address, transport: 'tcp' } as const;
      const answer = await this.#deps.respond(question, client);
      if (!this.#open) return;
      if (answer !== null && !this.#stream.write(framed(answer))) await this.#drained();
      [question] = this.#frames.take(1);
    }
    if (!this.#open) return;
    // Before the stream is resumed: it may deliver the next question at once.
    this.#answering = null;
    this.#limit(IDLE_MS);
    this.#stream.resume();
  }

  async #drained(): Promise<void> {
    this.#timer = this.#deps.clock.setTimeout(() => {
      const why = `it has not read its answers for ${UNREAD_MS / 1000} s`;
      this.#deps.refused?.(this.#stream.remote.address, why);
      this.close();
    }, UNREAD_MS);
    await new Promise<void>((resolve) => {
      this.#writable = resolve;
    });
    this.#stopTimer();
  }

  /** The client has closed its side: the connection ends after the last answer. */
  #finish(): void {
    const answered = this.#answering ?? Promise.resolve();
    void answered.then(() => this.#stream.end());
  }

  #limit(ms: number): void {
    this.#timer = this.#deps.clock.setTimeout(() => this.close(), ms);
  }

  #stopTimer(): void {
    if (this.#timer !== null) this.#deps.clock.clearTimeout(this.#timer);
    this.#timer = null;
  }

  #ended(): void {
    if (!this.#open) return;
    this.#open = false;
    this.#stopTimer();
    this.#writable();
    this.#gone();
  }
}
