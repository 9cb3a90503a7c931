/** Shows what would stop the calls that ports of `reach` are for, as `mobius status` does. */

import { receivedRemedy, remedyText } from '../base/shell/remedy.ts';
import { printable } from '../base/text/printable.ts';
import { cutOffBy, decidesOnCalls, type WrittenEntry } from '../model/federation/declared-calls.ts';
import type { ReplyOf } from '../wire/http/api.ts';
import type { AgentApi } from './agent-api.ts';

type Call = NonNullable<ReplyOf<'GET /v1/overview/calls'>>[number];
type Problem = NonNullable<Call['Problem']>;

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

/** The warnings after a write of this entry; '' if there are none. */
export async function cutOffWarnings(api: AgentApi, entry: WrittenEntry): Promise<string> {
  if (!decidesOnCalls(entry)) return '';
  const { shown, rest } = cutOffBy((await declaredCalls(api)) ?? [], entry);
  const texts = [...shown.map(problemText), ...(rest === '' ? [] : [rest])];
  return texts.map((text) => `Warning: ${text}\n`).join('');
}
