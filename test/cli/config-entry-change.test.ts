/** Goal: a command that changes a part of a config entry keeps what others write meanwhile. */

import { expect, test } from 'vitest';
import type { AgentApi } from '../../src/cli/agent-api.ts';
import { changeConfigEntry } from '../../src/cli/config-entry-change.ts';

const NAMED = { kind: 'exported-services', name: 'default' };

/** Another client adds a word to the entry after each of the first `conflicts` reads. */
function contested(conflicts: number) {
  let entry = { Words: ['first'], ModifyIndex: 1 };
  const read = async (key: string, { cas }: { readonly cas?: number }, body = '') => {
    const before = entry;
    const isDryRun = key === 'POST /v1/config-dry-run';
    if (isDryRun || key.startsWith('GET')) {
      const theirs = { Words: [...entry.Words, 'theirs'], ModifyIndex: entry.ModifyIndex + 1 };
      if (conflicts-- > 0) entry = theirs;
      return isDryRun ? { Current: before } : before;
    }
    if (cas === entry.ModifyIndex) entry = JSON.parse(body);
    return entry !== before;
  };
  const add = () =>
    changeConfigEntry<{ Words: string[] }>({ read } as unknown as AgentApi, NAMED, (stored) => ({
      Words: [...(stored?.Words ?? []), 'ours'],
    }));
  return { add, words: () => entry.Words };
}

test('a conflict makes it read the entry again', async () => {
  const { add, words } = contested(2);
  expect(await add()).toBe(true);
  expect(words()).toEqual(['first', 'theirs', 'theirs', 'ours']);
});

test('it gives up if the conflicts do not end, and names the entry', async () => {
  await expect(contested(Infinity).add()).rejects.toThrow('exported-services/default was changed');
});
