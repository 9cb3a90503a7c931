/** Shows what would stop the calls that ports of `reach` are for, as `mobius status` does. */

import { textOf } from '../base/errors/text.ts';
import { describeUnchecked, type Look } from '../base/look.ts';
import { receivedRemedy, remedyText } from '../base/shell/remedy.ts';
import { printable } from '../base/text/printable.ts';
import { cutOffBy, decidesOnCalls, type WrittenEntry } from '../model/federation/declared-calls.ts';
import { isUnknownMethod } from '../rpc/errors.ts';
import type { ReplyOf } from '../wire/http/api.ts';
import { type AgentApi, unlessMissing } from './agent-api.ts';

type Call = NonNullable<ReplyOf<'GET /v1/overview/calls'>>[number];
type Problem = NonNullable<Call['Problem']>;

/** `undefined` if that is not known, as with Consul, or servers that do not answer. */
export async function declaredCalls(api: AgentApi): Promise<readonly Call[] | undefined> {
  const seen = await lookAtCalls(api);
  return 'found' in seen ? seen.found : undefined;
}

/** Consul keeps no such list, which is no failure. */
async function lookAtCalls(api: AgentApi): Promise<Look<readonly Call[]>> {
  try {
    const calls = await unlessMissing(() => api.read('GET /v1/overview/calls'));
    return { found: Array.isArray(calls) ? calls : undefined };
  } catch (error) {
    const hasNoList = error instanceof SyntaxError || isUnknownMethod(textOf(error));
    return hasNoList ? { found: undefined } : { unknown: textOf(error) };
  }
}

export function problemText({ Cause, RemedyParts }: Problem): string {
  const parts = (RemedyParts ?? []).map((one) => ({
    ...one,
    Args: one.Args ?? [],
    Blanks: one.Blanks ?? [],
  }));
  return `${printable(Cause)}\n  ${printable(remedyText(receivedRemedy(parts)))}`;
}

/** The warnings after a write of this entry; '' if there are none. */
export async function cutOffWarnings(api: AgentApi, entry: WrittenEntry): Promise<string> {
  if (!decidesOnCalls(entry)) return '';
  const seen = await lookAtCalls(api);
  if ('unknown' in seen)
    return `${describeUnchecked('whether this cuts off calls', seen.unknown)}\n`;
  const { shown, rest } = cutOffBy(seen.found ?? [], entry);
  const texts = [...shown.map(problemText), ...(rest === '' ? [] : [rest])];
  return texts.map((text) => `Warning: ${text}\n`).join('');
}
