/** Chooses the tests for a change or for a subject, each with the reason. */

import { importsOf, sourcesIn } from '../house/sources.ts';
import { SUBJECTS, type SubjectName } from '../subjects.ts';
import {
  isBeforeRelease,
  isTest,
  kindOf,
  lackOfSubject,
  SUBJECT_NAMES,
  shortPath,
  subjectOf,
  wordsOf,
} from './files.ts';

/** The test of how features meet, which any change of the product may break. */
const EVERYTHING = 'test/simulation/everything/everything.test.ts';

export interface Choice {
  /** The chosen test files, each with the first reason for it. */
  readonly tests: ReadonlyMap<string, string>;
  /** The tests that concern the choice too, but that only `.ci/before-release` runs. */
  readonly left: readonly string[];
  readonly playsRaft: boolean;
}

type Reasoned = readonly [test: string, reason: string];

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

/** The tests that import one of these helpers, directly or through other helpers. */
function usersOf(helpers: readonly string[]): readonly Reasoned[] {
  if (helpers.length === 0) return [];
  const imports = sourcesIn('test').flatMap((source) =>
    importsOf(source).map(({ target }) => ({ user: source.path, target })),
  );
  return helpers.flatMap((helper) => {
    const reached = new Set([helper]);
    // A loop over a set also visits what is added meanwhile.
    for (const file of reached) {
      for (const { user, target } of imports) if (target === file) reached.add(user);
    }
    return [...reached].filter(isTest).map((test): Reasoned => [test, `they use ${helper}`]);
  });
}

function choice(
  candidates: readonly Reasoned[],
  subjects: readonly SubjectName[],
  isLeft: (test: string) => boolean,
): Choice {
  const tests = new Map<string, string>();
  const left = new Set<string>();
  for (const [test, reason] of candidates) {
    if (isLeft(test)) left.add(test);
    else if (!tests.has(test)) tests.set(test, reason);
  }
  return { tests, left: [...left], playsRaft: subjects.some((name) => SUBJECTS[name].playsRaft) };
}

/** The tests at the path of a source, and those that import it. */
function testsNear(file: string, tests: readonly string[]): readonly Reasoned[] {
  const stem = `test/${file.replace(/^src\/|\.\w+$/g, '')}`;
  const atPath = tests.filter((test) => test.startsWith(`${stem}.`) || test.startsWith(`${stem}-`));
  const importing = sourcesIn('test').filter(
    (source) => isTest(source.path) && importsOf(source).some(({ target }) => target === file),
  );
  return [
    ...atPath.map((test): Reasoned => [test, `they are at the path of ${file}`]),
    ...importing.map(({ path }): Reasoned => [path, `they import ${file}`]),
  ];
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
  return choice(candidates, names, (test) => kindOf(test) === 'drill');
}

const isHelper = (file: string): boolean => /^test\/.*\.ts$/.test(file) && !isTest(file);

/**
 * A changed test is run itself, and a changed helper runs its users. Any other file runs the tests of
 * its subject. Short tests are not chosen, since all of them run for each change.
 */
export function chooseForChange(changed: readonly string[], tests: readonly string[]): Choice {
  const sources = changed.filter((file) => !isTest(file) && !isHelper(file));
  const subjects = [...new Set(sources.map(requiredSubject))];
  const isOfProduct = sources.some((file) => /^(src|actors|machines)\/.*(?<!\.md)$/.test(file));
  const candidates: readonly Reasoned[] = [
    ...tests
      .filter((test) => changed.includes(test))
      .map((test): Reasoned => [test, 'they have changed']),
    ...subjects.flatMap((name) => testsOf(name, tests)),
    ...usersOf(changed.filter(isHelper)),
    ...subjects.flatMap((name) => samplesFor(name, tests)),
    ...(isOfProduct ? [[EVERYTHING, 'the product has changed'] as const] : []),
  ];
  return choice(
    candidates.filter(([test]) => kindOf(test) !== 'short'),
    subjects,
    (test) => kindOf(test) === 'drill' || (isBeforeRelease(test) && !changed.includes(test)),
  );
}

function requiredSubject(file: string): SubjectName {
  const subject = subjectOf(file);
  if (subject === undefined) throw new Error(lackOfSubject(file));
  return subject;
}
