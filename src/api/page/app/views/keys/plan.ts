/**
 * Changes of many keys. Copy, move, import, deletion and their undoing are all a list of steps,
 * each of which names the index that it expects. The list is shown, and then cut into transactions.
 */

import type { Content, Entry, Pair } from './pairs.ts';

export interface Step {
  readonly datacenter: string;
  readonly key: string;
  /** `null` if the key must not exist. */
  readonly before: (Content & { readonly index: number; readonly session?: string }) | null;
  /** `null` deletes the key. */
  readonly after: Content | null;
}

/** A step that was made, with the new index of its key; 0 after a deletion. */
export interface MadeStep extends Step {
  readonly index: number;
}

/** The limits of `PUT /v1/txn`; the second is the default of `limits.txn_max_req_len`. */
export const OPERATIONS_MAX = 128;
const BODY_BYTES_MAX = 524_288;

function isSameContent(a: Content | null, b: Content | null): boolean {
  return a?.value === b?.value && a?.flags === b?.flags;
}

/** Keys that have the wanted content already get no step. */
export function writing(
  datacenter: string,
  entries: readonly Entry[],
  existing: readonly Pair[],
): readonly Step[] {
  const known = new Map(existing.map((pair) => [pair.key, pair]));
  return entries
    .map(({ key, value, flags }) => ({
      datacenter,
      key,
      before: known.get(key) ?? null,
      after: { value, flags },
    }))
    .filter(({ before, after }) => !isSameContent(before, after));
}

export function deleting(datacenter: string, pairs: readonly Pair[]): readonly Step[] {
  return pairs.map((before) => ({ datacenter, key: before.key, before, after: null }));
}

/** A key or a folder, with the pairs that are there now. */
export interface Place {
  readonly datacenter: string;
  readonly path: string;
  readonly pairs: readonly Pair[];
}

export function renamed(from: Place, to: Pick<Place, 'path'>): readonly Entry[] {
  return from.pairs
    .map((pair) => ({ ...pair, key: to.path + pair.key.slice(from.path.length) }))
    .filter(({ key }) => key !== '');
}

export function copying(from: Place, to: Place): readonly Step[] {
  return writing(to.datacenter, renamed(from, to), to.pairs);
}

/** Deletions come last: a move that stops halfway has lost nothing. */
export function moving(from: Place, to: Place): readonly Step[] {
  const sources = new Set(from.datacenter === to.datacenter ? from.pairs.map((p) => p.key) : []);
  const both = renamed(from, to).find(({ key }) => sources.has(key));
  if (both !== undefined) {
    throw new Error(`${both.key} would be both moved and overwritten. Choose another destination.`);
  }
  return [...copying(from, to), ...deleting(from.datacenter, from.pairs)];
}

/** In reverse order, so that the undoing of a move also deletes last. */
export function undoing(made: readonly MadeStep[]): readonly Step[] {
  return made.toReversed().map(({ datacenter, key, before, after, index }) => ({
    datacenter,
    key,
    before: after && { ...after, index },
    after: before && { value: before.value, flags: before.flags },
  }));
}

function operationText({ key, before, after }: Step): string {
  const head = `"Key":${JSON.stringify(key)},"Index":${before?.index ?? 0}`;
  if (after === null) return `{"KV":{"Verb":"delete-cas",${head}}}`;
  return `{"KV":{"Verb":"cas",${head},"Flags":${after.flags},"Value":"${after.value}"}}`;
}

export function transactionText(steps: readonly Step[]): string {
  return `[${steps.map(operationText).join(',')}]`;
}

/** As few transactions as the limits allow, in order. A step that is too large is alone in its. */
export function transactionsOf(steps: readonly Step[]): readonly (readonly Step[])[] {
  const all: Step[][] = [];
  let bytes = 0;
  for (const step of steps) {
    const size = new TextEncoder().encode(operationText(step)).length + 1;
    const last = all.at(-1);
    const fits =
      last?.[0]?.datacenter === step.datacenter &&
      last.length < OPERATIONS_MAX &&
      bytes + size < BODY_BYTES_MAX;
    if (fits) last.push(step);
    else all.push([step]);
    bytes = fits ? bytes + size : size;
  }
  return all;
}

export interface Comparison {
  /** In the order of the keys. */
  readonly different: readonly { key: string; here: Pair | null; there: Pair | null }[];
  readonly equal: number;
}

export function compared(here: readonly Pair[], there: readonly Pair[]): Comparison {
  const left = new Map(here.map((pair) => [pair.key, pair]));
  const right = new Map(there.map((pair) => [pair.key, pair]));
  const keys = [...new Set([...left.keys(), ...right.keys()])].sort();
  const different = keys
    .map((key) => ({ key, here: left.get(key) ?? null, there: right.get(key) ?? null }))
    .filter((row) => !isSameContent(row.here, row.there));
  return { different, equal: keys.length - different.length };
}
