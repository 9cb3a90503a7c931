/** Reads and writes of keys. They are transactions, which reach every key and keep all digits. */

import { counted } from '../../../../../base/text/counted.ts';
import { api, withQuery } from '../../../../../wire/http/api.ts';
import type { KeyPage } from '../../../../http/watch/protocol.ts';
import { ApiError, call, request } from '../../data/client.ts';
import { bytesOf } from '../../editor/bytes.ts';
import { FOLDER_KEYS_MAX, fitsInPath, type Pair, pairsOf } from './pairs.ts';
import {
  type MadeStep,
  OPERATIONS_MAX,
  type Step,
  transactionsOf,
  transactionText,
} from './plan.ts';

/** A key does not have the index that a step expects. */
export class StaleError extends Error {}

export const isFolder = (path: string): boolean => path === '' || path.endsWith('/');

export function keyRoute(key: string): string {
  return `/v1/kv/${key.split('/').map(encodeURIComponent).join('/')}`;
}

interface Failure {
  readonly OpIndex: number;
  readonly What: string;
}

interface Transacted {
  readonly pairs: readonly Pair[];
  readonly missing: readonly number[];
}

const isMissing = ({ What }: Failure): boolean => What.endsWith("doesn't exist");

/**
 * The results, or the places of the operations whose key does not exist. A failed transaction
 * answers 409 whatever the reason, and gives the reasons as JSON.
 */
async function transact(dc: string, body: string): Promise<Transacted> {
  try {
    const response = await request('PUT', api('PUT /v1/txn', { dc }), { body });
    return { pairs: pairsOf(await response.text()), missing: [] };
  } catch (cause) {
    if (!(cause instanceof ApiError) || cause.status !== 409) throw cause;
    const failures: readonly Failure[] = JSON.parse(cause.message).Errors;
    const what = failures.find((one) => !isMissing(one))?.What;
    if (what === undefined) return { pairs: [], missing: failures.map(({ OpIndex }) => OpIndex) };
    const [, key] = /key (".*"), index is stale$/.exec(what) ?? [];
    if (key !== undefined) throw new StaleError(`Another client has changed ${key}.`, { cause });
    throw new ApiError(/^Permission denied/.test(what) ? 403 : 409, what, cause.asked, { cause });
  }
}

function reading(Verb: 'get' | 'get-tree', keys: readonly string[]): string {
  return JSON.stringify(keys.map((Key) => ({ KV: { Verb, Key } })));
}

/** Reads the `keys` that exist, however many other keys their folders have. */
export async function readKeys(dc: string, keys: readonly string[]): Promise<readonly Pair[]> {
  const found: Pair[] = [];
  for (let at = 0; at < keys.length; at += OPERATIONS_MAX) {
    for (let left = keys.slice(at, at + OPERATIONS_MAX); left.length > 0;) {
      const { pairs, missing } = await transact(dc, reading('get', left));
      found.push(...pairs);
      left = missing.length === 0 ? [] : left.filter((_, place) => !missing.includes(place));
    }
  }
  return found;
}

export async function readKey(dc: string, key: string): Promise<Pair | null> {
  try {
    // A transaction leaves out a key that the token may not read; the plain route refuses it.
    const [pair] = fitsInPath(key)
      ? pairsOf(await (await request('GET', withQuery(keyRoute(key), { dc }))).text())
      : await readKeys(dc, [key]);
    return pair ?? null;
  } catch (error) {
    if (error instanceof ApiError && error.status === 404) return null;
    throw error;
  }
}

/** The key, or all keys of the folder. Rejects for a folder past the limit, before reading it. */
export async function readPairs(dc: string, path: string): Promise<readonly Pair[]> {
  if (!isFolder(path)) return [(await readKey(dc, path)) ?? []].flat();
  const search = api('GET /v1/kv-search', { dc, prefix: path, limit: FOLDER_KEYS_MAX });
  if ((await call<KeyPage>('GET', search)).Next !== null) {
    throw new Error(
      `${path || 'The store'} has more than ${counted(FOLDER_KEYS_MAX, 'key')} in ${dc}, the most ` +
        'that this page handles at once. Choose a folder inside it, or use `mobius kv`.',
    );
  }
  return (await transact(dc, reading('get-tree', [path]))).pairs;
}

/** Adds each step to `made` when it is made, so that the caller knows them after a failure. */
export async function makeSteps(steps: readonly Step[], made: MadeStep[]): Promise<void> {
  for (const some of transactionsOf(steps)) await makeTogether(some, made);
}

async function makeTogether(steps: readonly Step[], made: MadeStep[]): Promise<void> {
  const [first] = steps;
  if (first === undefined) return;
  try {
    const { pairs } = await transact(first.datacenter, transactionText(steps));
    const indexes = new Map(pairs.map(({ key, index }) => [key, index]));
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
