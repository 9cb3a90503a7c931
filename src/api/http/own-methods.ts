/** Calls of methods that only mobius has, with another way for servers of Consul or older ones. */

import { textOf } from '../../base/errors/text.ts';
import { isUnknownMethod } from '../../rpc/errors.ts';
import type { HttpContext } from './context.ts';

/** Consul logs an error for each call of a method that it lacks, so it is not asked again soon. */
const LACKING_MS = 60_000;
const LACKING_MAX = 256;

/** For each agent: until when servers count as lacking, by method and datacenter. */
const LACKING = new WeakMap<object, Map<string, number>>();

export interface TwoWays<T> {
  /** Names the method and the datacenter. */
  readonly key: string;
  readonly own: () => T | Promise<T>;
  readonly otherwise: () => T | Promise<T>;
}

export async function ownOrOtherwise<T>(
  { cache, clock }: HttpContext,
  { key, own, otherwise }: TwoWays<T>,
): Promise<T> {
  const lacking = LACKING.get(cache) ?? new Map<string, number>();
  LACKING.set(cache, lacking);
  if (clock.monotonic() < (lacking.get(key) ?? -Infinity)) return otherwise();
  try {
    return await own();
  } catch (error) {
    if (!isUnknownMethod(textOf(error))) throw error;
    if (lacking.size >= LACKING_MAX) lacking.clear();
    lacking.set(key, clock.monotonic() + LACKING_MS);
    return otherwise();
  }
}
