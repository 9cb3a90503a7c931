/**
 * Consul's API does not say whether a write has changed anything, so a command looks at the object
 * first. A look that fails never stops the write: the change is then reported as unknown.
 */

import { PERMISSION_DENIED } from '../acl/errors.ts';
import { textOf } from '../base/errors/text.ts';
import type { Look } from '../base/look.ts';
import type { Flags } from '../config/flag-syntax.ts';
import { UnexpectedStatusError } from '../wire/http/client.ts';
import type { AgentApi, Query } from './agent-api.ts';
import { nothingToRemove } from './changes.ts';
import type { Change } from './command.ts';

/** Less than the 7 s for which servers wait for a leader, which the write may still spend. */
const LOOK_MS = 5_000;
const [OK, NOT_FOUND] = [200, 404];

export type { Look };

interface Asked {
  readonly query?: Query;
  readonly timeoutMs?: number;
  /** Makes it a POST. */
  readonly body?: string;
  /** In place of `JSON.parse`. */
  readonly parse?: (text: string) => unknown;
}

/** Never rejects. */
export async function look<Value = object>(
  api: Pick<AgentApi, 'ask'>,
  path: string,
  { query, body, parse = JSON.parse, timeoutMs = LOOK_MS }: Asked = {},
): Promise<Look<Value>> {
  try {
    const answer = await api.ask({
      ...(body === undefined ? { method: 'GET' } : { method: 'POST', body }),
      path,
      query: { ...query, stale: undefined },
      timeoutMs,
    });
    const text = answer.body.toString('utf8');
    if (answer.status === OK) return { found: parse(text) as Value };
    if (answer.status === NOT_FOUND) return { found: undefined };
    return { unknown: new UnexpectedStatusError(answer.status, text).message };
  } catch (error) {
    return { unknown: textOf(error) };
  }
}

/** The look at a part of what was found. */
export function partOf<Value, Part>(
  seen: Look<Value>,
  part: (found: Value) => Part | undefined,
): Look<Part> {
  return 'unknown' in seen
    ? seen
    : { found: seen.found === undefined ? undefined : part(seen.found) };
}

/** The change that `judge` finds, or an unknown one if the look has failed. */
export function judged<Value>(
  seen: Look<Value>,
  judge: (found: Value | undefined) => Change,
): Change {
  if ('found' in seen) return judge(seen.found);
  const note = seen.unknown && `Whether this has changed anything is not known: ${seen.unknown}`;
  return { changed: undefined, note };
}

/** Whether to print Consul's sentence of success, which Consul also prints for an object that was missing. */
export function announcesRemoval(before: Look<unknown>): boolean {
  return 'unknown' in before || before.found !== undefined;
}

/**
 * Runs the removal of an object that was looked at `before`. It is sent in any case, since the look may
 * have been at a replica. Some kinds of objects refuse it if they do not exist, and others do not.
 */
export async function removeLookedAt(
  flags: Flags,
  before: Look<unknown>,
  remove: () => Promise<unknown>,
): Promise<Change> {
  try {
    await remove();
  } catch (error) {
    const isAnswer = error instanceof Error && error.cause instanceof UnexpectedStatusError;
    const isAbsent = 'found' in before && before.found === undefined;
    if (!isAnswer || !isAbsent || textOf(error).includes(PERMISSION_DENIED)) throw error;
    return nothingToRemove(flags, error);
  }
  return judged(before, (found) => ({ changed: found !== undefined }));
}

interface Entries {
  readonly wanted: object;
  readonly current: object | undefined;
}

interface DryRun {
  readonly Entry: object | null;
  readonly Current: object | null;
}

/**
 * A config entry as it would be stored, and the one in the primary datacenter that it would replace.
 * The replica in a secondary may be behind. An agent of Consul has no such route.
 */
export async function lookAtEntry(
  api: AgentApi,
  entry: string,
): Promise<{ readonly found: Entries } | { readonly unknown: string }> {
  const seen = await look<DryRun>(api, '/v1/config-dry-run', { body: entry });
  if ('unknown' in seen) return seen;
  const { Entry, Current } = seen.found ?? {};
  return Entry ? { found: { wanted: Entry, current: Current ?? undefined } } : { unknown: '' };
}
