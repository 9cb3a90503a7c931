/** Chooses the tests for a change or for a subject, each with the reason. */

import { existsSync } from 'node:fs';
import { sourcesIn } from '../house/sources.ts';
import { SUBJECTS, type SubjectName } from '../subjects.ts';
import { ROOT } from '../support/bundle.ts';
import {
  DIRECTORIES,
  isBeforeRelease,
  isTest,
  kindOf,
  lackOfSubject,
  SUBJECT_NAMES,
  shortPath,
  subjectOf,
  wordsOf,
} from './files.ts';
import { allUsersOf, type Reasoned, testsNear, usersIn } from './nearest.ts';

/** The test of how features meet, which any change of the product may break. */
const EVERYTHING = 'test/simulation/everything/everything.test.ts';

/** The program of `npm run sim`. */
const RAFT_SIMULATION = 'test/simulation/main.ts';

export interface Choice {
  /** The chosen test files, each with the first reason for it. */
  readonly tests: ReadonlyMap<string, string>;
  /** The tests that concern the choice too, but that only `.ci/before-release` runs. */
  readonly left: readonly string[];
  readonly playsRaft: boolean;
}

/** The tests that a list of `subjects.ts` names. */
export function testsNamed(list: string | undefined, tests: readonly string[]): readonly string[] {
  const entries = wordsOf(list);
  const isNamed = (path: string): boolean => entries.some((entry) => path.startsWith(entry));
  return tests.filter((test) => isNamed(shortPath(test)));
}

function testsOf(name: SubjectName, tests: readonly string[]): readonly Reasoned[] {
  const own = tests.filter((test) => subjectOf(test) === name);
  const others = testsNamed(SUBJECTS[name].also, tests);
  return [
    ...own.map((test): Reasoned => [test, `they belong to ${name}`]),
    ...others.map((test): Reasoned => [test, `they also notice faults of ${name}`]),
  ];
}

function samplesFor(name: SubjectName, tests: readonly string[]): readonly Reasoned[] {
  if (!SUBJECTS[name].isFoundation) return [];
  const samples = SUBJECT_NAMES.map((other) => SUBJECTS[other].sample ?? '').join(' ');
  const reason = `${name} is a foundation, and these stand for the other subjects`;
  return testsNamed(samples, tests).map((test) => [test, reason]);
}

const playsRaft = (name: SubjectName): boolean => SUBJECTS[name].playsRaft === true;

function choice(
  candidates: readonly Reasoned[],
  playsRaft: boolean,
  isLeft: (test: string) => boolean,
): Choice {
  const tests = new Map<string, string>();
  const left = new Set<string>();
  for (const [test, reason] of candidates) {
    if (isLeft(test)) left.add(test);
    else if (!tests.has(test)) tests.set(test, reason);
  }
  return { tests, left: [...left], playsRaft };
}

/** All tests but the drills of these subjects, and of the subjects of these files. */
export function chooseForSubjects(
  subjects: readonly SubjectName[],
  files: readonly string[],
  tests: readonly string[],
): Choice {
  const names = [...subjects, ...files.map(requiredSubject)];
  const candidates = [
    ...files.flatMap((file) => testsNear(file, tests)),
    ...names.flatMap((name) => testsOf(name, tests)),
  ];
  return choice(candidates, names.some(playsRaft), (test) => kindOf(test) === 'drill');
}

const isHelper = (file: string): boolean => /^test\/.*\.ts$/.test(file) && !isTest(file);

const isPage = (file: string): boolean => file === 'README.md' || /^docs\/.*\.md$/.test(file);

/** The tests that read one of these pages. They name it by its path from `docs`, or from the top. */
function listReaders(pages: readonly string[]): readonly Reasoned[] {
  if (pages.length === 0) return [];
  const tests = sourcesIn('test').filter(({ path }) => isTest(path));
  return pages.flatMap((page) => {
    const names = [`'${page.replace(/^docs\//, '')}'`, `'${page}'`, `../${page}'`];
    return tests
      .filter(({ text }) => names.some((name) => text.includes(name)))
      .map(({ path }): Reasoned => [path, `they read ${page}`]);
  });
}

/**
 * A changed test is run itself, a changed helper runs its users, and a page of the manual the tests that
 * read it. Any other file runs the tests of its subject. Short tests are not chosen, since all of them run for each change.
 */
export function chooseForChange(
  changed: readonly string[],
  tests: readonly string[],
  isThere = (file: string): boolean => existsSync(ROOT + file),
): Choice {
  const sources = changed.filter((file) => !isTest(file) && !isHelper(file) && !isPage(file));
  const readers = listReaders(changed.filter(isPage));
  const isOwn = (test: string) => changed.includes(test) || readers.some(([one]) => one === test);
  const subjects = [...new Set(sources.flatMap((file) => subjectOfChanged(file, isThere)))];
  const helpers = changed.filter(isHelper);
  const users = usersIn(helpers.length > 0 ? sourcesIn('test') : []);
  const uses = helpers.flatMap((helper) =>
    [...allUsersOf(helper, users)].map((user): Reasoned => [user, `they use ${helper}`]),
  );
  const isOfProduct = sources.some((file) => /^(src|actors|machines)\/.*(?<!\.md)$/.test(file));
  const candidates: readonly Reasoned[] = [
    ...tests
      .filter((test) => changed.includes(test))
      .map((test): Reasoned => [test, 'they have changed']),
    ...readers,
    ...subjects.flatMap((name) => testsOf(name, tests)),
    ...uses.filter(([user]) => isTest(user)),
    ...subjects.flatMap((name) => samplesFor(name, tests)),
    ...(isOfProduct ? [[EVERYTHING, 'the product has changed'] as const] : []),
  ];
  return choice(
    candidates.filter(([test]) => kindOf(test) !== 'short'),
    subjects.some(playsRaft) || uses.some(([user]) => user === RAFT_SIMULATION),
    (test) => kindOf(test) === 'drill' || (isBeforeRelease(test) && !isOwn(test)),
  );
}

/**
 * A file that is deleted may have lost its entry in the table, and one outside the directories of the
 * project, such as a log, needs none. Neither chooses a test.
 */
function subjectOfChanged(
  file: string,
  isThere: (file: string) => boolean,
): readonly SubjectName[] {
  const needsOne = DIRECTORIES.some((top) => file.startsWith(`${top}/`)) && isThere(file);
  return needsOne || subjectOf(file) !== undefined ? [requiredSubject(file)] : [];
}

function requiredSubject(file: string): SubjectName {
  const subject = subjectOf(file);
  if (subject === undefined) throw new Error(lackOfSubject(file));
  return subject;
}
