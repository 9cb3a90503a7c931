/** Finds the tests of a file, also if no test imports it. */

import { posix } from 'node:path';
import { codeOf, importsOf, type Source, sourcesIn } from '../house/sources.ts';
import { isTest, kindOf, shortPath, subjectOf } from './files.ts';

export type Reasoned = readonly [test: string, reason: string];

/** The most tests that are listed because they resemble a file. */
const RESEMBLING_MAX = 5;

/** How much more a word counts if it is in both paths, and a test if it has the file's subject. */
const PATH_WEIGHT = 5;
const SUBJECT_WEIGHT = 2;

type Users = ReadonlyMap<string, readonly string[]>;

/** A helper that is bundled or started as a program is named by its path, and not imported. */
const PROGRAM = /\bbundle\w*\(\s*'([^']+)'|\bnew URL\('([^']+\.(?:ts|mjs))'/g;

function programsOf({ path, text }: Source): readonly string[] {
  return [...text.matchAll(PROGRAM)].map(
    ([, fromTop, beside = '']) => fromTop ?? posix.join(posix.dirname(path), beside),
  );
}

/** For each file, the files that run it. An import of types alone runs nothing. */
export function usersIn(sources: readonly Source[]): Users {
  const users = new Map<string, string[]>();
  for (const source of sources) {
    const imported = importsOf(source).filter(({ kind }) => kind === 'value');
    for (const file of [...imported.map(({ target }) => target), ...programsOf(source)]) {
      const known = users.get(file) ?? [];
      known.push(source.path);
      users.set(file, known);
    }
  }
  return users;
}

/** The file itself, and all that use it, directly or through others. */
export function allUsersOf(file: string, users: Users): ReadonlySet<string> {
  const reached = new Set([file]);
  // A loop over a set also visits what is added meanwhile.
  for (const one of reached) for (const user of users.get(one) ?? []) reached.add(user);
  return reached;
}

const wordsIn = (text: string): readonly string[] => text.match(/[A-Za-z]\w+/g) ?? [];

/** The names and the pairs of words in the code, and the words of the path. */
function termsOf(source: Source): ReadonlySet<string> {
  const words = wordsIn(codeOf(source).replace(/^import [^;]*;/gm, ''));
  const pairs = words.slice(1).map((word, at) => `${words[at]} ${word}`);
  return new Set([...words, ...pairs, ...wordsIn(shortPath(source.path)).map((one) => `/${one}`)]);
}

/** How much each test has in common with the file. A term counts the more, the fewer tests have it. */
function resemblances(file: Source, tests: readonly Source[]): ReadonlyMap<string, number> {
  const own = termsOf(file);
  const counts = new Map<string, number>();
  const shared = tests.map((test) => {
    const terms = [...termsOf(test)].filter((term) => own.has(term));
    for (const term of terms) counts.set(term, (counts.get(term) ?? 0) + 1);
    return { path: test.path, terms };
  });
  const weightOf = (term: string): number =>
    (term.startsWith('/') ? PATH_WEIGHT : 1) / (counts.get(term) ?? 1);
  return new Map(
    shared.map(({ path, terms }) => [path, terms.reduce((sum, term) => sum + weightOf(term), 0)]),
  );
}

/**
 * The tests at the path of a file, those that import it, and those that probably run it. Imports alone
 * cannot tell the last, since every test of a whole agent loads nearly all files. So these tests are
 * ranked by the rare names and messages that they share with the file.
 */
export function testsNear(file: string, tests: readonly string[]): readonly Reasoned[] {
  const stem = `test/${file.replace(/^(src|test)\/|(\.test)?\.\w+$/g, '')}`;
  const atPath = (mark: string) => tests.filter((test) => test.startsWith(stem + mark));
  const sources = sourcesIn('actors', 'machines', 'src', 'test');
  const users = usersIn(sources);
  const loading = allUsersOf(file, users);
  const source = sources.find(({ path }) => path === file);
  const isOfSubject = (test: string): boolean => subjectOf(test) === subjectOf(file);
  // A test of real processes runs the file without importing it.
  const mayRun = (test: string): boolean =>
    loading.has(test) || (test.startsWith('test/interop/') && isOfSubject(test));
  const candidates = sources.filter(({ path }) => isTest(path) && kindOf(path) !== 'drill');
  const ranked = [...(source ? resemblances(source, candidates) : [])]
    .filter(([test]) => mayRun(test))
    .map(([test, shared]) => ({ test, rank: shared * (isOfSubject(test) ? SUBJECT_WEIGHT : 1) }))
    .sort((one, other) => other.rank - one.rank)
    .map(({ test }) => test);
  const because = (reason: string, chosen: readonly string[]): readonly Reasoned[] =>
    chosen.map((test) => [test, reason]);
  const importing = ranked.filter((test) => users.get(file)?.includes(test));
  const others = ranked.filter((test) => !importing.includes(test));
  return [
    ...because(`they are at the path of ${file}`, [...atPath('.'), ...atPath('-')]),
    ...because(`they import ${file}`, importing),
    ...because(`they have most in common with ${file}`, others.slice(0, RESEMBLING_MAX)),
  ];
}
