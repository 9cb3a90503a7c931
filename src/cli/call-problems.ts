/** Shows what would stop the calls that ports of `reach` are for, as `mobius status` does. */

import { receivedRemedy, remedyText } from '../base/shell/remedy.ts';
import { printable } from '../base/text/printable.ts';
import type { ReplyOf } from '../wire/http/api.ts';
import type { AgentApi } from './agent-api.ts';

type Call = NonNullable<ReplyOf<'GET /v1/overview/calls'>>[number];
type Problem = NonNullable<Call['Problem']>;

/** The problems that a write of an intention or a config entry can cause. */
const CUT_OFF = ['calls.denied', 'calls.failing', 'calls.protocol'];
const WARNINGS_MAX = 5;

/** `undefined` if that is not known, as with Consul, an earlier release, or servers that do not answer. */
export function declaredCalls(api: AgentApi): Promise<readonly Call[] | undefined> {
  return api.read('GET /v1/overview/calls').then(
    (calls) => (Array.isArray(calls) ? calls : undefined),
    () => undefined,
  );
}

export function problemText({ Cause, Remedy, RemedyParts }: Problem): string {
  const parts = (RemedyParts ?? []).map((one) => ({
    ...one,
    Args: one.Args ?? [],
    Blanks: one.Blanks ?? [],
  }));
  return `${printable(Cause)}\n  ${printable(remedyText(receivedRemedy(Remedy, parts)))}`;
}

/** The warnings after a write about `service`, or about all services if that is `*`; '' if there are none. */
export async function cutOffWarnings(api: AgentApi, service: string): Promise<string> {
  const texts = ((await declaredCalls(api)) ?? []).flatMap(({ Problem }) =>
    Problem && CUT_OFF.includes(Problem.Kind) && ['*', Problem.Subject].includes(service)
      ? `Warning: ${problemText(Problem)}\n`
      : [],
  );
  const all = [...new Set(texts)];
  const more = all.length - WARNINGS_MAX;
  const rest =
    more > 0 ? `Warning: ${more} more calls are cut off. "mobius status -all" lists them.\n` : '';
  return all.slice(0, WARNINGS_MAX).join('') + rest;
}
