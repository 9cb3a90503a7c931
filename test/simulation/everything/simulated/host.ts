/** A host in the simulator. It runs the command `start` itself, and the other commands beside it. */

import { EventEmitter, setMaxListeners } from 'node:events';
import { dirname } from 'node:path';
import { SECOND_MS } from '../../../../src/base/time.ts';
import type { Command } from '../../../../src/cli/command.ts';
import { loginCommands } from '../../../../src/cli/commands/acl/login.ts';
import { monitorCommand } from '../../../../src/cli/commands/monitor.ts';
import { startCommand } from '../../../../src/cli/commands/start.ts';
import { openProcessLog } from '../../../../src/cli/process-log.ts';
import { runCommandLine } from '../../../../src/cli/run.ts';
import { LaptopFiles } from '../../../../src/federation/laptops/files.ts';
import { dialError, systemError } from '../../../../src/world/errors.ts';
import { pause } from '../../../../src/world/pause.ts';
import type { DiskFault } from '../../../../src/world/simulated/disk.ts';
import type { SimulatedHost } from '../../../../src/world/simulated/simulation.ts';
import type { Clock, Disk, Network, TimerId, World } from '../../../../src/world/world.ts';
import { openStream, withEmptyStream } from '../../../support/agents/stdio.ts';
import { createMemoryTerminal } from '../../../support/agents/terminal.ts';
import { type AgentAtWork, createSimulatedClient } from '../../../support/whole/agent-client.ts';
import { storyTime } from '../scene.ts';
import type {
  Answer,
  Files,
  HeldCall,
  Host,
  Outcome,
  Process,
  Request,
  RunningCommand,
  Undo,
} from '../stage.ts';
import { KILLED } from '../stage.ts';
import { agentWithGateway, type NodeSurroundings } from './agent-with-gateway.ts';
import { commandClient, commandsIn } from './commands.ts';
import { ASK_AGAIN, CALL_MS, Programs } from './programs.ts';

const REQUEST_MS = 15 * SECOND_MS;
/** Two tries of five seconds, as glibc makes by default. */
const LOOKUP_MS = 10 * SECOND_MS;

interface Running {
  readonly signals: EventEmitter;
  agent?: AgentAtWork;
  end(exit: number): void;
}

export class HostInSimulator implements Host {
  readonly name: string;
  readonly address: string;
  readonly home = '/home';
  readonly files: Files;
  readonly laptopFiles: LaptopFiles;
  /** What all its processes have logged. */
  readonly log: string[] = [];
  readonly #machine: SimulatedHost;
  /** It outlasts the processes of this host, as do the commands that use it. */
  readonly #clock: Clock;
  readonly #disk: Disk;
  readonly #programs: Programs;
  /** The times at which a process was killed, and so could not save its latest records. */
  readonly #abruptEndsMs: number[] = [];
  /** The times in which the disk was full or hung. */
  readonly #diskFailures: { readonly fromMs: number; untilMs: number }[] = [];
  #running: Running | undefined;
  /** The disk operations that wait; absent while the disk works. */
  #hung: (() => void)[] | undefined;
  #isResolverSilent = false;

  constructor(machine: SimulatedHost, address: string, clock: Clock) {
    this.name = machine.name;
    this.address = address;
    this.#machine = machine;
    this.#clock = clock;
    this.#programs = new Programs(machine, clock);
    const disk = machine.disk.door((ms, run) => void clock.setTimeout(run, ms));
    this.#disk = disk;
    this.laptopFiles = new LaptopFiles(disk, `${this.home}/laptop`);
    this.files = {
      below: async (directory) => machine.disk.files.filter((at) => at.startsWith(`${directory}/`)),
      read: (path) => disk.readFile(path).then(Buffer.from, () => undefined),
      write: async (path, content) => {
        await disk.makeDirectory(dirname(path));
        await disk.writeFileAtomic(path, Buffer.from(content));
      },
      move: (from, to) => disk.rename(from, to).then(() => disk.syncDirectory(dirname(to))),
      remove: (path) => disk.remove(path).then(() => disk.syncDirectory(dirname(path))),
    };
  }

  start(flags: readonly string[], how?: 'supervised'): Process {
    const isSupervised = how !== undefined;
    return this.#launch(
      (around) => startCommand({ ...around, world: { ...around.world, isSupervised } }),
      flags,
    );
  }

  startByHand(flags: readonly string[], wanAddress: string | undefined): Process {
    const gateway = wanAddress === undefined ? undefined : { address: this.address, wanAddress };
    return this.#launch((surroundings) => agentWithGateway(surroundings, flags, gateway), flags);
  }

  #launch(
    createCommand: (surroundings: NodeSurroundings) => Command,
    flags: readonly string[],
  ): Process {
    if (this.#running !== undefined) throw new Error(`${this.name} runs a node already`);
    const world = this.#worldOfProcess();
    const terminal = createMemoryTerminal();
    const gone = new AbortController();
    setMaxListeners(1000, gone.signal);
    let tellReady = (_: boolean): void => {};
    const ready = new Promise<boolean>((resolve) => (tellReady = resolve));
    const running: Running = { signals: new EventEmitter(), end: () => {} };
    const ended = new Promise<Outcome>((resolve) => {
      running.end = (exit) => {
        gone.abort();
        tellReady(false);
        this.#note(`${terminal.stderr()}(the process ends with ${exit})\n`);
        resolve({ exit, stdout: terminal.stdout(), stderr: terminal.stderr() });
      };
    });
    this.#running = running;
    const write = (text: string): void => {
      if (gone.signal.aborted) return;
      this.#note(text);
      if (text.includes('"msg":"ready"')) tellReady(true);
    };
    const command = createCommand({
      world,
      hostname: this.name,
      signals: running.signals,
      pid: 1,
      output: 'pipe',
      program: 'mobius',
      lockFolder: (folder) => world.disk.makeDirectory(folder).then(() => async () => {}),
      printMetrics: () => {},
      openLog: (settings) =>
        openProcessLog({ write, writableLength: 0, on: () => {} }, world.clock, settings),
      abort: () => {},
      reportReady: () => tellReady(true),
      built: ({ context }) => {
        running.agent = { context, gone: gone.signal };
      },
      ownApi: () => ({ ...createSimulatedClient(() => running.agent, world.clock), close() {} }),
    });
    void runCommandLine('mobius', [command], [...command.path, ...flags], terminal).then((exit) => {
      if (this.#running === running) this.#end(exit, 'kill');
    });
    return { ready, ended, output: terminal.stdout };
  }

  /** The logger stamps its lines with real time, which says nothing here. */
  #note(text: string): void {
    this.log.push(`${storyTime(this.#clock.monotonic())}  ${text}`);
  }

  run(words: readonly string[], token?: string): Promise<Outcome> {
    return this.begin(words, token).ended;
  }

  begin(words: readonly string[], token?: string, withStream = withEmptyStream): RunningCommand {
    const machine = this.#machine;
    const clock = { ...this.#clock, now: () => this.#clock.now() + machine.clockSkewMs };
    const world = { ...machine.world, clock, disk: this.#disk };
    const terminal = createMemoryTerminal({ CONSUL_HTTP_TOKEN: token });
    const connect = (agent: { readonly token?: string }) =>
      commandClient(this.#client(agent.token ?? ''));
    const interrupts: (() => void)[] = [];
    const commands = [
      ...commandsIn(world),
      ...loginCommands(world, async () => false),
      monitorCommand(world.disk, (stop) => interrupts.push(stop)),
    ];
    const onInterrupt = (stop: () => void): void => void interrupts.push(stop);
    const laptop = { world, directory: this.laptopFiles.directory, onInterrupt };
    const outcome = (exit: number) => ({
      exit,
      stdout: terminal.stdout(),
      stderr: terminal.stderr(),
    });
    const running = runCommandLine(
      'mobius',
      commands,
      words,
      withStream({ ...terminal, connect, laptop }),
    );
    const ended = running.then(outcome);
    const stop = () => {
      for (const interrupt of interrupts) interrupt();
      return Promise.race([ended, outcome(KILLED)]);
    };
    return { ended, stop };
  }

  request({ token, ...request }: Request): Promise<Answer> {
    return this.#client(token)
      .request({ ...request, timeoutMs: REQUEST_MS })
      .then(
        ({ status, body }) => ({ status, text: body.toString('utf8') }),
        (error: unknown) => ({ status: 0, text: String(error) }),
      );
  }

  /** The client calls the agent's code directly, so it must itself wait for a frozen process. */
  #client(token: string) {
    const agent = () => this.#running?.agent;
    const client = createSimulatedClient(agent, this.#clock, token, { readsChunks: true });
    const thawed =
      (ask: typeof client.request): typeof client.request =>
      async (asked) => {
        if (this.#machine.frozen) await this.#machine.thawed();
        return ask(asked);
      };
    return { request: thawed(client.request), expectOk: thawed(client.expectOk) };
  }

  serve(port: number): void {
    this.#programs.serve(port);
  }

  serveUdp(port: number): void {
    this.#programs.serveUdp(port);
  }

  call(port: number): Promise<string> {
    return this.#programs.call(port);
  }

  hold(port: number, name?: string): Promise<HeldCall> {
    return this.#programs.hold(port, name);
  }

  holdUdp(port: number): Promise<HeldCall> {
    return this.#programs.holdUdp(port);
  }

  async holdStdio(words: readonly string[], token?: string): Promise<HeldCall> {
    const stream = openStream();
    let isOpen = true;
    const ended = this.begin(words, token, stream.attach).ended.then(() => (isOpen = false));
    const answer = () =>
      Promise.race([stream.nextOutput(), ended, pause(this.#clock, CALL_MS).then(() => false)]);
    await answer();
    const readGreeting = async (): Promise<string> => {
      while (/^[^\n]+$/.test(stream.output()) && (await answer()));
      return /^(.*)\n/.exec(stream.output())?.[1] ?? '';
    };
    const answersAgain = (): Promise<boolean> => {
      const answered = answer();
      if (isOpen) stream.type(Uint8Array.of(ASK_AGAIN));
      return answered;
    };
    return { isOpen: () => isOpen, readGreeting, answersAgain, close: stream.end };
  }

  signal(signal: 'SIGTERM' | 'SIGKILL'): void {
    const running = this.#running;
    if (running === undefined) return;
    const isHandled = signal === 'SIGTERM' && running.signals.listenerCount(signal) > 0;
    if (!isHandled) this.#end(KILLED, 'kill');
    else this.#machine.world.clock.setTimeout(() => running.signals.emit(signal, signal), 0);
  }

  /** Gives the host another address in place of its own, as a new router does. */
  lease(address: string): void {
    this.#machine.readdress([address]);
  }

  cutPower(): void {
    this.#end(KILLED, 'crash');
  }

  /** The simulator ends all programs of a host together, so those that serve are started again. */
  #end(exit: number, how: 'kill' | 'crash'): void {
    const running = this.#running;
    this.#running = undefined;
    this.#hung?.splice(0);
    this.#machine[how]();
    running?.end(exit);
    this.#programs.restart();
    const nowMs = this.#clock.monotonic();
    const isDiskFailing = this.#diskFailures.some(({ untilMs }) => untilMs > nowMs);
    if (exit === KILLED || isDiskFailing) this.#abruptEndsMs.push(nowMs);
  }

  mayHaveLost(atMs: number, graceMs: number): boolean {
    let savedMs = atMs + graceMs;
    for (const { fromMs, untilMs } of this.#diskFailures) {
      if (fromMs < savedMs && untilMs > atMs) savedMs = Math.max(savedMs, untilMs + graceMs);
    }
    return this.#abruptEndsMs.some((endMs) => endMs >= atMs && endMs < savedMs);
  }

  #noteDiskFailure(undo: Undo): Undo {
    const failure = { fromMs: this.#clock.monotonic(), untilMs: Number.POSITIVE_INFINITY };
    this.#diskFailures.push(failure);
    return () => {
      failure.untilMs = this.#clock.monotonic();
      undo();
    };
  }

  /** The simulator freezes for a given time, which is extended until the fault ends. */
  freeze(): Undo {
    const extend = (): TimerId => {
      this.#machine.freeze(SECOND_MS);
      return this.#clock.setTimeout(() => (timer = extend()), SECOND_MS / 2);
    };
    let timer = extend();
    return () => this.#clock.clearTimeout(timer);
  }

  fillDisk(): Undo {
    const { disk } = this.#machine;
    const before = disk.settings;
    disk.settings = { ...before, capacityBytes: 1 };
    return this.#noteDiskFailure(() => {
      disk.settings = before;
    });
  }

  /** Lets single operations of the disk fail. */
  failDisk(fault: DiskFault): Undo {
    this.#machine.disk.fault = fault;
    return () => {
      this.#machine.disk.fault = undefined;
    };
  }

  hangDisk(): Undo {
    const waiting: (() => void)[] = [];
    this.#hung = waiting;
    return this.#noteDiskFailure(() => {
      this.#hung = undefined;
      for (const run of waiting) this.#machine.world.clock.setTimeout(run, 0);
    });
  }

  shiftClock(ms: number): Undo {
    this.#machine.clockSkewMs += ms;
    return () => {
      this.#machine.clockSkewMs -= ms;
    };
  }

  silenceResolver(): Undo {
    this.#isResolverSilent = true;
    return () => {
      this.#isResolverSilent = false;
    };
  }

  /** The simulator's world, with a disk that can hang and a resolver that can be silent. */
  #worldOfProcess(): World {
    const { world, disk } = this.#machine;
    const { clock, network: plain } = world;
    const isUnanswered = (name: string) => this.#isResolverSilent && name.endsWith('.example');
    const network: Network = {
      ...plain,
      resolve: async (name) => {
        if (!isUnanswered(name)) return plain.resolve(name);
        await pause(clock, LOOKUP_MS);
        throw systemError('EAI_AGAIN', `lookup ${name}`);
      },
      connectTcp: async (options) => {
        if (!isUnanswered(options.host)) return plain.connectTcp(options);
        await pause(clock, Math.min(LOOKUP_MS, options.timeoutMs));
        const code = options.timeoutMs < LOOKUP_MS ? 'ETIMEDOUT' : 'EAI_AGAIN';
        throw dialError(systemError(code, `lookup ${options.host}`), options);
      },
    };
    const later = (ms: number, run: () => void): void =>
      void clock.setTimeout(() => (this.#hung === undefined ? run() : this.#hung.push(run)), ms);
    return { ...world, network, disk: disk.door(later) };
  }
}
