/**
 * An actor wakes another only by a message of the route table. The other way would be an object that
 * both hold, and that keeps listeners, a signal or a promise for one of them. This test finds the
 * classes, interfaces and variables that keep such things, and the actors that name them.
 */

import { expect, it } from 'vitest';
import { codeOf, importsOf, type Source, sourcesIn } from './sources.ts';

/** Shared on purpose, with the reason. */
const ALLOWED: Readonly<Record<string, string>> = {
  Metrics: 'its callbacks compute gauges when these are read',
};

const WAITERS =
  /^ {2}(readonly )?#?\w+\b.*(\bSet<\(\) => void>|\(\(\) => void\)\[\]|= new AbortController|: Promise<void>;$)/;

const LISTENERS =
  /\bSet<\(\) => void>|\(\(\) => void\)\[\]|\bAbortController\b|\bEvent(Emitter|Target)\b/;

function namesWithWaiters(source: Source): readonly string[] {
  const named = (declaration: RegExp, field: RegExp): readonly string[] =>
    [...codeOf(source).matchAll(declaration)]
      .filter(([body]) => body.split('\n').some((line) => field.test(line)))
      .map(([, name = '']) => name);
  return [
    ...named(/^export class (\w+)[\s\S]*?^\}/gm, WAITERS),
    ...named(/^export interface (\w+)[^{]*\{$[\s\S]*?^\}/gm, LISTENERS),
    ...named(/^export (?:const|let) (\w+).*/gm, LISTENERS),
  ];
}

/** The names with waiters that the bindings of several actors import. */
function sharedWaiters(sources: readonly Source[]): readonly string[] {
  const bindings = sources.filter(
    ({ path, text }) => path.startsWith('actors/') && /\.provide\(|fromCallback/.test(text),
  );
  const isUser = (binding: Source, path: string, name: string): boolean =>
    importsOf(binding).some(
      ({ target, names }) => target === path && names.split(/\W+/).includes(name),
    );
  return sources.flatMap((source) =>
    namesWithWaiters(source).filter(
      (name) => bindings.filter((binding) => isUser(binding, source.path, name)).length > 1,
    ),
  );
}

it('no actor wakes another through an object that they share', () => {
  expect(sharedWaiters(sourcesIn('actors', 'src')).toSorted()).toEqual(Object.keys(ALLOWED).sort());
});

it.each([
  'class Bell {\n  readonly #sleepers = new Set<() => void>();\n}',
  'class Bell {\n  #changed = new AbortController();\n}',
  'class Bell {\n  readonly whenSet: Promise<void>;\n}',
  'interface Bell {\n  readonly sleepers: Set<() => void>;\n}',
  'const Bell = new Set<() => void>();',
])('the shared object %j is found', (declaration) => {
  const shared = { path: 'src/bell.ts', text: `export ${declaration}` };
  const user = (name: string): Source => ({
    path: `actors/${name}.ts`,
    text: `import type { Bell } from '../src/bell.ts';\n${name}Machine.provide({});`,
  });
  expect(sharedWaiters([shared, user('ringer')])).toEqual([]);
  expect(sharedWaiters([shared, user('ringer'), user('sleeper')])).toEqual(['Bell']);
});
