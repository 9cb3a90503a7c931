/** Reads and writes of keys. They are transactions, which reach every key and keep all digits. */

import type { KeyPage } from '../../../../http/watch/protocol.ts';
import { ApiError, call, request, withQuery } from '../../data/client.ts';
import { counted } from '../../data/words.ts';
import { bytesOf } from '../../editor/bytes.ts';
import { FOLDER_KEYS_MAX, fitsInPath, type Pair, pairsOf } from './pairs.ts';
import { type MadeStep, type Step, transactionsOf, transactionText } from './plan.ts';

/** A key does not have the index that a step expects. */
export class StaleError extends Error {}

export const isFolder = (path: string): boolean => path === '' || path.endsWith('/');

export function keyRoute(key: string): string {
  return `/v1/kv/${key.split('/').map(encodeURIComponent).join('/')}`;
}

/** A failed transaction answers 409 whatever the reason, and gives the reasons as JSON. */
async function transact(dc: string, body: string): Promise<readonly Pair[]> {
  try {
    return pairsOf(await (await request('PUT', withQuery('/v1/txn', { dc }), { body })).text());
  } catch (cause) {
    if (!(cause instanceof ApiError) || cause.status !== 409) throw cause;
    const errors: readonly { What: string }[] = JSON.parse(cause.message).Errors;
    const what = errors[0]?.What ?? cause.message;
    const [, key] = /key (".*"), index is stale$/.exec(what) ?? [];
    if (key !== undefined) throw new StaleError(`Another client has changed ${key}.`, { cause });
    const status = /^Permission denied/.test(what) ? 403 : /doesn't exist$/.test(what) ? 404 : 409;
    throw new ApiError(status, what, cause.asked, { cause });
  }
}

const reading = (Verb: string, Key: string): string => JSON.stringify([{ KV: { Verb, Key } }]);

export async function readKey(dc: string, key: string): Promise<Pair | null> {
  try {
    // A transaction leaves out a key that the token may not read; the plain route refuses it.
    const [pair] = fitsInPath(key)
      ? pairsOf(await (await request('GET', withQuery(keyRoute(key), { dc }))).text())
      : await transact(dc, reading('get', key));
    return pair ?? null;
  } catch (error) {
    if (error instanceof ApiError && error.status === 404) return null;
    throw error;
  }
}

/** The key, or all keys of the folder. Rejects for a folder past the limit, before reading it. */
export async function readPairs(dc: string, path: string): Promise<readonly Pair[]> {
  if (!isFolder(path)) return [(await readKey(dc, path)) ?? []].flat();
  const search = withQuery('/v1/kv-search', { dc, prefix: path, limit: FOLDER_KEYS_MAX });
  if ((await call<KeyPage>('GET', search)).Next !== null) {
    throw new Error(
      `${path || 'The store'} has more than ${counted(FOLDER_KEYS_MAX, 'key')} in ${dc}, the most ` +
        'that this page handles at once. Choose a folder inside it, or use `mobius kv`.',
    );
  }
  return transact(dc, reading('get-tree', path));
}

/** Adds each step to `made` when it is made, so that the caller knows them after a failure. */
export async function makeSteps(steps: readonly Step[], made: MadeStep[]): Promise<void> {
  for (const some of transactionsOf(steps)) await makeTogether(some, made);
}

async function makeTogether(steps: readonly Step[], made: MadeStep[]): Promise<void> {
  const [first] = steps;
  if (first === undefined) return;
  try {
    const results = await transact(first.datacenter, transactionText(steps));
    const indexes = new Map(results.map(({ key, index }) => [key, index]));
    made.push(...steps.map((step) => ({ ...step, index: indexes.get(step.key) ?? 0 })));
  } catch (error) {
    if (!(error instanceof ApiError) || error.status !== 413) throw error;
    if (steps.length === 1) made.push(await putAlone(first, error));
    else {
      // This agent has a lower limit than the default.
      await makeTogether(steps.slice(0, steps.length >> 1), made);
      await makeTogether(steps.slice(steps.length >> 1), made);
    }
  }
}

/** In base64, a value of more than 3/4 of the limit does not fit into a transaction. */
async function putAlone(step: Step, tooLarge: ApiError): Promise<MadeStep> {
  const { datacenter: dc, key, before, after } = step;
  if (after === null || !fitsInPath(key)) throw tooLarge;
  const path = withQuery(keyRoute(key), { dc, cas: before?.index ?? 0, flags: after.flags });
  if (!(await call<boolean>('PUT', path, { body: bytesOf(after.value) }))) {
    throw new StaleError(`Another client has changed "${key}".`);
  }
  const now = await readKey(dc, key);
  // With the index 0, undoing fails instead of overwriting what another client wrote since.
  return { ...step, index: now?.value === after.value ? now.index : 0 };
}
