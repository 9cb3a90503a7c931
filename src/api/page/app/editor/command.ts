/** Command lines to copy into a POSIX shell. Every name and value stays one literal word. */

import { quoted, UNPASTABLE } from '../data/words.ts';

type FlagValue = string | number | boolean | undefined | readonly string[];

/** Flags that are `undefined`, `false` or empty are left out; a list repeats its flag. */
export function command(
  name: string,
  flags: Readonly<Record<string, FlagValue>>,
  ...operands: readonly string[]
): string {
  const given = Object.entries(flags).flatMap(([flag, value]) => {
    if (value === undefined || value === false || value === '') return [];
    if (value === true) return [`-${flag}`];
    return [value].flat().map((one) => `-${flag}=${quoted(String(one))}`);
  });
  const end = operands.some((operand) => /^-./s.test(operand)) ? ['--'] : [];
  return ['mobius', name, ...given, ...end, ...operands.map(quoted)].join(' ');
}

/** Gives the text to the standard input of the command, with a line feed at its end. */
export function withInput(line: string, text: string): string {
  const body = text.replace(/\n$/, '');
  if (UNPASTABLE.test(body)) return `printf '%s\\n' ${quoted(body)} | ${line}`;
  const lines = new Set(body.split('\n'));
  let end = 'EOF';
  for (let count = 1; lines.has(end); count++) end = `EOF${count}`;
  return `${line} <<'${end}'\n${body}\n${end}`;
}

export function intoFile(line: string, file: string): string {
  return `${line} > ${quoted(file)}`;
}

/** For the few writes that no command offers. It uses the variables that the commands use. */
export function curlPut(path: string, body: string): string {
  const token = '-H "X-Consul-Token: $CONSUL_HTTP_TOKEN"';
  const address = `"\${CONSUL_HTTP_ADDR:-127.0.0.1:8500}"${quoted(path)}`;
  return `curl -fsS -X PUT ${token} ${address} --data ${quoted(body)}`;
}
