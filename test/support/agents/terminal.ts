/** A terminal that records its output, and a reader of recorded command runs. */

import { readFileSync } from 'node:fs';
import type { Command, Terminal } from '../../../src/cli/command.ts';
import { runCommandLine } from '../../../src/cli/run.ts';

export interface MemoryTerminal extends Terminal {
  readonly stdout: () => string;
  readonly stderr: () => string;
}

export function createMemoryTerminal(
  environment: Readonly<Record<string, string | undefined>> = {},
  input = '',
): MemoryTerminal {
  let stdout = '';
  let stderr = '';
  return {
    out: (text) => {
      stdout += text;
    },
    err: (text) => {
      stderr += text;
    },
    environment,
    readInput: async () => Buffer.from(input),
    stdout: () => stdout,
    stderr: () => stderr,
  };
}

export interface RecordedRun {
  readonly command: string;
  readonly exit: number;
  readonly stdout: string;
  readonly stderr: string;
}

const ADVICE =
  /^(Replaced: |Nothing was changed: |Intentions decide on new|No agent runs there|Saved the present state\.).*\n?/gm;

/** The sentences on who gains or loses a call. */
const EFFECT =
  /^((\S+|every other caller) (gains|loses) \S+\.$|Their open calls end too|The denial \S+ => ).*\n?/gm;

/** Standard error without what mobius adds to the texts of Consul, whose own is `recorded`. */
export function withoutAdvice(stderr: string, recorded = ''): string {
  const said = stderr.replace(ADVICE, '').replace(EFFECT, '');
  return recorded.includes('[usage') ? said : said.replace(/\nUsage: [\s\S]*/, '');
}

/** The result of a command, to be compared with the `recorded` standard error of Consul. */
export function asRecorded<Seen extends { readonly stderr: string }>(
  seen: Seen,
  recorded = '',
): Seen {
  return { ...seen, stderr: withoutAdvice(seen.stderr, recorded).trimEnd() };
}

const MISSED = { exit: 1, stdout: '', stderr: '' };
const STRAY_ADVICE =
  'Join a value to its flag with "=", and quote one that has spaces. Nothing was changed.\n';

/** The recorded lines that mobius refuses on purpose, or for an earlier reason. They replace Consul's result. */
const REFUSED: Readonly<Record<string, Partial<RecordedRun>>> = {
  'consul kv delete nothing': MISSED,
  'consul services deregister -id=nope': MISSED,
  'consul acl auth-method delete -name zz': MISSED,
  'config-delete-missing': MISSED,
  "consul acl policy update -id global-management -rules ''": {
    stderr:
      '-rules is empty. Is a variable not set? Give it a value, or leave the flag out. Nothing was changed.\n',
  },
  'consul acl set-agent-token a b c': {
    stderr: `Too many arguments: this command takes two arguments, and would ignore "c". ${STRAY_ADVICE}`,
  },
  'consul logout x': {
    stderr: `Too many arguments: this command takes no arguments, and would ignore "x". ${STRAY_ADVICE}`,
  },
};

/** Reads `test/vectors/cli/<name>.txt`: the output of the real Consul. */
export function readRecordedRun(name: string): RecordedRun {
  return recordedRun(name, readVector(name));
}

/** Reads a file with several recorded runs. */
export function readRecordedRuns(name: string): readonly RecordedRun[] {
  return readVector(name)
    .split(/^(?=\$ consul )/m)
    .map((text) => recordedRun(name, text));
}

/** Go's error for bad base64 names an offset, and ours does not. */
export function withoutOffsets(recorded: string): string {
  return recorded.replaceAll(/(?<=illegal base64 data) at input byte \d+/g, '');
}

function readVector(name: string): string {
  return withoutOffsets(
    readFileSync(new URL(`../../vectors/cli/${name}.txt`, import.meta.url), 'utf8'),
  );
}

function recordedRun(name: string, text: string): RecordedRun {
  const found = /^\$ (.*)\n\[exit (\d+)\]\n\[stdout\]\n([\s\S]*?)(?:\[stderr\]\n([\s\S]*))?$/.exec(
    text,
  );
  if (found === null) throw new Error(`${name}: not a recorded run`);
  return {
    command: found[1] as string,
    exit: Number(found[2]),
    stdout: found[3] ?? '',
    stderr: found[4] ?? '',
    ...(REFUSED[name] ?? REFUSED[found[1] as string]),
  };
}

/** Runs a command line as from a shell, with or without `consul` in front. */
export async function runLine(
  commands: readonly Command[],
  line: string,
  environment: Readonly<Record<string, string | undefined>>,
  input = '',
) {
  const args = [...line.matchAll(/([^\s"']*)(?:"([^"]*)"|'([^']*)')?/g)]
    .map(([, plain = '', double = '', single = '']) => plain + double + single)
    .filter((word, at) => word !== '' && !(at === 0 && word === 'consul'));
  const terminal = createMemoryTerminal(environment, input);
  const exit = await runCommandLine('consul', commands, args, terminal);
  return { exit, stdout: terminal.stdout(), stderr: terminal.stderr().trimEnd() };
}
