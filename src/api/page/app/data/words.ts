/** Numbers, times and commands as the page writes them. */

/** `1 server`, `2,000 servers` */
export function counted(count: number, one: string, many = `${one}s`): string {
  return `${String(count).replace(/\B(?=(\d{3})+$)/g, ',')} ${count === 1 ? one : many}`;
}

/** `12 s`, `3 min`, `5 h`, `40 days` */
export function span(ms: number): string {
  const seconds = Math.max(0, Math.floor(ms / 1000));
  if (seconds < 100) return `${seconds} s`;
  if (seconds < 100 * 60) return `${Math.round(seconds / 60)} min`;
  if (seconds < 48 * 3600) return `${Math.round(seconds / 3600)} h`;
  return counted(Math.round(seconds / 86_400), 'day');
}

/** Characters that a terminal acts on or hides when they are pasted; a line feed is none. */
export const UNPASTABLE = /[^\P{C}\n]/u;

/** A word for a POSIX shell. */
export function quoted(word: string): string {
  if (/^[\w@%+:,./-][\w@%+=:,./-]*$/.test(word)) return word;
  const whole = `'${word.replaceAll("'", "'\\''")}'`;
  return whole.replace(new RegExp(`${UNPASTABLE.source}+`, 'gu'), (hidden) => {
    const octal = [...new TextEncoder().encode(hidden)].map((byte) => `\\${byte.toString(8)}`);
    return `'"$(printf '${octal.join('')}')"'`;
  });
}

/** A `mobius` command for a POSIX shell. Words that are `false` or `undefined` are left out. */
export function commandLine(...words: readonly (string | false | undefined)[]): string {
  const given = words.filter((word) => typeof word === 'string');
  return ['mobius', ...given.map(quoted)].join(' ');
}

/** By code units, which is many times faster than `localeCompare`. */
export function byText(a: string, b: string): number {
  return a < b ? -1 : a > b ? 1 : 0;
}
