// Goal: what people write in shell scripts works under mobius as it does under a real Consul, as the
// program of a check, of a watch and of `lock`. Both run the same table, and the results are compared.

import { existsSync, mkdirSync, readFileSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { afterAll, beforeAll, describe, expect, test } from 'vitest';
import { consulPeer, pathOr } from '../peers/find.ts';
import {
  BUNDLE,
  killProgram,
  NETWORK,
  type Program,
  startCommand,
  temporaryFolder,
  until,
} from '../program.ts';
import { LONE_SERVER, realAgent } from '../real-agent.ts';

const consul = pathOr('shell idioms beside Consul', consulPeer());
const LIMIT_MS = 120_000;

/** `$SEEN` names a file for what an idiom has found out, since nobody sees the output of a handler. */
const IDIOMS: readonly string[] = [
  'echo fine',
  'printf "no line end"',
  'echo fine >&2',
  'echo fine >/dev/stderr',
  'echo fine >/dev/stdout',
  'echo fine >>/dev/stderr',
  'echo fine >/dev/fd/2',
  'echo fine >/proc/self/fd/1',
  'echo fine | tee /dev/stderr',
  'echo fine | dd of=/dev/stdout status=none',
  'echo fine | awk \'{ print > "/dev/stderr" }\'',
  'echo fine | sed -n "w /dev/stderr"',
  'echo fine | cp /dev/stdin /dev/stdout',
  'echo 1; echo 2 >&2; echo 3; echo 4 >&2; echo 5',
  'exec 2>&1; echo fine >&2',
  'exec >/dev/null 2>&1; echo unseen',
  'exec >&- 2>&-; true',
  'exec 3>&1; x=$(echo out; echo past >&3); echo "$x"',
  'grep -c Key /dev/stdin >"$SEEN" || true',
  'cat /dev/stdin | wc -l >"$SEEN"',
  'cat >/dev/null; cat /dev/stdin | wc -c >"$SEEN"',
  'wc -l </dev/fd/0 >"$SEEN"',
  'if read -r line; then echo line; else echo none; fi >"$SEEN"',
  'head -c 2 >"$SEEN"',
  'exec <&-; echo closed',
  'test -t 0 || test -t 1 || echo "no terminal"',
  'for kind in p S c; do if test -$kind /dev/stdin; then echo $kind; fi; done >"$SEEN"',
  'yes | head -n 2',
  'head -c 300000 /dev/zero | wc -c',
  'bash -c "cat <(echo fine)"',
  'trap "echo last" EXIT; echo first',
  '(echo job) & wait',
  'nohup true </dev/null >/dev/null 2>&1 &',
  'umask >"$SEEN"',
  'echo warning; exit 1',
  'echo critical >&2; exit 2',
];

const folder = temporaryFolder();
const agents: Program[] = [];

/** One of the two programs, with its agent. */
class Side {
  readonly #program: readonly string[];
  readonly #address: string;
  readonly #folder: string;

  constructor(name: string, address: string, program: string | null) {
    this.#program = program === null ? [process.execPath, BUNDLE] : [program];
    this.#address = address;
    this.#folder = join(folder.path, name);
    mkdirSync(this.#folder);
    const checks = IDIOMS.map((_, at) => {
      return { id: `${at}`, name: `${at}`, interval: '2s', args: [this.#script('check', at)] };
    });
    const watches = IDIOMS.map((_, at) => {
      return { type: 'key', key: 'watched', args: [this.#script('handler', at)] };
    });
    const settings = { ...LONE_SERVER, enable_local_script_checks: true, checks, watches };
    const dataDir = join(this.#folder, 'data');
    agents.push(realAgent({ consul: program, node: name, address, dataDir, settings }));
  }

  /** A script that runs the idiom once, records its exit code, and from then on waits. */
  #script(role: string, at: number): string {
    const path = join(this.#folder, `${role}-${at}`);
    const lines = [
      '#!/bin/sh',
      // The first call of a handler is for the key that does not exist yet.
      role === 'handler' ? `test -e ${path}.called || exec touch ${path}.called` : '',
      `test -e ${path}.code && exec sleep 20`,
      `export SEEN=${path}.seen`,
      `(set -e\n${IDIOMS[at]}\n)`,
      `code=$?; echo $code >${path}.part; mv ${path}.part ${path}.code; exit $code`,
    ];
    writeFileSync(path, `${lines.join('\n')}\n`, { mode: 0o755 });
    return path;
  }

  async #results(role: string, more: (at: number) => object = () => ({})) {
    const path = (at: number, ending: string) => join(this.#folder, `${role}-${at}.${ending}`);
    const read = (file: string) => (existsSync(file) ? readFileSync(file, 'utf8') : null);
    await until(`each ${role}`, LIMIT_MS, () => IDIOMS.every((_, at) => read(path(at, 'code'))));
    return IDIOMS.map((idiom, at) => {
      return { idiom, code: read(path(at, 'code')), seen: read(path(at, 'seen')), ...more(at) };
    });
  }

  async #api(path: string, init?: RequestInit): Promise<Response | undefined> {
    return fetch(`http://${this.#address}:8500/v1/${path}`, init).catch(() => undefined);
  }

  async checks() {
    let checks: Record<string, { readonly Status: string; readonly Output: string }> = {};
    await this.#results('check');
    await until('the results of all checks', LIMIT_MS, async () => {
      checks = JSON.parse((await (await this.#api('agent/checks'))?.text()) ?? '{}');
      const hasRun = (at: number) => checks[at]?.Status !== 'critical' || checks[at].Output !== '';
      return IDIOMS.every((_, at) => at in checks && hasRun(at));
    });
    return this.#results('check', (at) => ({ is: checks[at]?.Status, says: checks[at]?.Output }));
  }

  async handlers() {
    const wasCalled = (at: number) => existsSync(join(this.#folder, `handler-${at}.called`));
    await until('the first calls', LIMIT_MS, () => IDIOMS.every((_, at) => wasCalled(at)));
    const write = () => this.#api('kv/watched', { method: 'PUT', body: 'changed' });
    await until('the write', LIMIT_MS, async () => (await write())?.ok === true);
    return this.#results('handler');
  }

  /** One `lock` runs all idioms in turn, with the outputs that a shell's pipe gives it. */
  async locked() {
    const scripts = IDIOMS.map((_, at) => this.#script('lock', at)).join('; ');
    const lock = [...this.#program, 'lock', `-http-addr=${this.#address}:8500`, 'idioms'];
    const piped = startCommand('sh', ['-c', '"$@" 2>&1 | cat', 'sh', ...lock, `${scripts}; true`]);
    await piped.ended;
    return { output: piped.lines, results: await this.#results('lock') };
  }
}

describe.skipIf(consul === null)('shell idioms work as under Consul', () => {
  let ours: Side;
  let theirs: Side;

  beforeAll(() => {
    ours = new Side('mobius', `${NETWORK}.71.1`, null);
    theirs = new Side('consul', `${NETWORK}.71.2`, consul);
  });

  afterAll(async () => {
    await Promise.all(agents.map(killProgram));
    folder.remove();
  });

  test.each(['checks', 'handlers', 'locked'] as const)('%s', async (role) => {
    const [found, expected] = await Promise.all([ours[role](), theirs[role]()]);
    expect(found).toEqual(expected);
    expect(JSON.stringify(found)).not.toContain('No such device');
  });
});
