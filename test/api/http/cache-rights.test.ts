/** Goal: a cached answer is given out only under the rights for which it was fetched. */

import { expect, it } from 'vitest';
import type { Authorizer } from '../../../src/acl/authorizer.ts';
import type { AgentCache, CacheRequest } from '../../../src/api/http/agent-cache.ts';
import { cachedFor } from '../../../src/api/http/cache-rights.ts';
import { granted } from '../../acl/builders.ts';

const [OLD, NEW] = [granted('old'), granted('new')];
const NAMES = new Map<unknown, string>([
  [OLD, 'old rights'],
  [NEW, 'new rights'],
]);

/** `rights`: what the token resolves to, call by call; `null` if it is refused. */
async function read(minIndex: number, rights?: (Authorizer | null)[]) {
  const reads: string[] = [];
  const get = async (asked: CacheRequest) => {
    const value = `${asked.key} cached above ${asked.minIndex} for ${NAMES.get(asked.rights) ?? 'all'}`;
    return { value, index: reads.push(value), hit: true, ageSeconds: 3 };
  };
  const fetch = async (above: number) => {
    const value = `fetched above ${above}`;
    return { value, index: reads.push(value) };
  };
  const acls = rights && { resolve: () => rights.shift() ?? Promise.reject(new Error('unknown')) };
  const deps = { cache: { get } as unknown as AgentCache, acls };
  const answer = await cachedFor(deps, 's1', { key: 'k', minIndex } as CacheRequest, fetch);
  return { answer, reads };
}

it.each<[string, number, (Authorizer | null)[] | undefined, string[]]>([
  ['without ACLs', 7, undefined, ['k cached above 7 for all']],
  ['that does not wait', 0, [OLD, NEW], ['k cached above 0 for old rights']],
  ['with unchanged rights', 7, [OLD, OLD], ['k cached above 7 for old rights']],
  [
    'with new rights',
    7,
    [OLD, NEW],
    ['k cached above 7 for old rights', 'k cached above 0 for new rights'],
  ],
  [
    'whose token is deleted',
    7,
    [OLD, null],
    ['k cached above 7 for old rights', 'fetched above 0'],
  ],
  ['whose token is unknown here', 7, [null, null], ['fetched above 7']],
])('a read %s gets the last of its answers', async (_, minIndex, rights, expected) => {
  const { answer, reads } = await read(minIndex, rights);
  expect([reads, answer.value]).toEqual([expected, expected.at(-1)]);
});

it('an answer that bypasses the cache is no hit', async () => {
  expect((await read(0, [null])).answer).toMatchObject({ hit: false, ageSeconds: 0 });
});
