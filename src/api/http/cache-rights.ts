/**
 * A cached answer was filtered for the rights that its token had then. It is given out only while
 * the token has the same rights.
 */

import type { Authorizer } from '../../acl/authorizer.ts';
import type { HttpAcls } from './acls.ts';
import type { AgentCache, Cached, CacheRequest, Fetch } from './agent-cache.ts';

interface CacheDeps {
  readonly cache: AgentCache;
  /** Absent: ACLs are disabled. */
  readonly acls?: Pick<HttpAcls, 'resolve'> | undefined;
}

/** As `AgentCache.get`, for a request that is sent with `token`. */
export async function cachedFor<T>(
  { cache, acls }: CacheDeps,
  token: string,
  request: CacheRequest,
  fetch: Fetch<T>,
): Promise<Cached<T>> {
  if (acls === undefined) return cache.get(request, fetch);
  const rightsNow = async (): Promise<Authorizer | null> => {
    try {
      return await acls.resolve(token);
    } catch {
      // The servers refuse the token, unless it is a local one of the datacenter that is asked.
      return null;
    }
  };
  const read = async (rights: Authorizer | null, minIndex: number): Promise<Cached<T>> => {
    if (rights !== null) return cache.get({ ...request, minIndex, rights }, fetch);
    const fetched = await fetch(minIndex, request.signal, request.timeoutMs);
    return { ...fetched, hit: false, ageSeconds: 0 };
  };
  const before = await rightsNow();
  const cached = await read(before, request.minIndex);
  if (request.minIndex === 0) return cached;
  const after = await rightsNow();
  return after === before ? cached : read(after, 0);
}
