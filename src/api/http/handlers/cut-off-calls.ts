/**
 * Tells a client that asks for it which declared calls its write of an intention or a config entry has
 * cut off. Without the parameter a write costs nothing more, and its answer is exactly Consul's.
 */

import { SECOND_MS } from '../../../base/time.ts';
import {
  cutOffBy,
  decidesOnCalls,
  type WrittenEntry,
} from '../../../model/federation/declared-calls.ts';
import { OPERATOR_CALL_HEALTH } from '../../../rpc/methods/overview.ts';
import { within } from '../../../world/within.ts';
import type { HttpContext } from '../context.ts';
import type { HttpAnswer, HttpRequest } from '../message.ts';
import { plainRequest } from '../options.ts';
import { flag } from '../parameters.ts';

const HEADER = 'X-Mobius-Cut-Off-Calls';
/** The write has succeeded, so its answer must not wait long. */
const ANSWER_MS = 5 * SECOND_MS;
/** Of one sentence. Proxies refuse answers with long headers. */
const TEXT_LENGTH_MAX = 400;

export const CHECK_CALLS = {
  'check-calls': flag(`Name the calls of \`reach\` that are cut off afterwards, in \`${HEADER}\`.`),
};

/** The header has a JSON list of sentences, or `null` if the servers do not say. */
export async function withCutOffCalls(
  http: HttpRequest,
  context: HttpContext,
  entry: WrittenEntry,
  answer: HttpAnswer,
): Promise<HttpAnswer> {
  if (!http.query.has('check-calls')) return answer;
  const texts = decidesOnCalls(entry) ? await cutOffTexts(http, context, entry) : [];
  // A header holds only ASCII.
  const json = JSON.stringify(texts).replace(
    /[^ -~]/g,
    (one) => `\\u${one.charCodeAt(0).toString(16).padStart(4, '0')}`,
  );
  return { ...answer, headers: { ...answer.headers, [HEADER]: json } };
}

function cutOffTexts(http: HttpRequest, context: HttpContext, entry: WrittenEntry) {
  return within(context.clock, ANSWER_MS, async (signal) => {
    const calls = await context.rpc.call(OPERATOR_CALL_HEALTH, plainRequest(http, context), signal);
    const { shown, rest } = cutOffBy(calls, entry);
    const causes = shown.map(({ Cause }) => Cause.slice(0, TEXT_LENGTH_MAX));
    return rest === '' ? causes : [...causes, rest];
  }).catch(() => null);
}
