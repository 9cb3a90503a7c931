/** Goal: a shell that reads a printed command gives the program the arguments that it was built of. */

import * as fc from 'fast-check';
import { describe, expect, it } from 'vitest';
import { apart, blank, commandLine, inSentence, mobius } from '../../../src/base/shell/command.ts';
import { advice, receivedRemedy, sentRemedy } from '../../../src/base/shell/remedy.ts';
import { printable } from '../../../src/base/text/printable.ts';
import { programName } from '../../../src/cli/program-name.ts';
import { parseFlags } from '../../../src/config/flag-syntax.ts';
import { HOSTILE_NAMES, pasted, SHELLS } from '../../support/agents/shell.ts';

const FLAGS = [
  { name: 'id', kind: 'string', help: '' },
  { name: 'dc', kind: 'string', help: '' },
] as const;

const cases = await fc.sample(
  fc.tuple(...Array.from({ length: 4 }, () => fc.constantFrom(...HOSTILE_NAMES))),
  {
    seed: 1,
    numRuns: 60,
  },
);
const names = [...HOSTILE_NAMES.map((name) => [name, name, name, name]), ...cases];
const commands = names.map(([id, dc = '', ...rest]) => mobius('x', { id, dc: apart(dc) }, ...rest));

describe.each(SHELLS)('%s', (shell) => {
  it.each([
    ['on a line of its own', commands.map((command) => commandLine(command))],
    ['in a sentence', commands.map((command) => printable(inSentence(command)).slice(1, -1))],
  ])('gets the same names from a command %s', (_, lines) => {
    const { calls, files } = pasted(lines, shell);
    const read = calls.map(([, , ...args]) => {
      const outcome = parseFlags(FLAGS, args);
      return outcome.ok ? [...outcome.flags.values.values(), ...outcome.flags.rest] : outcome.text;
    });
    expect(read).toEqual(names);
    expect(files).toEqual([]);
  });

  it('runs nothing else of a command with its double quotes, or from a log field', () => {
    const sentences = commands.slice(0, HOSTILE_NAMES.length).map(inSentence);
    expect(pasted(sentences, shell)).toEqual({ calls: [], files: [] });
    const escaped = sentences.map((text) => JSON.stringify(text.slice(1, -1)).slice(1, -1));
    const { calls, files } = pasted(escaped, shell);
    expect([calls.length, files]).toEqual([sentences.length, []]);
  });
});

it('leaves plain words as they are, and marks those that the user must fill in', () => {
  const command = mobius(
    'force-leave',
    { prune: true, wan: false, token: blank('TOKEN') },
    'NODE',
    blank('NODE.west'),
  );
  expect(inSentence(command)).toBe('"mobius force-leave -prune -token=TOKEN NODE NODE.west"');
  expect(command.blanks).toEqual([2, 4]);
});

it('has no exclamation mark that an interactive shell would expand', () => {
  expect(inSentence(mobius('x', {}, 'a!!'))).not.toContain('!');
  expect(commandLine(mobius('x', {}, 'a!!'))).toBe("mobius x 'a!!'");
});

it('does not turn a name with NUL into another one', () => {
  expect(pasted([commandLine(mobius('x', {}, 'we\0b'))]).calls).toEqual([
    ['mobius', 'x', 'we\\u0000b'],
  ]);
});

it.each(['/my apps/$(touch made)/main.js', '/app/-e/main.js'])('starts the script %s', (script) => {
  expect(pasted([programName(script, '/app')]).calls).toEqual([['node', script]]);
});

describe('a remedy', () => {
  it('has only the commands that were put into it', () => {
    const reload = { ...mobius('reload'), node: 'a' };
    const remedy = advice`On ${'"mobius leave"'}: ${advice`run ${reload}`}.`;
    expect(remedy).toEqual(['On "mobius leave": run ', reload, '.']);
    expect(receivedRemedy(sentRemedy(remedy).RemedyParts)).toEqual(remedy);
  });
});
