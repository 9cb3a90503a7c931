/** Command lines to copy into a POSIX shell. Every name and value stays one literal word. */

type FlagValue = string | number | boolean | undefined | readonly string[];

/** Characters that a terminal acts on or hides when they are pasted; a line feed is none. */
export const UNPASTABLE = /[^\P{C}\n]/u;

function shellWord(word: string): string {
  if (/^[\w@%+:,./-][\w@%+=:,./-]*$/.test(word)) return word;
  const quoted = `'${word.replaceAll("'", "'\\''")}'`;
  return quoted.replace(new RegExp(`${UNPASTABLE.source}+`, 'gu'), (hidden) => {
    const octal = [...new TextEncoder().encode(hidden)].map((byte) => `\\${byte.toString(8)}`);
    return `'"$(printf '${octal.join('')}')"'`;
  });
}

/** Flags that are `undefined`, `false` or empty are left out; a list repeats its flag. */
export function command(
  name: string,
  flags: Readonly<Record<string, FlagValue>>,
  ...operands: readonly string[]
): string {
  const given = Object.entries(flags).flatMap(([flag, value]) => {
    if (value === undefined || value === false || value === '') return [];
    if (value === true) return [`-${flag}`];
    return [value].flat().map((one) => `-${flag}=${shellWord(String(one))}`);
  });
  const end = operands.some((operand) => /^-./s.test(operand)) ? ['--'] : [];
  return ['mobius', name, ...given, ...end, ...operands.map(shellWord)].join(' ');
}

/** Gives the text to the standard input of the command, with a line feed at its end. */
export function withInput(line: string, text: string): string {
  const body = text.replace(/\n$/, '');
  if (UNPASTABLE.test(body)) return `printf '%s\\n' ${shellWord(body)} | ${line}`;
  const lines = new Set(body.split('\n'));
  let end = 'EOF';
  for (let count = 1; lines.has(end); count++) end = `EOF${count}`;
  return `${line} <<'${end}'\n${body}\n${end}`;
}

export function intoFile(line: string, file: string): string {
  return `${line} > ${shellWord(file)}`;
}

/** For the few writes that no command offers. It uses the variables that the commands use. */
export function curlPut(path: string, body: string): string {
  const token = '-H "X-Consul-Token: $CONSUL_HTTP_TOKEN"';
  const address = `"\${CONSUL_HTTP_ADDR:-127.0.0.1:8500}"${shellWord(path)}`;
  return `curl -fsS -X PUT ${token} ${address} --data ${shellWord(body)}`;
}
