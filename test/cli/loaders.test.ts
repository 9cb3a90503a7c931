import { expect, it } from 'vitest';
import type { Command } from '../../src/cli/command.ts';
import { commandsFor } from '../../src/cli/loaders.ts';

const command = (word: string): Command => ({
  path: [word],
  does: 'acts',
  undo: { needless: 'it is a test' },
  json: 'prints one value',
  synopsis: '',
  examples: [],
  parameters: '',
  flags: [],
  run: async () => 0,
});

it('loads only the command that is called, and all commands to list them', async () => {
  const loaded: string[] = [];
  const loaders = [['a', 'b'], ['c']].map((words) => ({
    words,
    load: async () => {
      loaded.push(...words);
      return words.map(command);
    },
  }));
  const namesFor = async (word: string | undefined) =>
    (await commandsFor(loaders, word)).map(({ path }) => path[0]);
  expect(await namesFor('b')).toEqual(['a', 'b']);
  expect(loaded).toEqual(['a', 'b']);
  expect(await namesFor('unknown')).toEqual(['a', 'b', 'c']);
  expect(await namesFor(undefined)).toEqual(['a', 'b', 'c']);
});
