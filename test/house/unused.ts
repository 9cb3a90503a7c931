/**
 * Finds exported names and files that nothing uses. It reads import statements as text, because the
 * type checker would take many seconds.
 */

import { posix } from 'node:path';
import { importsOf, type Source } from './sources.ts';

const DECLARATION =
  /^export (?:declare |async |abstract )*(function\*?|const|let|class|interface|type) (\w+)/gm;
/** `export { a, b }`, with or without `from`, and `export const { a, b } = …`. */
const LIST = /^export (?:type |const )?\{([^}]*)\}/gm;
const STAR = /^export \* from '([^']+)'/gm;

/** Files that a tool finds by their place or their name. */
const ENTRY =
  /\.(test|drill)\.ts$|vitest\.config\.ts$|^test\/bench\/[^/]+\.ts$|\/(page|app)\/main\.tsx?$|\.d\.ts$/;

const wordsOf = (text: string): readonly string[] => text.match(/\w+/g) ?? [];

/** The names in `{ a, type b, c as d }`, as they are called before or after `as`. */
function listed(text: string, side: 0 | -1): readonly string[] {
  const items = text.split(',').map((item) => wordsOf(item.replace(/^\W*type\s/, '')));
  return items.flatMap((words) => words.at(side) ?? []);
}

/** `path#name` for each name that a file takes from another one, also through `export *`. */
function usedNames(sources: readonly Source[]): ReadonlySet<string> {
  const stars = new Map(
    sources.map(({ path, text }) => [
      path,
      Array.from(text.matchAll(STAR), ([, from = '']) => posix.join(posix.dirname(path), from)),
    ]),
  );
  const used = new Set<string>();
  const use = (path: string, name: string): void => {
    used.add(`${path}#${name}`);
    for (const behind of stars.get(path) ?? []) use(behind, name);
  };
  for (const source of sources) {
    for (const { target, names } of importsOf(source)) {
      if (stars.has(target)) for (const name of takenBy(source, names)) use(target, name);
      // A file `*.lazy.ts` hands on whole modules, whose names are taken from the result of a call.
      const lazy = target.endsWith('.lazy.ts')
        ? sources.find(({ path }) => path === target)
        : undefined;
      for (const behind of lazy ? importsOf(lazy) : []) {
        for (const [, name = ''] of source.text.matchAll(/\.(\w+)/g)) use(behind.target, name);
      }
    }
  }
  return used;
}

/** The names that one import statement uses; `*` stands for all. */
function takenBy({ text }: Source, names: string): readonly string[] {
  // What `import()` gives can be taken apart anywhere in the file.
  if (names === '') return [...new Set(wordsOf(text))];
  const [, whole] = /\* as (\w+)/.exec(names) ?? [];
  if (whole === undefined) return listed(/\{(.*)\}/s.exec(names)?.[1] ?? '', 0);
  if (new RegExp(`(values|entries)\\(${whole}\\)|\\.\\.\\.${whole}\\b(?!\\.)`).test(text))
    return ['*'];
  return Array.from(
    text.matchAll(new RegExp(`\\b${whole}\\s*\\.(\\w+)`, 'g')),
    ([, name = '']) => name,
  );
}

/** One sentence for each finding, which says what to do. */
export function unusedExports(sources: readonly Source[]): readonly string[] {
  const used = usedNames(sources);
  return sources.flatMap(({ path, text }) => {
    const isUnused = (name: string): boolean =>
      !used.has(`${path}#${name}`) && !used.has(`${path}#*`);
    const at = (index: number): string => `${path}:${text.slice(0, index).split('\n').length}`;
    const found: string[] = [];
    for (const { 1: kind, 2: name = '', index } of text.matchAll(DECLARATION)) {
      if (!isUnused(name)) continue;
      const code = text.replace(/^\s*(\/\*|\*|\/\/).*$/gm, '');
      const declared = new RegExp(`^export [\\w* ]+? ${name}\\b`, 'gm');
      const usedHere = new RegExp(
        `(?<![\\w.]|typeof )${name}\\b|(\\.\\.\\.|(?<!TypeOf<)typeof )${name}\\b`,
      ).test(code.replace(declared, ''));
      // The type of a parameter or a result belongs to the interface of its file.
      if (usedHere && (kind === 'interface' || kind === 'type')) continue;
      found.push(
        usedHere
          ? `${at(index)}: only this file uses ${name}. Remove the word \`export\` before it.`
          : `${at(index)}: nothing uses ${name}. Delete it, or add it in the commit that uses it.`,
      );
    }
    for (const { 1: names = '', index } of text.matchAll(LIST)) {
      for (const name of listed(names, -1).filter(isUnused)) {
        found.push(`${at(index)}: no file imports ${name} from here. Remove it from this export.`);
      }
    }
    return found;
  });
}

/** `others` are texts that may name a file to run it, such as `package.json`. */
export function unusedFiles(sources: readonly Source[], others: string): readonly string[] {
  const imported = new Set(
    sources.flatMap((source) => importsOf(source).map(({ target }) => target)),
  );
  const isNamed = (path: string): boolean =>
    others.includes(path) ||
    sources.some((source) => {
      if (source.path === path || !source.text.includes(posix.basename(path))) return false;
      const near = posix.relative(posix.dirname(source.path), path);
      return [path, `'${near}'`, `'./${near}'`].some((name) => source.text.includes(name));
    });
  return sources
    .filter(
      ({ path }) =>
        /\.tsx?$/.test(path) && !ENTRY.test(path) && !imported.has(path) && !isNamed(path),
    )
    .map(
      ({ path }) =>
        `${path}: nothing imports or runs this file. Delete it, or add it in the commit that uses it.`,
    );
}
