/** Command lines to copy into a POSIX shell. Every name and value stays one literal word. */

import { commandLine, mobius } from '../../../../base/shell/command.ts';
import { quoted, UNPASTABLE } from '../../../../base/shell/words.ts';

export function command(...parts: Parameters<typeof mobius>): string {
  return commandLine(mobius(...parts));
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

/** The same for a text that is stored as it is, and so must get no line feed that it lacks. */
export function withExactInput(line: string, text: string): string {
  return text.endsWith('\n') ? withInput(line, text) : `printf %s ${quoted(text)} | ${line}`;
}

export function intoFile(line: string, file: string): string {
  return `${line} > ${quoted(file)}`;
}

/** For the few writes that no command offers. It uses the variables that the commands use. */
export function curlPut(path: string, body: string): string {
  const token = '-H "X-Consul-Token: $CONSUL_HTTP_TOKEN"';
  const address = `"\${CONSUL_HTTP_ADDR:-127.0.0.1:8500}"${quoted(path)}`;
  return `curl -fsS -X PUT ${token} ${address}${body && ` --data ${quoted(body)}`}`;
}
