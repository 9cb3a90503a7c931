/**
 * The hosts on which the commands of the manual run.
 *
 * A host is a directory and a loopback address: 10.1.0.11 stands for 127.x.1.11, and so does
 * `east-1.example.com`. The HTTP API, at 127.0.0.1 in the manual, is at the host's own address
 * here, and `scp` copies between the directories.
 */

import {
  appendFileSync,
  mkdirSync,
  readdirSync,
  readFileSync,
  rmSync,
  symlinkSync,
  writeFileSync,
} from 'node:fs';
import { join } from 'node:path';
import { type CommandStep, type Step, unmet } from './manual-pages.ts';
import {
  BUNDLE,
  hasEnded,
  killProgram,
  NETWORK,
  type Program,
  pause,
  startCommand,
  temporaryFolder,
  until,
} from './program.ts';

/** Time limit for one promised output; the slowest are members that are reaped. */
const PROMISE_MS = 90_000;
const POLL_MS = 50;
const RETRY_MS = 500;

/** Hosts without an address run no agent. */
const ADDRESSES: Readonly<Record<string, string>> = {
  'east-1': '10.1.0.11',
  'east-2': '10.1.0.12',
  'east-3': '10.1.0.13',
  'east-4': '10.1.0.14',
  'app-1': '10.1.0.20',
  'west-1': '10.2.0.11',
  'west-2': '10.2.0.12',
  'shop-1': '10.2.0.31',
  'shop-2': '10.2.0.32',
  'shop-3': '10.2.0.33',
  spare: '10.2.0.34',
  'hq-1': '10.1.0.30',
  'kiosk-1': '10.2.0.41',
  'kiosk-2': '10.2.0.42',
  admin: '',
  backup: '',
};

interface Terminal {
  readonly host: string;
  readonly isNode: boolean;
  readonly program: Program;
}

export class ManualHosts {
  readonly #folder = temporaryFolder();
  readonly #offset: number;
  /** The `export` lines that each host has seen, which later commands run under. */
  readonly #exports = new Map<string, string>();
  readonly #terminals = new Set<Terminal>();

  /**
   * `offset` is added to the third byte of each address, so that two sets can run at once.
   * `command` is what `mobius` stands for.
   */
  constructor(offset: number, command: readonly string[] = [process.execPath, BUNDLE]) {
    this.#offset = offset;
    const { path } = this.#folder;
    mkdirSync(join(path, 'bin'));
    const program = (name: string, text: string): void =>
      writeFileSync(join(path, 'bin', name), `#!/bin/bash\n${text}\n`, { mode: 0o755 });
    program(
      'mobius',
      `if [ "$1" = agent ]; then shift; set -- agent "-client=$HOST_ADDRESS" "$@"; fi\n` +
        `exec ${command.map((word) => `'${word}'`).join(' ')} "$@"`,
    );
    program(
      'scp',
      'for file; do\n' +
        `  [[ $file = *:* ]] && name=\${file#*:} && file="${path}/\${file%%:*}/\${name#mobius/}"\n` +
        '  files+=("$file")\n' +
        `done\nexec cp "\${files[@]}"`,
    );
    for (const [host, address] of Object.entries(ADDRESSES)) {
      mkdirSync(join(path, host));
      if (address !== '') symlinkSync(host, join(path, this.#here(address)));
    }
  }

  /** Rejects with the place in the manual if the step fails, or does not print what it promises. */
  async follow(step: Step): Promise<void> {
    if (step.kind === 'loss') return this.#lose(step.hosts);
    const { host, commands } = step;
    if (commands.includes('# after Ctrl-C')) await this.#interrupt(step);
    if (/^export [^\n]*$/.test(commands)) {
      this.#exports.set(host, `${this.#exports.get(host) ?? ''}${commands}\n`);
    } else if (/#.* keeps running$/.test(commands)) await this.#leaveRunning(step);
    else await this.#repeatUntilShown(step);
  }

  /** Ends all processes. Those that a page has started in the background have files with their IDs. */
  async close(): Promise<void> {
    await Promise.all([...this.#terminals].map(({ program }) => killProgram(program)));
    const killed: number[] = [];
    for (const folder of Object.keys(ADDRESSES).map((host) => this.#folderOf(host))) {
      for (const name of readdirSync(folder).filter((file) => file.endsWith('.pid'))) {
        try {
          const pid = Number(readFileSync(join(folder, name), 'utf8'));
          process.kill(pid, 'SIGKILL');
          killed.push(pid);
        } catch {
          // It has already ended, as the page says.
        }
      }
    }
    await until('the end of the background processes', PROMISE_MS, () => killed.every(hasEnded));
    if (process.env['MOBIUS_INTEROP_KEEP'] === undefined) this.#folder.remove();
  }

  async #repeatUntilShown(step: CommandStep): Promise<void> {
    const end = Date.now() + PROMISE_MS;
    const wantedCode = Number(/# exits with (\d+)$/.exec(step.commands)?.[1] ?? 0);
    // A removal works only once, so the output of its first try says what is wrong.
    let first: readonly string[] | undefined;
    for (;;) {
      const { lines, ended } = this.#start(step, step.commands);
      const { code } = await ended;
      const missing = unmet({ ...step, shows: step.shows.map((line) => this.#here(line)) }, lines);
      if (code === wantedCode && missing.length === 0) return this.#transcribe(step, lines);
      first ??= lines;
      if (step.shows.length === 0 || Date.now() > end) {
        const what = `exit ${code}, missing ${JSON.stringify(missing)}, at first ${JSON.stringify(first)}`;
        throw failure(step, what, [...this.#logOf(step.host), ...lines]);
      }
      await pause(RETRY_MS);
    }
  }

  /** Saves the output with the manual's addresses, so that an author can paste it into the page. */
  #transcribe({ place, host, commands }: CommandStep, lines: readonly string[]): void {
    const file = process.env['MOBIUS_MANUAL_OUTPUT'];
    if (file === undefined) return;
    const output = lines
      .join('\n')
      .replace(
        new RegExp(`\\b${NETWORK}\\.(\\d+)\\.`, 'g'),
        (_, third: string) => `10.${Number(third) - this.#offset}.0.`,
      );
    appendFileSync(file, `# ${place}\n${host}$ ${commands}\n${output}\n`);
  }

  /** As a reader would, waits until a node says that it is ready. */
  async #leaveRunning(step: CommandStep): Promise<void> {
    const program = this.#start(step, `exec ${step.commands}`);
    const isNode = step.commands.startsWith('mobius start');
    this.#terminals.add({ host: step.host, isNode, program });
    const end = Date.now() + PROMISE_MS;
    while (isNode && !program.lines.some((line) => line.includes('"ready"'))) {
      if (program.child.exitCode !== null || Date.now() > end) {
        throw failure(step, 'the node is not ready', program.lines);
      }
      await pause(POLL_MS);
    }
  }

  async #interrupt(step: CommandStep): Promise<void> {
    const terminal = [...this.#terminals].find(({ host, isNode }) => isNode && host === step.host);
    if (terminal === undefined) throw failure(step, 'no node runs there', []);
    this.#terminals.delete(terminal);
    terminal.program.child.kill('SIGINT');
    await terminal.program.ended;
  }

  async #lose(hosts: readonly string[]): Promise<void> {
    const lost = [...this.#terminals].filter(({ host }) => hosts.includes(host));
    for (const terminal of lost) this.#terminals.delete(terminal);
    await Promise.all(lost.map(({ program }) => killProgram(program)));
    for (const host of hosts) {
      rmSync(this.#folderOf(host), { recursive: true });
      mkdirSync(this.#folderOf(host));
    }
  }

  #logOf(host: string): readonly string[] {
    return [...this.#terminals].flatMap((one) => (one.host === host ? one.program.lines : []));
  }

  #start({ host }: CommandStep, commands: string): Program {
    const address = this.#here(ADDRESSES[host] ?? '');
    const script = this.#here(commands).replaceAll('127.0.0.1:8500', `${address}:8500`);
    const environment = {
      ...process.env,
      PATH: `${join(this.#folder.path, 'bin')}:${process.env['PATH']}`,
      HOST_ADDRESS: address,
      CONSUL_HTTP_ADDR: `${address}:8500`,
    };
    const args = ['-e', '-c', (this.#exports.get(host) ?? '') + script];
    return startCommand('sh', args, environment, this.#folderOf(host));
  }

  #folderOf(host: string): string {
    if (ADDRESSES[host] === undefined) throw new Error(`no host is called ${host}`);
    return join(this.#folder.path, host);
  }

  #here(text: string): string {
    return text
      .replace(/\b([\w-]+)\.example\.com\b/g, (name, host: string) => ADDRESSES[host] ?? name)
      .replace(
        /\b10\.([12])\.0\.(\d+)\b/g,
        (_, third: string, fourth: string) =>
          `${NETWORK}.${Number(third) + this.#offset}.${fourth}`,
      );
  }
}

function failure({ place, host }: CommandStep, what: string, lines: readonly string[]): Error {
  return new Error(`${place} on ${host}: ${what} in:\n${lines.slice(-60).join('\n')}`);
}
