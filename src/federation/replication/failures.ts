/** Decides which failures of a leader's calls to the primary datacenter are worth a warning. */

import {
  GETTING_CLIENT,
  NO_LEADER,
  NO_PATH_TO_DATACENTER,
  NO_REMOTE_SERVER,
  SESSION_SHUTDOWN,
  STREAM_CLOSED,
  STREAM_EOF,
} from '../../rpc/errors.ts';
import type { Log } from '../../world/log/log.ts';
import type { Clock } from '../../world/world.ts';

/** Part of the error of an answer that was not accepted; the conflict itself is logged once. */
export const NOT_THE_KNOWN_PRIMARY = 'the answer is not from the known primary';

/** The link to a datacenter has its own line in the log. */
const REPORTED_ELSEWHERE = [
  NO_PATH_TO_DATACENTER,
  NO_REMOTE_SERVER,
  GETTING_CLIENT,
  `: ${STREAM_EOF}`,
  STREAM_CLOSED,
  SESSION_SHUTDOWN,
  'i/o deadline reached',
  'connection reset',
  NOT_THE_KNOWN_PRIMARY,
];

/** Normal while a datacenter starts or elects a leader. */
const USUALLY_BRIEF = [
  NO_LEADER,
  'Not ready to serve consistent reads',
  'is still being restored',
  'leadership',
  'node is not the leader',
  'raft is already shutdown',
  'Federation states are currently disabled',
  'has no active root',
  'CA provider is nil',
  'CA has not finished initializing',
  'has not recorded its identity',
];
const BRIEF_MS = 30_000;

/** Warns once about each cause of a series of failures, and reports the end of the series. */
export class FailureLog {
  readonly #log: Log;
  readonly #clock: Clock;
  readonly #text: string;
  #briefSinceMs: number | undefined;
  #warned = '';

  constructor({ log, clock }: { readonly log: Log; readonly clock: Clock }, text: string) {
    this.#log = log;
    this.#clock = clock;
    this.#text = text;
  }

  failed(error: string, fields: Readonly<Record<string, string>> = {}): void {
    const isNews = this.#deservesWarning(error) && error !== this.#warned;
    if (isNews) this.#warned = error;
    this.#log[isNews ? 'warn' : 'debug'](this.#text, { ...fields, error });
  }

  succeeded(fields: Readonly<Record<string, string>> = {}): void {
    if (this.#warned !== '') this.#log.info('works again', { ...fields, after: this.#warned });
    this.#warned = '';
    this.#briefSinceMs = undefined;
  }

  #deservesWarning(error: string): boolean {
    if (REPORTED_ELSEWHERE.some((part) => error.includes(part))) {
      this.#briefSinceMs = undefined;
      return false;
    }
    if (!USUALLY_BRIEF.some((part) => error.includes(part))) return true;
    this.#briefSinceMs ??= this.#clock.monotonic();
    return this.#clock.monotonic() - this.#briefSinceMs >= BRIEF_MS;
  }
}
