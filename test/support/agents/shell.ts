/** Pastes lines into a real shell, in an empty directory, with programs that only report. */

import { spawnSync } from 'node:child_process';
import { existsSync, mkdtempSync, readdirSync, rmSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import * as fc from 'fast-check';

export const SHELLS = ['/bin/sh', '/bin/bash', '/bin/zsh'].filter((path) => existsSync(path));

/** What escapes its quotes makes the file `made`. */
const CHOSEN = [
  ...[
    `x;touch\${IFS}made`,
    '$(touch made)',
    '`touch made`',
    '>made',
    'a|touch made',
    '&touch made',
  ],
  ...[
    "';touch made;'",
    '";touch made;"',
    "\\';touch made;'",
    '" on a. Run "mobius leave',
    "$'\\41'",
  ],
  ...[
    'a\ntouch made',
    'a\n',
    '\n\n',
    'a\r\n',
    '\u001b[201~\u001b[2J',
    '\t',
    '\u0003',
    '\u202egnp',
    '\u2028',
  ],
  ...[
    '-',
    '--',
    '-yes',
    '-id=other',
    '!!',
    '#a',
    '~',
    '=ls',
    '*',
    '{a,b}',
    'a b',
    'a\\',
    '$',
    '%s',
    'NAME',
    'é😀',
  ],
];

export const HOSTILE_NAMES: readonly string[] = [
  ...CHOSEN,
  ...(
    await fc.sample(fc.array(fc.constantFrom(...CHOSEN), { minLength: 2, maxLength: 4 }), {
      seed: 1,
      numRuns: 25,
    })
  ).map((pieces) => pieces.join('')),
];

const PROGRAMS = ['mobius', 'consul', 'curl', 'ip', 'node', 'openssl'];

/** `calls`: each program with its arguments. `files`: what is in the directory afterwards. */
export function pasted(lines: readonly string[], shell = '/bin/sh') {
  const cwd = mkdtempSync(join(tmpdir(), 'mobius-shell-'));
  const reporters = PROGRAMS.map(
    (name) => `${name}() { printf '%s\\0' ${name} "$@" END-OF-CALL; }`,
  );
  try {
    const input = [...reporters, 'touch() { : > "$1"; }', ...lines, ''].join('\n');
    const { stdout } = spawnSync(shell, [], { cwd, input, env: { PATH: cwd }, encoding: 'utf8' });
    const calls = stdout.split('\0END-OF-CALL\0').slice(0, -1);
    return { calls: calls.map((call) => call.split('\0')), files: readdirSync(cwd) };
  } finally {
    rmSync(cwd, { recursive: true });
  }
}
