/** Goal: the help of the built program fits a screen, and each command has examples that parse. */

import { execFileSync } from 'node:child_process';
import { readFileSync } from 'node:fs';
import { beforeAll, expect, it } from 'vitest';
import { checkGatewayFlags } from '../../src/cli/gateway-flags.ts';
import { type FlagKind, Flags, parseFlags } from '../../src/config/flag-syntax.ts';
import { buildProgram } from '../replay/agents.ts';
import { ROOT } from '../support/bundle.ts';

const printed = (...args: string[]): string =>
  execFileSync(process.execPath, [`${ROOT}/dist/main.js`, ...args], { encoding: 'utf8' });

interface Help {
  readonly command: string;
  readonly explanation: readonly string[];
  /** Without the words of the command. */
  readonly examples: readonly string[];
  readonly flags: readonly { name: string; kind: FlagKind; help: string }[];
}

let helps: readonly Help[];

beforeAll(async () => {
  await buildProgram();
  helps = printed('help', '-all')
    .split(/^Usage: mobius /m)
    .slice(1)
    .map((text) => ({
      command: text.slice(0, text.indexOf(' [flags]')),
      explanation: text.split('\n\nExamples:')[0]?.split('\n').slice(4) ?? [],
      examples: (/^Examples:\n\n((?:.+\n)+)/m.exec(text)?.[1]?.match(/.+/g) ?? []).map((line) =>
        line.slice('  mobius '.length + text.indexOf(' [flags]')),
      ),
      flags: [...text.matchAll(/^ {2}-([\w-]+)(?:=<(\w+)>)?\n +(.*)/gm)].map(
        ([, name = '', kind = 'bool', help = '']) => ({
          name,
          kind: (kind === 'value' ? 'list' : kind) as FlagKind,
          help,
        }),
      ),
    }));
});

it('--help teaches a dozen commands in 30 lines of 80 columns, and has every first word under a subject', () => {
  const lines = printed('--help').trimEnd().split('\n');
  expect(lines.length).toBeLessThanOrEqual(30);
  const taught = lines.filter((line) => /^ {2}[a-z].* {2}[A-Z]\w+ /.test(line));
  expect(taught.length).toBeGreaterThanOrEqual(12);
  expect(lines.filter((line) => line.length > 80)).toEqual([]);
  const groups = lines.flatMap((line) => /^ {2}([A-Z]\w+) +(.*)/.exec(line)?.slice(1) ?? []);
  const subjects = groups.filter((_, at) => at % 2 === 0);
  const words = groups.filter((_, at) => at % 2 === 1).flatMap((text) => text.split(', '));
  expect(subjects).toEqual([
    'Start',
    'Federation',
    'Calls',
    'Services',
    'Data',
    'Security',
    'Operate',
    'Diagnose',
  ]);
  expect(new Set(words)).toEqual(new Set(helps.map(({ command }) => command.split(' ')[0])));
});

it('every command has an example', () => {
  expect(helps.filter(({ examples }) => examples.length === 0)).toEqual([]);
  expect(printed('kv', 'put', '-h')).toContain('Examples:\n\n  mobius kv put shop/price 12\n');
});

it('the examples use only flags that their commands have', () => {
  const refused = helps.flatMap(({ examples, flags }) =>
    examples.filter(
      (line) => !parseFlags(flags, line.match(/(?:'[^']*'|"[^"]*"|\S)+/g) ?? [], 'several').ok,
    ),
  );
  expect(refused).toEqual([]);
});

it('the example of the built-in gateway has flags that go together', () => {
  const { flags = [], examples = [] } =
    helps.find(({ command }) => command === 'connect gateway') ?? {};
  const options = examples.map((line) => {
    const parsed = parseFlags(flags, line.trim().split(' '), 'several');
    return parsed.ok && checkGatewayFlags(new Flags(parsed.flags));
  });
  expect(options).toEqual([{ kind: 'mesh', registers: true }]);
});

it('the manual has the current help of all commands (npm run readme writes it)', () => {
  const page = readFileSync(`${ROOT}/docs/reference/commands.md`, 'utf8');
  expect(page).toBe(printed('help', '-markdown'));
});

it('an explanation fits 80 columns', () => {
  const lines = helps.flatMap(({ explanation }) => explanation);
  expect(lines).toContain(
    '  Use -force only if the primary is lost: what the new one has not replicated',
  );
  expect(lines.filter((line) => line.length > 80)).toEqual([]);
});

it('the build has found every first word, so that each loads only its own modules', () => {
  const env = { ...process.env, COMP_LINE: 'mobius ' };
  const found = execFileSync(process.execPath, [`${ROOT}/dist/main.js`], { env, encoding: 'utf8' });
  const words = new Set(helps.map(({ command }) => command.split(' ')[0]));
  expect(new Set(found.trimEnd().split('\n'))).toEqual(words);
});

it('a command explains itself, and lists its own flags before those of the connection', () => {
  expect(printed('federation', 'promote', '-h')).toMatch(
    /\n {2}Use -force only if.*Examples:.*Flags:.*-yes\n.*Flags of the connection:.*-token=/s,
  );
});

it('no description of a flag leans on the flag before it', () => {
  const leaning = helps.flatMap(({ command, flags }) =>
    flags
      .filter(({ help }) => /^(The same|Its|Their|Of)\b/.test(help))
      .map(({ name }) => `${command} -${name}`),
  );
  expect(leaning).toEqual([]);
});
