/**
 * Makes the mutants of source files with Stryker's instrumenter, which compiles all mutants of a
 * file into it, each behind a switch. This file replaces Stryker's switches by cheaper ones, which
 * use the `Switches` of the worker.
 */

import { createRequire } from 'node:module';
import { pathToFileURL } from 'node:url';
import { npmPackages } from '../interop/peers/find.ts';
import { digest, keep, keptPath, readKept, textOf } from './kept.ts';

const PACKAGE = '@stryker-mutator/instrumenter';
const VERSION = '10.3.0';

export interface Mutant {
  /** Stays the same when lines move, and changes with the text of the mutant's own lines. */
  readonly id: string;
  /** The number of its switch in the program of its subject, from 1. */
  readonly number: number;
  readonly file: string;
  /** A digest of that file. */
  readonly version: string;
  readonly line: number;
  readonly original: string;
  readonly replacement: string;
}

export interface Instrumented {
  readonly mutants: readonly Mutant[];
  /** The text of each source file, with its mutants. */
  readonly texts: ReadonlyMap<string, string>;
}

/** Both count from 0. */
interface Position {
  readonly line: number;
  readonly column: number;
}

export interface StrykerMutant {
  readonly id: string;
  readonly location: { readonly start: Position; readonly end: Position };
  readonly replacement: string;
  readonly status?: 'Ignored';
}

interface StrykerResult {
  readonly files: readonly { readonly content: string }[];
  readonly mutants: readonly StrykerMutant[];
}

export async function instrument(files: readonly string[]): Promise<Instrumented> {
  const mutants: Mutant[] = [];
  const texts = new Map<string, string>();
  let first = 1;
  for (const file of files) {
    const source = textOf(file);
    const path = keptPath('instrumented', `${digest(VERSION, file, source)}.json`);
    let result = readKept<StrykerResult>(path);
    if (result === undefined) {
      result = await runStryker(file, source);
      keep(path, result);
    }
    mutants.push(...mutantsOf(file, source, result.mutants, first));
    texts.set(file, withOurSwitches(result.files[0]?.content ?? source, first));
    first += result.mutants.length;
  }
  return { mutants, texts };
}

async function runStryker(name: string, content: string): Promise<StrykerResult> {
  const installed = npmPackages(`${PACKAGE}@${VERSION}`);
  if ('missing' in installed) throw new Error(`Stryker is missing: ${installed.missing}`);
  const entry = createRequire(`${installed.path}/`).resolve(PACKAGE);
  const { Instrumenter } = await import(pathToFileURL(entry).href);
  const log = { debug() {}, info() {}, warn: console.warn, isDebugEnabled: () => false };
  const ignorers = name.startsWith('machines/') ? [DESCRIPTIONS] : [];
  const options = { plugins: null, excludedMutations: [], ignorers, noHeader: true };
  return new Instrumenter(log).instrument([{ name, content, mutate: true }], options);
}

const DESCRIPTIONS = {
  shouldIgnore: ({ node }: { node: { type: string; key?: { name?: string } } }) =>
    node.type === 'ObjectProperty' && node.key?.name === 'description'
      ? 'The description of a state is documentation.'
      : undefined,
};

/** `first`: the number of the switch of Stryker's mutant 0. */
export function mutantsOf(
  file: string,
  source: string,
  found: readonly StrykerMutant[],
  first: number,
): readonly Mutant[] {
  const lines = source.split('\n');
  const version = digest(source);
  const oneLine = (text: string): string => text.replace(/\s+/g, ' ').trim();
  const twins = new Map<string, string[]>();
  const described = found
    .filter(({ status }) => status !== 'Ignored')
    .map(({ id, location: { start, end }, replacement }) => {
      const whole = lines.slice(start.line, end.line + 1).join('\n');
      const after = (lines[end.line]?.length ?? 0) - end.column;
      const original = oneLine(whole.slice(start.column, whole.length - after));
      const before = oneLine(whole.slice(0, start.column));
      const key = digest(file, oneLine(whole), before, original, oneLine(replacement));
      twins.set(key, [...(twins.get(key) ?? []), id]);
      return { id, key, line: start.line + 1, original, replacement: oneLine(replacement) };
    });
  return described.map(({ id, key, ...change }) => {
    // With the count of equal lines in the ID, a new one cannot inherit the reason of another.
    const equal = twins.get(key) ?? [];
    const lasting = digest(key, equal.indexOf(id), equal.length);
    return { id: lasting, number: first + Number(id), file, version, ...change };
  });
}

/**
 * Stryker writes `active("0") ? true : active("1") ? false : (cover("0", "1"), a < b)`. A test in
 * which `a < b` is always true cannot notice the first of these mutants, so a mutant that replaces
 * a condition by a constant counts as reached only when the condition has another value.
 */
export function withOurSwitches(text: string, first: number): string {
  const numberOf = (id: string): number => first + Number(id);
  const numbersIn = (list: string): number[] => (list.match(/\d+/g) ?? []).map(numberOf);
  const constants = new Map(
    Array.from(text.matchAll(/stryMutAct_9fa48\("(\d+)"\) \? (true|false) :/g), ([, id, value]) => [
      numberOf(id ?? ''),
      value,
    ]),
  );
  const count = (numbers: readonly number[]): string =>
    `(${numbers.map((number) => `__switches.reached[${number}] = 1`).join(', ') || 0})`;
  return text
    .replace(/: \(stryCov_9fa48\(([^)]*)\),/g, (_, list: string) => {
      const numbers = numbersIn(list);
      const [ifTrue = 0, ifFalse = 0] = ['true', 'false'].map((value) =>
        numbers.find((number) => constants.get(number) === value),
      );
      const others = count(numbers.filter((number) => number !== ifTrue && number !== ifFalse));
      if (ifTrue === 0 && ifFalse === 0) return `: (${others},`;
      return `: __switches.condition(${ifTrue}, ${ifFalse}, ${others},`;
    })
    .replace(/stryCov_9fa48\(([^)]*)\)/g, (_, list: string) => count(numbersIn(list)))
    .replace(/stryMutAct_9fa48\("(\d+)"\)/g, (_, id) => `(__switches.active === ${numberOf(id)})`);
}
