/** A host of real processes, with its own network address, disk, clock and `/etc`. */

import { type ChildProcess, spawn } from 'node:child_process';
import { mkdirSync, symlinkSync, writeFileSync } from 'node:fs';
import { constants } from 'node:os';
import { join } from 'node:path';
import { createInterface } from 'node:readline';
import { MINUTE_MS, SECOND_MS } from '../../../../src/base/time.ts';
import { BUNDLE } from '../../../interop/program.ts';
import { storyTime, Violation } from '../scene.ts';
import type {
  Answer,
  Files,
  Host,
  Outcome,
  Process,
  Request,
  RunningCommand,
  Undo,
} from '../stage.ts';
import { KILLED } from '../stage.ts';
import { Disk } from './disk.ts';
import { Namespaces } from './namespaces.ts';
import { ALL_HOSTS, type Network, RESOLVER } from './network.ts';
import { signalAll } from './processes.ts';

/** The operator has given up on a command by then. */
const COMMAND_MS = 6 * MINUTE_MS;
/** How a node or a command reports an error that no code has caught, and a node that of a child. */
const CRASH = /^==> Crashed|a child process is replaced.*\\n {4}at /;

/** What the hosts of a seed share. */
export interface Surroundings {
  readonly folder: string;
  readonly network: Network;
  readonly residentProgram: string;
  /** The library of `clock-shift.c`; absent if clocks do not jump. */
  readonly clockLibrary: string | undefined;
  readonly canHang: boolean;
  nowMs(): number;
  /** Ends the play. */
  fail(error: unknown): void;
}

/** A run of `mobius`. */
interface Run {
  /** Absent until the host lets it begin. */
  child?: ChildProcess;
  readonly ended: Promise<Outcome>;
  output(): string;
  /** As SIGKILL, for it and its children. */
  kill(): void;
}

export class RealHost implements Host {
  readonly name: string;
  readonly address: string;
  readonly home: string;
  readonly files: Files;
  /** Its commands, and all that its processes have printed, with the times of the story. */
  readonly log: string[] = [];
  /** The release that is installed. A node that runs keeps its own until it is started again. */
  program: string;
  readonly #around: Surroundings;
  readonly #namespaces: Namespaces;
  readonly #disk: Disk;
  readonly #ports = new Set<number>();
  readonly #runs = new Set<Run>();
  #node: Run | undefined;
  /** The last of the steps that change the host. They take time, and happen one after the other. */
  #lastStep: Promise<unknown> = Promise.resolve();
  /** Resolves when the node that was killed last has ended. */
  #killed: Promise<unknown> | undefined;
  /** Present from a loss of power until the next start. */
  #plugIn: Undo | undefined;
  #isFrozen = false;
  #shiftMs = 0;

  constructor(name: string, address: string, program: string, around: Surroundings) {
    this.name = name;
    this.address = address;
    this.program = program;
    // Each host has its own mounts. So a copy of a disk can have the path of the original.
    this.home = join(around.folder, 'home');
    this.#around = around;
    this.#namespaces = new Namespaces(around.residentProgram, around.fail);
    const disk = new Disk(this.#namespaces, {
      ...around,
      home: this.home,
      image: this.#beside('disk'),
    });
    this.#disk = disk;
    this.#change(() => this.#boot());
    const use = async <T>(step: () => T): Promise<T> => {
      await this.#killed;
      return this.#inTurn(step);
    };
    this.files = {
      below: (directory) => use(() => disk.below(directory)),
      read: (path) => use(() => disk.read(path)),
      write: (path, content) => use(() => disk.write(path, content)),
      move: (from, to) => use(() => disk.move(from, to)),
      remove: (path) => use(() => disk.remove(path)),
    };
  }

  start(flags: readonly string[], how?: 'supervised'): Process {
    if (this.#node !== undefined) throw new Error(`${this.name} runs a node already`);
    this.#change(() => {
      this.#plugIn?.();
      this.#plugIn = undefined;
    });
    let tellReady = (_: boolean): void => {};
    const ready = new Promise<boolean>((resolve) => (tellReady = resolve));
    const variables = how ? { MOBIUS_SUPERVISED: 'true' } : {};
    const node = this.#launch(['start', ...flags], variables, (line) => {
      if (line.includes('"msg":"ready"')) tellReady(true);
    });
    this.#node = node;
    this.#change(() => this.#isFrozen && this.#signalNode('SIGSTOP'));
    const ended = node.ended.then((outcome) => {
      if (this.#node === node) this.#node = undefined;
      tellReady(false);
      return outcome;
    });
    return { ready, ended, output: node.output };
  }

  run(words: readonly string[], token?: string): Promise<Outcome> {
    const command = this.#launch(words, { CONSUL_HTTP_TOKEN: token });
    const limit = setTimeout(command.kill, COMMAND_MS);
    return command.ended.finally(() => clearTimeout(limit));
  }

  begin(words: readonly string[], token?: string): RunningCommand {
    const { ended, kill } = this.#launch(words, { CONSUL_HTTP_TOKEN: token });
    let isOver = false;
    void ended.then(() => (isOver = true));
    const stop = () => {
      if (!isOver) kill();
      return ended;
    };
    return { ended, stop };
  }

  async request(request: Request): Promise<Answer> {
    await this.#lastStep;
    return this.#namespaces.ask('request', request);
  }

  serve(port: number): void {
    if (!this.#ports.has(port)) this.#change(() => this.#namespaces.ask('serve', port));
    this.#ports.add(port);
  }

  async call(port: number): Promise<string> {
    await this.#lastStep;
    return this.#namespaces.ask('call', port);
  }

  signal(signal: 'SIGTERM' | 'SIGKILL'): void {
    const node = this.#node;
    if (signal === 'SIGTERM' && node?.child) return void node.child.kill(signal);
    node?.kill();
    this.#killed = node?.ended;
  }

  cutPower(): void {
    const { network } = this.#around;
    if (this.#plugIn === undefined) {
      const cuts = [
        network.cut([this.address], [ALL_HOSTS]),
        network.cut([ALL_HOSTS], [this.address]),
      ];
      this.#plugIn = () => {
        for (const undo of cuts) undo();
      };
    }
    for (const run of this.#runs) run.kill();
    this.#node = undefined;
    this.#change(() => this.#disk.cutPower());
    // The kernel would go on trying to close the connections in order.
    this.resetConnections([ALL_HOSTS]);
  }

  /** Each peer gets a reset, and the program on this host an error. */
  resetConnections(addresses: readonly string[]): void {
    const filter = addresses.map((address) => `dst ${address}`).join(' or ');
    if (filter !== '') this.#change(() => this.#namespaces.shell('ss -Ktn "$1"', filter));
  }

  freeze(): Undo {
    this.#isFrozen = true;
    this.#signalNode('SIGSTOP');
    return () => {
      this.#isFrozen = false;
      this.#signalNode('SIGCONT');
    };
  }

  fillDisk(): Undo {
    this.#change(() => this.#disk.fill());
    return () => this.#change(() => this.#disk.giveRoom());
  }

  hangDisk(): Undo {
    this.#change(() => this.#disk.hang());
    return () => this.#change(() => this.#disk.resume());
  }

  shiftClock(ms: number): Undo {
    const shift = (byMs: number): void =>
      this.#change(() => {
        this.#shiftMs += byMs;
        const seconds = BigInt64Array.of(BigInt(Math.round(this.#shiftMs / SECOND_MS)));
        // The processes have mapped this file, so it must never be empty.
        writeFileSync(this.#beside('clock-shift'), seconds, { flag: 'r+' });
      });
    shift(ms);
    return () => shift(-ms);
  }

  silenceResolver(): Undo {
    const { unanswered } = this.#around.network;
    unanswered.add(this.address);
    return () => void unanswered.delete(this.address);
  }

  async #boot(): Promise<void> {
    const { network, clockLibrary = '' } = this.#around;
    const etc = this.#beside('etc');
    mkdirSync(etc, { recursive: true });
    const settings = {
      hosts: '127.0.0.1 localhost',
      'resolv.conf': `nameserver ${RESOLVER}`,
      'nsswitch.conf': 'hosts: files dns',
      'ld.so.preload': clockLibrary,
    };
    for (const [name, text] of Object.entries(settings))
      writeFileSync(join(etc, name), `${text}\n`);
    writeFileSync(this.#beside('clock-shift'), BigInt64Array.of(0n));
    symlinkSync(this.#beside('clock-shift'), join(etc, 'clock-shift'));
    await this.#namespaces.opened;
    const script = 'hostname "$1"; mount -n -t overlay -o "lowerdir=$2:/etc" etc /etc';
    await this.#namespaces.shell(script, this.name, etc);
    await network.plugIn(this.#namespaces, this.address);
    await this.#disk.format();
  }

  /** Runs `mobius` when the steps before it are done. It inherits no variable but the path. */
  #launch(words: readonly string[], variables: NodeJS.ProcessEnv, seen = (_: string): void => {}) {
    const texts = { stdout: '', stderr: '' };
    const { program } = this;
    let end = (_: number): void => {};
    const run: Run = {
      ended: new Promise((resolve) => {
        end = (exit) => {
          if (this.#runs.delete(run)) this.#note(`(mobius ${words[0]} ends with ${exit})`);
          resolve({ exit, ...texts });
        };
      }),
      output: () => texts.stdout,
      kill: () => (run.child ? signalAll(run.child, 'SIGKILL') : end(KILLED)),
    };
    this.#runs.add(run);
    this.#change(() => {
      if (!this.#runs.has(run)) return;
      this.#note(`$ mobius ${words.join(' ')}`);
      const mobius = [process.execPath, this.#installed(program)];
      const [first = '', ...args] = [...this.#disk.enter, ...mobius, ...words];
      const env = { PATH: process.env['PATH'], ...variables };
      const child = spawn(first, args, { env, stdio: ['ignore', 'pipe', 'pipe'] });
      run.child = child;
      for (const name of ['stdout', 'stderr'] as const) {
        createInterface({ input: child[name] }).on('line', (line) => {
          texts[name] += `${line}\n`;
          this.#note(line);
          seen(line);
          if (program === BUNDLE && CRASH.test(line)) this.#crashed(run, line);
        });
      }
      child.on('close', (code, signal) => end(code ?? exitOf(signal)));
    });
    return run;
  }

  /** A link named `mobius`, as npm installs one. Remedies call the program as it was called. */
  #installed(program: string): string {
    const bin = this.#beside(program === BUNDLE ? 'present' : 'earlier');
    const isNew = mkdirSync(bin, { recursive: true }) !== undefined;
    if (isNew) symlinkSync(program, join(bin, 'mobius'));
    return join(bin, 'mobius');
  }

  /** The stack trace follows the first line. */
  #crashed(run: Run, line: string): void {
    const text = `An error that no code catches has ended a process on ${this.name}:`;
    const ending = line.startsWith('{') ? Promise.resolve({ stderr: line }) : run.ended;
    void ending.then(({ stderr }) => this.#around.fail(new Violation(`${text}\n${stderr}`)));
  }

  #signalNode(signal: 'SIGSTOP' | 'SIGCONT'): void {
    if (this.#node?.child) signalAll(this.#node.child, signal);
  }

  #note(line: string): void {
    this.log.push(`${storyTime(this.#around.nowMs())}  ${line}\n`);
  }

  /** A file of the test, which is not on the disk of the host. */
  #beside(name: string): string {
    return join(this.#around.folder, this.name, name);
  }

  #inTurn<T>(step: () => T | Promise<T>): Promise<T> {
    const done = this.#lastStep.then(step);
    this.#lastStep = done.catch(() => {});
    return done;
  }

  /** For a step that nothing waits for. */
  #change(step: () => unknown): void {
    this.#inTurn(step).catch(this.#around.fail);
  }
}

/** A SIGTERM that comes before the node has a handler for it kills the node too. */
function exitOf(signal: NodeJS.Signals | null): number {
  return signal === null || signal === 'SIGTERM' ? KILLED : 128 + constants.signals[signal];
}
