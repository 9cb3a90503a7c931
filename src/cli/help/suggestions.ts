/** Finds the commands and flags that a user may have meant by a wrong word. */

import { nearest } from '../../base/text/suggest.ts';
import type { Command } from '../command.ts';
import { allFlagsOf, removalFlagOf } from '../derived.ts';

/** The words for taking something back. Each leads to the commands that declare a removal. */
const REMOVING = 'remove delete rm del unset drop destroy cancel revoke stop'.split(' ');

const LISTING = ['list', 'ls'];

/** The verbs of subcommands that other programs use for the same thing. */
const SAME_VERBS: readonly (readonly string[])[] = [
  ['put', 'set', 'write', 'create', 'add', 'new', 'register', 'save', 'make', 'now'],
  ['get', 'read', 'show', 'cat', 'view', 'describe', 'inspect'],
  LISTING,
  ['update', 'edit', 'change', 'modify', 'set'],
];

interface Suggestion {
  /** What to type after the name of the program. */
  readonly line: string;
  readonly synopsis: string;
}

/**
 * The commands for `word`, which is unknown after the words of `prefix`; `next` is the word after it.
 * Meaning counts before spelling, since "logs" is one letter from "login", and means `monitor`.
 */
export function suggestions(
  commands: readonly Command[],
  prefix: readonly string[],
  word: string,
  next = '',
): readonly Suggestion[] {
  const wanted = word.toLowerCase();
  const below = commands.filter(({ path }) => prefix.every((one, at) => path[at] === one));
  const twin = below.find(({ groupTwin }) => groupTwin)?.groupTwin?.name;
  const ofTwin = prefix.length === 0 ? [] : commands.filter(({ path }) => path[0] === twin);
  const spelled = (among: readonly string[]) => nearest(wanted, among) ?? '';
  const searches = [
    () => byName(below, wanted, prefix.length),
    () => byVerb(below, wanted, prefix.length),
    () => (LISTING.includes(wanted) ? findListings(commands, below, prefix) : []),
    () => byName(ofTwin, wanted, 1),
    () => removals(below.filter(({ path }) => `un${path.at(-1)}` === wanted)),
    () => byName(below, wanted.endsWith('s') ? wanted.slice(0, -1) : `${wanted}s`, prefix.length),
    () =>
      byWord(below, spelled(below.flatMap(({ path }) => path[prefix.length] ?? [])), prefix.length),
    () =>
      byName(
        below,
        spelled(below.flatMap((one) => namesOf(one).slice(prefix.length))),
        prefix.length,
      ),
    () => byName(commands, wanted, 0),
  ];
  for (const search of searches) {
    const found = search();
    if (found.length > 0) return narrowed(found, next.toLowerCase());
  }
  return [];
}

function namesOf({ path, synonyms = [] }: Command): readonly string[] {
  return [...path, ...synonyms];
}

function suggested({ path, synopsis }: Command): Suggestion {
  return { line: path.join(' '), synopsis };
}

/** A word that begins several commands is suggested once. */
function byWord(commands: readonly Command[], word: string, at: number): readonly Suggestion[] {
  const found = commands.filter(({ path }) => path[at] === word);
  const [first] = found;
  if (first === undefined || found.length === 1) return found.map(suggested);
  return [{ line: first.path.slice(0, at + 1).join(' '), synopsis: '' }];
}

/** The commands that have `word` from the position `from` on, or as a synonym. Everyday ones come first. */
function byName(commands: readonly Command[], word: string, from: number): readonly Suggestion[] {
  return commands
    .filter((one) => namesOf(one).includes(word, from))
    .toSorted((a, b) => Number(b.everyday !== undefined) - Number(a.everyday !== undefined))
    .map(suggested);
}

function byVerb(commands: readonly Command[], word: string, from: number): readonly Suggestion[] {
  if (REMOVING.includes(word)) return removals(commands);
  const verbs = SAME_VERBS.filter((same) => same.includes(word)).flat();
  return commands
    .filter(({ path }) => verbs.includes(path.slice(from).at(-1) ?? ''))
    .map(suggested);
}

/** For a group without `list`: the command that is named for its things, or else those that read. */
function findListings(
  commands: readonly Command[],
  below: readonly Command[],
  prefix: readonly string[],
): readonly Suggestion[] {
  const group = prefix.at(-1);
  if (group === undefined) return [];
  const reads = ({ does }: Command): boolean => does === 'reads';
  const named = commands.filter(
    (one) => reads(one) && [group, `${group}s`].includes(one.path.at(-1) ?? ''),
  );
  return (named.length > 0 ? named : below.filter(reads)).map(suggested);
}

function removals(commands: readonly Command[]): readonly Suggestion[] {
  return commands.flatMap((command) => {
    const flag = removalFlagOf(command);
    if (flag === undefined) return [];
    if (flag === '') return suggested(command);
    const help = command.flags.find(({ name }) => name === flag)?.help ?? '';
    return { line: [...command.path, `-${flag}`].join(' '), synopsis: help };
  });
}

/** `token create` means `acl token create`, and `remove intention` means `intention delete`. */
function narrowed(found: readonly Suggestion[], next: string): readonly Suggestion[] {
  const fitting = found.filter(({ line }) => line.split(' ').includes(next));
  return fitting.length > 0 ? fitting : found;
}

/** What the first argument of a command that has failed may have been meant as: `expose remove db`. */
export function argumentSuggestions(
  commands: readonly Command[],
  command: Command,
  word = '',
): readonly Suggestion[] {
  const { path } = command;
  const below = commands.filter((one) => path.every((own, at) => one.path[at] === own));
  const others = below.filter((one) => one !== command);
  // The argument of a command that always removes is the name of something.
  if (REMOVING.includes(word) && removalFlagOf(command) !== '') return removals(below);
  const names = others.flatMap((one) => namesOf(one).slice(path.length));
  return byName(others, nearest(word, names) ?? '', path.length);
}

export function meantFlag(command: Command, unknown: string): string | undefined {
  const names = allFlagsOf(command).map(({ name }) => name);
  if (unknown === 'dc' && names.includes('datacenter')) return 'datacenter';
  return (REMOVING.includes(unknown) && removalFlagOf(command)) || nearest(unknown, names);
}

/** More than these would push the error off the screen. */
const SHOWN_MAX = 6;

/** Lines that end with a line break; '' without a suggestion. */
export function suggestionText(program: string, found: readonly Suggestion[]): string {
  const [first] = found;
  if (first === undefined) return '';
  if (found.length === 1) return `Did you mean: ${program} ${first.line}\n`;
  const shown = found.slice(0, SHOWN_MAX);
  const width = Math.max(...shown.map(({ line }) => line.length));
  const rows = shown.map(
    ({ line, synopsis }) => `  ${program} ${line.padEnd(width)}  ${synopsis}\n`,
  );
  const more = found.length > shown.length ? `  … and ${found.length - shown.length} more\n` : '';
  return `Did you mean one of these?\n${rows.join('')}${more}`;
}
