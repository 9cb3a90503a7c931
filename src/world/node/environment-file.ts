/**
 * Finds what systemd's next start would take from the unit's `EnvironmentFile`, which may have been
 * edited since this process began. The trial before a restart runs with that.
 */

import { readFile, stat } from 'node:fs/promises';
import { codeOf } from '../errors.ts';

export interface EnvironmentChange {
  readonly environment: Readonly<Record<string, string>>;
  /** Variables that this process has from the file, and that the file no longer has. */
  readonly removed: readonly string[];
}

/**
 * A comment, or a name and its value. The value has quoted parts, which may span lines, and then plain text.
 * Short input: a file that only root can write.
 */
const ENTRY =
  /^[ \t]*(?:[#;].*|(\w+)[ \t]*=[ \t]*((?:(?:'[^']*'|"(?:[^"\\]|\\[\s\S])*")[ \t]*)*)((?:[^\\\n]|\\[\s\S])*))/gm;
/** Short input: as above. */
const QUOTED = /'([^']*)'|"((?:[^"\\]|\\[\s\S])*)"/g;

/** Follows `EnvironmentFile` in systemd.exec(5). Like systemd, it skips the lines that assign nothing. */
export function parseEnvironmentFile(text: string): Record<string, string> {
  const unescaped = (part: string, escapes: RegExp) =>
    part.replace(escapes, (_, next: string) => (next === '\n' ? '' : next));
  const entries = [...text.matchAll(ENTRY)].flatMap(([, name, quoted = '', plain = '']) => {
    const parts = [...quoted.matchAll(QUOTED)].map(
      ([, single, double = '']) => single ?? unescaped(double, /\\(["\\`$\n])/g),
    );
    const value = parts.join('') + unescaped(plain.trimEnd(), /\\([\s\S])/g);
    return name === undefined ? [] : [[name, value] as const];
  });
  return Object.fromEntries(entries);
}

/** Call this at the start. The function that it returns rejects if an edit cannot be read. */
export function followEnvironmentFile(path: string): () => Promise<EnvironmentChange> {
  const look = async () => {
    const changedMs = await stat(path).then(({ mtimeMs }) => mtimeMs, codeOf);
    // Only root can read a file of mode 600. That is reported below, if it matters.
    const variables = await readFile(path, 'utf8').then(parseEnvironmentFile, () => undefined);
    return { changedMs, variables: changedMs === 'ENOENT' ? {} : variables };
  };
  const atStart = look();
  return async () => {
    const [before, now] = await Promise.all([atStart, look()]);
    if (before.changedMs === now.changedMs) return { environment: {}, removed: [] };
    const environment = now.variables;
    if (environment === undefined) {
      throw new Error(
        `${path} was edited, and the node may not read it to try it. Give that file the group of the node's user and the mode 640`,
      );
    }
    const names = Object.keys(before.variables ?? {});
    return { environment, removed: names.filter((name) => !(name in environment)) };
  };
}
