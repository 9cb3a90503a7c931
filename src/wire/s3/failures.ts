/**
 * Reads the errors of S3 and of the services that issue credentials, decides which of them are
 * temporary, and repeats requests after those.
 */

import { printable } from '../../base/text/printable.ts';
import { SECOND_MS } from '../../base/time.ts';
import { pause } from '../../world/pause.ts';
import { type Answer, type S3World, textIn, Unreached } from './exchange.ts';
import { element } from './xml.ts';

const TRIES_MAX = 6;
/** The first pause after a failure. It doubles with each attempt, which makes 4 to 8 s in all. */
const PAUSE_MS = 250;
/** No further attempt begins when this time has passed since the first failure. */
const PATIENCE_MS = 45 * SECOND_MS;

/**
 * The error codes that are temporary, besides the statuses 5xx, 408 and 429. The last two mean that
 * the upload was damaged in transit.
 */
const PASSING_CODES = [
  'RequestTimeout',
  'IncompleteBody',
  'OperationAborted',
  'SlowDown',
  'Throttling',
  'IDPCommunicationError',
  'BadDigest',
  'XAmzContentSHA256Mismatch',
];

/** The server has answered with an error. */
export class Refused extends Error {
  readonly status: number;
  /** The error code of S3, such as `AccessDenied`; empty if the answer has none. */
  readonly code: string;
  /** The region of the bucket, if the answer names it. */
  readonly region: string;
  readonly retryAfterMs: number;

  constructor(method: string, { status, statusText, headers }: Answer, xml: string) {
    const said = ['Code', 'Message', 'Region', 'Endpoint'].flatMap(
      (one) => element(xml, one) || [],
    );
    const reason = printable([statusText, ...said].join(': ').slice(0, 500)).replace(/\.$/, '');
    super(`${method} was answered with ${reason}`);
    this.status = status;
    this.code = element(xml, 'Code');
    const [, expected = ''] = /is wrong; expecting '([\w-]+)'/.exec(element(xml, 'Message')) ?? [];
    this.region = element(xml, 'Region') || headers.get('x-amz-bucket-region') || expected;
    this.retryAfterMs = (Number(headers.get('retry-after')) || 0) * SECOND_MS;
  }

  /** Whether the access key is valid, but lacks the right to this request. */
  get isDenied(): boolean {
    return this.status === 403 && /^(AccessDenied|Forbidden|)$/.test(this.code);
  }
}

/** Rejects with `Refused` unless the status is 2xx. */
export async function accepted(method: string, answer: Answer): Promise<Answer> {
  if (answer.status >= 200 && answer.status < 300) return answer;
  // The status is reported even if the body with the explanation cannot be read.
  throw new Refused(method, answer, await textIn(answer).catch(() => ''));
}

function mayPass(error: unknown): boolean {
  if (error instanceof Unreached) return error.mayPass;
  if (!(error instanceof Refused)) return false;
  const { status, code } = error;
  if (status >= 500) return status !== 501 && status !== 505;
  return status === 408 || status === 429 || PASSING_CODES.includes(code);
}

/** Counts the failures of one request, and waits between its tries. */
export class Tries {
  readonly #world: Pick<S3World, 'clock' | 'random'>;
  #failed = 0;
  #firstAtMs = 0;

  constructor(world: Pick<S3World, 'clock' | 'random'>) {
    this.#world = world;
  }

  /**
   * Resolves when the next attempt is due. Rejects with the error if there will be no further
   * attempt.
   */
  async after(error: unknown): Promise<void> {
    const { clock, random } = this.#world;
    if (!mayPass(error)) throw error;
    if (this.#failed === 0) this.#firstAtMs = clock.monotonic();
    this.#failed += 1;
    const usualMs = PAUSE_MS * 2 ** (this.#failed - 1) * (0.5 + random.float() / 2);
    const pauseMs = Math.max(usualMs, error instanceof Refused ? error.retryAfterMs : 0);
    const isLate = clock.monotonic() + pauseMs > this.#firstAtMs + PATIENCE_MS;
    if (this.#failed < TRIES_MAX && !isLate) return pause(clock, pauseMs);
    if (error instanceof Error && this.#failed > 1) error.message += ` (${this.#failed} tries)`;
    throw error;
  }
}

/** Repeats `request` after temporary failures. */
export async function repeating<T>(world: S3World, request: () => Promise<T>): Promise<T> {
  for (const tries = new Tries(world); ;) {
    try {
      return await request();
    } catch (error) {
      await tries.after(error);
    }
  }
}
