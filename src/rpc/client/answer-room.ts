/**
 * The memory for the answers that an agent receives from servers. It holds each of them whole before it
 * passes it on, outside V8's heap, and twice while it joins the pieces.
 */

import { bytesText } from '../../base/text/bytes.ts';
import { UnfinishedMessages } from '../../wire/grpc/budget.ts';

/** The largest answer on any host: a list of some million keys. */
export const ANSWER_BYTES_MAX = 1024 * 1024 * 1024;
/** The parts of the agent's memory for one answer, and for all that are still arriving. */
const ONE_ANSWER_SHARE = 1 / 16;
const ALL_ANSWERS_SHARE = 1 / 4;

const REMEDY = 'read less at once, send the request to the leader, or give this agent more memory';

export class AnswerRoom {
  readonly answerBytesMax: number;
  /** Ends the largest answer when they are too much together. */
  readonly arriving: UnfinishedMessages;
  readonly #allBytesMax: number;

  /** `memoryBytes` is the memory of the host, or the lower limit of the agent's container. */
  constructor(memoryBytes: number) {
    this.answerBytesMax = Math.min(memoryBytes * ONE_ANSWER_SHARE, ANSWER_BYTES_MAX);
    this.#allBytesMax = memoryBytes * ALL_ANSWERS_SHARE;
    this.arriving = new UnfinishedMessages(this.#allBytesMax);
  }

  describeTooLarge(): string {
    return `the answer has more than ${bytesText(this.answerBytesMax)}, which is the most that this agent passes on: ${REMEDY}`;
  }

  describeTooMany(): string {
    return `the answers that this agent is passing on have more than ${bytesText(this.#allBytesMax)} together, and this one is the largest: ${REMEDY}`;
  }
}
