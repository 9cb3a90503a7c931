/**
 * Follows the requests of one command, so that its error can say when the change may have been made
 * all the same. Without that, an operator takes a lost answer for a refusal.
 */

import { unescape as decodeUrlText } from 'node:querystring';
import { printable } from '../base/text/printable.ts';
import { findSilentParty, UNCONFIRMED_HEADER } from '../rpc/outcome.ts';
import {
  AnswerTimeoutError,
  type HttpAnswer,
  type HttpRequest,
  UnexpectedStatusError,
} from '../wire/http/client.ts';
import { codeOf } from '../world/errors.ts';

const REDIRECTS_FROM = 300;
const SERVER_ERRORS_FROM = 500;
/** A proxy in front of the agent answers so when the agent does not. */
const GATEWAY_ERRORS = [502, 504];
const BROKEN_CONNECTIONS = ['ECONNRESET', 'EPIPE'];
/** Requests that change nothing, although their method is not GET. */
const ONLY_ASKING = /^\/v1\/(config-dry-run|internal\/acl\/authorize)|[?&]plan(&|=true|$)/;

type Request = Pick<HttpRequest, 'method' | 'path'>;

export class WriteOutcome {
  readonly #agent: string;
  #hasWritten = false;
  #silentOnWrite: string | undefined;
  /** The party that has not answered the last read, with which a command follows its change. */
  #silentAfterWrite: string | undefined;

  constructor(url: string) {
    this.#agent = `the agent at ${url}`;
  }

  get hasWritten(): boolean {
    return this.#hasWritten;
  }

  noteAnswer(request: Request, { status, headers, body }: HttpAnswer): void {
    if (status < REDIRECTS_FROM && isWrite(request)) this.#hasWritten = true;
    const named = headers[UNCONFIRMED_HEADER.toLowerCase()];
    this.#note(request, named ? decodeUrlText(String(named)) : this.#findParty(status, body));
  }

  noteFailure(request: Request, error: unknown): void {
    if (error instanceof UnexpectedStatusError) {
      this.#note(request, this.#findParty(error.status, error.body));
      return;
    }
    const isBroken = BROKEN_CONNECTIONS.includes(codeOf(error) ?? '');
    this.#note(request, isBroken || error instanceof AnswerTimeoutError ? this.#agent : undefined);
  }

  /** The line below the error of the command; '' if no outcome is open. */
  describeDoubt(): string {
    const party = this.#silentOnWrite ?? this.#silentAfterWrite;
    if (party === undefined) return '';
    return `The change may have been made: ${printable(party)} has not confirmed it. Check that before you go on.`;
  }

  #findParty(status: number, body: Buffer | string): string | undefined {
    if (status < SERVER_ERRORS_FROM) return undefined;
    return GATEWAY_ERRORS.includes(status) ? this.#agent : findSilentParty(body.toString());
  }

  #note(request: Request, party: string | undefined): void {
    if (isWrite(request)) this.#silentOnWrite ??= party;
    this.#silentAfterWrite = this.#hasWritten ? party : undefined;
  }
}

function isWrite({ method, path }: Request): boolean {
  return method !== 'GET' && !ONLY_ASKING.test(path);
}
