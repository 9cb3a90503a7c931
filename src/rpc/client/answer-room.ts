/**
 * The memory for the answers that an agent receives from servers. It holds each of them whole before it
 * passes it on, outside V8's heap, and twice while it joins the pieces.
 */

import { bytesText } from '../../base/text/bytes.ts';
import { UnfinishedMessages } from '../../wire/grpc/budget.ts';
import { type Job, OWN_JOB } from '../../world/queue/job.ts';

/** The largest answer on any host: a list of some million keys. */
export const ANSWER_BYTES_MAX = 1024 * 1024 * 1024;
/** The parts of the agent's memory for one answer, and for all that arrive or wait for their clients. */
const ONE_ANSWER_SHARE = 1 / 16;
const ALL_ANSWERS_SHARE = 1 / 4;
/** The part for those that wait to be decoded: a server sends cached lists faster than an agent reads them. */
const UNDECODED_SHARE = 1 / 8;
/** So the lists of one client cannot make the ordinary reads of others fail. */
const ALWAYS_DECODED_BYTES_MAX = 64 * 1024;

const REMEDY = 'read less at once, send the request to the leader, or give this agent more memory';

interface ReceivedAnswer {
  readonly room: AnswerRoom;
  readonly bytes: number;
}

/** The latest long answer that each request has received. */
const RECEIVED = new WeakMap<Job, ReceivedAnswer>();

export class AnswerRoom {
  readonly answerBytesMax: number;
  /** Ends the largest answer when they are too much together. */
  readonly arriving: UnfinishedMessages;
  readonly #allBytesMax: number;
  readonly #undecodedBytesMax: number;
  #undecodedBytes = 0;

  /** `memoryBytes` is the memory of the host, or the lower limit of the agent's container. */
  constructor(memoryBytes: number) {
    this.answerBytesMax = Math.min(memoryBytes * ONE_ANSWER_SHARE, ANSWER_BYTES_MAX);
    this.#allBytesMax = memoryBytes * ALL_ANSWERS_SHARE;
    this.#undecodedBytesMax = memoryBytes * UNDECODED_SHARE;
    this.arriving = new UnfinishedMessages(this.#allBytesMax);
  }

  /**
   * Notes a long answer, which stays in memory until the client of `job` has read its response. Call the
   * returned function when it is decoded. Throws if too many answers wait for that.
   */
  noteReceived(job: Job, pieces: readonly Uint8Array[]): (() => void) | undefined {
    if (job === OWN_JOB) return undefined;
    const bytes = pieces.reduce((sum, { length }) => sum + length, 0);
    if (
      bytes > ALWAYS_DECODED_BYTES_MAX &&
      this.#undecodedBytes + bytes > this.#undecodedBytesMax
    ) {
      const limit = bytesText(this.#undecodedBytesMax);
      throw new Error(
        `answers arrive faster than this agent passes them on, and ${limit} of them wait already: ${REMEDY}`,
      );
    }
    RECEIVED.set(job, { room: this, bytes });
    this.#undecodedBytes += bytes;
    return () => {
      this.#undecodedBytes -= bytes;
    };
  }

  describeTooLarge(): string {
    return `the answer has more than ${bytesText(this.answerBytesMax)}, which is the most that this agent passes on: ${REMEDY}`;
  }

  describeTooMany(): string {
    return `the answers that this agent is passing on have more than ${bytesText(this.#allBytesMax)} together, and this one is the largest: ${REMEDY}`;
  }
}

/**
 * Counts the answer behind the response of `job` until that is sent. If the room is needed, the answer is
 * dropped at once, since its client may never read on, and the response fails at its next chunk.
 */
export function countWhileSent(
  job: Job,
  chunks: AsyncGenerator<Uint8Array>,
): AsyncGenerator<Uint8Array> {
  const received = RECEIVED.get(job);
  return received === undefined ? chunks : sendCounted(received, { chunks });
}

/** A generator keeps its arguments until it ends, so it must not get the chunks themselves. */
async function* sendCounted(
  { room, bytes }: ReceivedAnswer,
  source: { chunks: AsyncGenerator<Uint8Array> | undefined },
): AsyncGenerator<Uint8Array> {
  const holder = {
    end(): void {
      source.chunks = undefined;
    },
  };
  const readChunk = () => source.chunks?.next();
  room.arriving.hold(holder, bytes);
  try {
    for (;;) {
      const next = await readChunk();
      if (next === undefined) throw new Error(room.describeTooMany());
      if (next.done === true) return;
      yield next.value;
    }
  } finally {
    room.arriving.hold(holder, 0);
  }
}
