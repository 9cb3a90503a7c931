/** Goal: every file has a subject, and a change of it chooses the tests that find its faults. */

import { readdirSync, readFileSync } from 'node:fs';
import { describe, expect, it } from 'vitest';
import { chooseForChange, chooseForSubjects, testsNamed } from '../runs/choice.ts';
import {
  allTests,
  BEGINNINGS,
  DIRECTORIES,
  filesIn,
  isBeforeRelease,
  kindOf,
  lackOfSubject,
  SUBJECT_NAMES,
  shortPath,
  subjectOf,
  wordsOf,
} from '../runs/files.ts';
import { plantedBugs } from '../simulation/mutants/bugs.ts';
import { SHARED_DIRECTORIES, SUBJECTS } from '../subjects.ts';
import { ROOT } from '../support/bundle.ts';

const FILES = filesIn(...DIRECTORIES);
const TESTS = allTests();

describe('the table of subjects', () => {
  it('gives each file a subject', () => {
    const lacking = FILES.filter((file) => subjectOf(file) === undefined).map(lackOfSubject);
    // As one text, so that no line of it is cut.
    if (lacking.length > 0) expect.fail(lacking.join('\n'));
  });

  it('has no entry that fits no file', () => {
    const paths = [...FILES, ...readdirSync(ROOT)].map(shortPath);
    const fits = (entry: string): boolean => paths.some((path) => path.startsWith(entry));
    const isNamed = (name: string): boolean =>
      wordsOf(SHARED_DIRECTORIES).some((directory) => fits(directory + name));
    const stale = SUBJECT_NAMES.flatMap((name) => {
      const { paths: own, names, also = '', sample = '' } = SUBJECTS[name];
      return [
        ...wordsOf(own).filter((entry) => !fits(entry)),
        ...wordsOf(names).filter((entry) => !isNamed(entry)),
        ...wordsOf(`${also} ${sample}`).filter((entry) => testsNamed(entry, TESTS).length === 0),
      ].map((entry) => `test/subjects.ts: correct or remove ${entry} in ${name}`);
    });
    expect(stale).toEqual([]);
  });

  it('has no entry in two subjects', () => {
    const subjects = new Map(BEGINNINGS.map(({ beginning, subject }) => [beginning, subject]));
    const others = BEGINNINGS.filter(
      ({ beginning, subject }) => subjects.get(beginning) !== subject,
    );
    expect(others).toEqual([]);
  });

  it('is explained in test/README.md', () => {
    const text = readFileSync(`${ROOT}test/README.md`, 'utf8');
    expect(SUBJECT_NAMES.filter((name) => !text.includes(`\`${name}\``))).toEqual([]);
  });

  it('leads from a file to its own test first', () => {
    const { tests } = chooseForSubjects([], ['src/server/sites/calls.ts'], TESTS);
    expect([...tests.keys()][0]).toBe('test/server/sites/calls.test.ts');
    expect(tests.has('test/simulation/sites/sites.test.ts')).toBe(true);
  });

  it('leads from a file that no test imports to a test of its messages', () => {
    const { tests } = chooseForSubjects([], ['src/model/api-gateway/rules.ts'], TESTS);
    expect([...tests.keys()].slice(0, 5)).toContain('test/mesh/xds/api-gateway.test.ts');
  });

  it.each([
    ['src/server/sites/calls.ts', 'sites'],
    ['test/server/sites/calls.test.ts', 'sites'],
    ['machines/sites/site-link.ts', 'sites'],
    ['src/cli/commands/backup-verify.ts', 'backups'],
    ['src/server/sites/new-directory/new.ts', 'sites'],
    ['test/README.md', 'project'],
    ['src/new-directory/new.ts', undefined],
    ['test/simulation/new-directory/new.test.ts', undefined],
    ['test/interop/new.test.ts', undefined],
  ])('puts %s into %s', (file, subject) => {
    expect(subjectOf(file)).toBe(subject);
  });
});

describe('a change', () => {
  it('of a file with a planted bug chooses the test that finds the bug', () => {
    const missed = plantedBugs().flatMap(({ name, edits, file: finder }) => {
      const changed = [...new Set(edits.map(({ file }) => file))];
      const { tests, playsRaft } = chooseForChange(changed, finder ? [finder] : []);
      const isFound = finder ? kindOf(finder) === 'short' || tests.has(finder) : playsRaft;
      const remedy = finder ? `\`${shortPath(finder)}\` to \`also\`` : '`playsRaft`';
      const subjects = changed.map(subjectOf).join(' or ');
      return isFound ? [] : [`${name}: add ${remedy} of ${subjects} in test/subjects.ts`];
    });
    if (missed.length > 0) expect.fail(missed.join('\n'));
  });

  const chosenFor = (...changed: readonly string[]) => chooseForChange(changed, TESTS).tests;
  const SITES = 'test/simulation/sites/site-lies.test.ts';
  const BACKUPS = 'test/simulation/backups/backup-stores.test.ts';

  it('of one subject chooses its simulations, and not those of others', () => {
    const chosen = chosenFor('src/server/sites/calls.ts');
    expect(chosen.get(SITES)).toBe('they belong to sites');
    expect(chosen.has(BACKUPS)).toBe(false);
  });

  it('of a foundation chooses a sample of the other subjects', () => {
    const chosen = chosenFor('src/world/pause.ts');
    expect(chosen.get(BACKUPS)).toMatch(/^world is a foundation/);
    expect(chosen.has(SITES)).toBe(false);
  });

  it('of a test chooses only that test, and of a helper its users', () => {
    expect([...chosenFor(SITES).keys()]).toEqual([SITES]);
    expect([...chosenFor('test/simulation/sites/removed.test.ts').keys()]).toEqual([]);
    const chosen = chosenFor('test/simulation/sites/scene.ts');
    expect([chosen.has(SITES), chosen.has(BACKUPS)]).toEqual([true, false]);
  });

  it('of a program that tests start chooses those tests, or the seeds of raft', () => {
    const { tests, playsRaft } = chooseForChange(
      ['test/simulation/limits/main.ts', 'test/simulation/worker.ts'],
      TESTS,
    );
    expect([tests.has('test/simulation/limits/worst-values.test.ts'), playsRaft]).toEqual([
      true,
      true,
    ]);
  });

  it('names what it leaves to the run before a release, which the run of a subject includes', () => {
    const { tests, left } = chooseForChange(['src/mesh/xds/grpc.ts'], TESTS);
    expect([...tests.keys()].filter(isBeforeRelease)).toEqual([]);
    const processes = left.filter((test) => kindOf(test) !== 'drill');
    expect(processes).not.toEqual([]);
    const ofSubject = chooseForSubjects(['mesh'], [], TESTS).tests;
    expect(processes.filter((test) => !ofSubject.has(test))).toEqual([]);
  });

  it.each([
    ['docs/operate/fleet.md', ['test/interop/running/fleet.test.ts']],
    ['docs/operate/rotate.md', ['test/interop/running/manual.test.ts']],
    ['docs/internals/glossary.md', []],
  ])('of the page %s chooses only the tests that read it', (page, readers) => {
    expect([...chooseForChange([page], TESTS).tests.keys()]).toEqual(readers);
  });

  it('of a new file without a subject is refused with the remedy', () => {
    const isThere = () => true;
    expect(() => chooseForChange(['src/new/file.ts'], TESTS, isThere)).toThrow(
      'Add `new/` to the paths of a subject',
    );
  });

  it('is not refused for a directory that is deleted with its entry, or for a stray file', () => {
    expect(chosenFor('docs/README.md', 'test/gone/data.json', 'out.log')).toEqual(
      chosenFor('docs/README.md'),
    );
  });
});
