/**
 * All that operations, faults and checks may use of the world: hosts, their network, and the time.
 * `simulated/` implements it with the simulator, and `real/` with processes in namespaces.
 */

import type { LaptopFiles } from '../../../src/federation/laptops/files.ts';

/** How a command has ended. */
export interface Outcome {
  readonly exit: number;
  readonly stdout: string;
  readonly stderr: string;
}

/** The exit code of a process that was killed, or whose host has lost power. */
export const KILLED = 137;

/** A running `mobius start` or `mobius agent`. */
export interface Process {
  /** Resolves with false if the process ends before it is ready. */
  readonly ready: Promise<boolean>;
  readonly ended: Promise<Outcome>;
  /** Its standard output so far. */
  output(): string;
}

/** A command that may not end by itself. */
export interface RunningCommand {
  readonly ended: Promise<Outcome>;
  /** Kills it unless it has ended. Resolves with its outcome, which has all that it has printed. */
  stop(): Promise<Outcome>;
}

export interface Request {
  readonly token: string;
  readonly method: 'GET' | 'PUT' | 'POST' | 'DELETE';
  readonly path: string;
  readonly body?: string;
}

/** `status` is 0 if the agent has not answered. */
export interface Answer {
  readonly status: number;
  readonly text: string;
}

/** Ends a fault. */
export type Undo = () => void;

/** Files as root sees them: neither a hung disk nor the end of a process affects these calls. */
export interface Files {
  /** The paths of all files below a directory. */
  below(directory: string): Promise<readonly string[]>;
  /** Resolves with `undefined` if the file is missing. */
  read(path: string): Promise<Buffer | undefined>;
  /** Makes the directories above the file too. */
  write(path: string, content: Uint8Array | string): Promise<void>;
  move(from: string, to: string): Promise<void>;
  remove(path: string): Promise<void>;
}

/** A connection to a program of `serve`. */
export interface HeldCall {
  isOpen(): boolean;
  /** Resolves with the program's first line, which is the name of its host; '' if that does not come within some seconds. */
  readGreeting(): Promise<string>;
  /** Asks the program for another line, and resolves with whether that comes within some seconds. */
  answersAgain(): Promise<boolean>;
  close(): void;
}

export interface Host {
  readonly name: string;
  readonly address: string;
  /** The directory for all files of this host. */
  readonly home: string;
  readonly files: Files;
  /** Runs `mobius start` with these flags. A host runs one at a time. A supervised one takes `operator restart`. */
  start(flags: readonly string[], how?: 'supervised'): Process;
  /**
   * Runs `mobius agent` in place of `start`, and with `wanAddress` a mesh gateway beside it. Only the
   * simulator has this.
   */
  startByHand?(flags: readonly string[], wanAddress: string | undefined): Process;
  /** Runs `mobius` with other words. `token` is its `CONSUL_HTTP_TOKEN`. */
  run(words: readonly string[], token?: string): Promise<Outcome>;
  /** The same for a command that the test ends. Its standard input is empty. */
  begin(words: readonly string[], token?: string): RunningCommand;
  /** Asks the HTTP API of the agent on this host. */
  request(request: Request): Promise<Answer>;
  /** Runs a program at a port of 127.0.0.1 for good. It sends the name of the host to each caller. */
  serve(port: number): void;
  /** Resolves with the line that a port of 127.0.0.1 sends; '' if there is none within some seconds. */
  call(port: number): Promise<string>;
  /** Connects to a port of 127.0.0.1, which may need a name, and keeps the connection. Only the simulator has this. */
  hold?(port: number, name?: string): Promise<HeldCall>;
  /** Answers each datagram at a port of 127.0.0.1 for good, with the name of the host and that datagram. */
  serveUdp?(port: number): void;
  /** Keeps one socket that sends to such a port. */
  holdUdp?(port: number): Promise<HeldCall>;
  /** The same for a command with `reach -stdio`, whose standard input stays open. */
  holdStdio?(words: readonly string[], token?: string): Promise<HeldCall>;

  /** What `mobius login` stores on this host. Only the simulator has this. */
  readonly laptopFiles?: LaptopFiles;
  /**
   * Whether a process has ended before it had to save what it knew at `atMs`. It has `graceMs` for that,
   * while its disk works. Only the simulator has this.
   */
  mayHaveLost?(atMs: number, graceMs: number): boolean;

  signal(signal: 'SIGTERM' | 'SIGKILL'): void;
  /** Ends the process at once. Its peers get no reset, and writes without an fsync may be lost. */
  cutPower(): void;
  /** As SIGSTOP. */
  freeze(): Undo;
  fillDisk(): Undo;
  hangDisk(): Undo;
  shiftClock(ms: number): Undo;
  silenceResolver(): Undo;
}

export interface Stage {
  /** The configuration file of every node. */
  readonly settings: object;
  nowMs(): number;
  pause(ms: number): Promise<void>;
  /** A new host with an empty disk. */
  host(name: string): Host;
  /** Lets a DNS name lead to a host. */
  name(name: string, host: Host): void;
  /** Drops all packets from the first hosts to the second ones. */
  cut(from: readonly Host[], to: readonly Host[]): Undo;
  /** Lets each packet between them take about this time, for good. Only the simulator has this. */
  delay?(one: readonly Host[], other: readonly Host[], ms: number): void;
  /** Resets all connections between them, as a firewall does that has lost its state. */
  reset(one: readonly Host[], other: readonly Host[]): void;
}
