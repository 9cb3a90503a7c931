/**
 * Defines a command of the program: data for the help texts, and a `run` function. Commands write
 * to a `Terminal` and return an exit code, so that tests can run them without a process.
 */

import type { ArgumentKind, FlagSpec, Flags } from '../config/flag-syntax.ts';
import type { AgentAddress, HttpClient } from '../wire/http/client.ts';

export type CommandClient = Pick<HttpClient, 'request' | 'stream' | 'upload' | 'close'>;

/** Where a command writes, and what it can read from its environment. */
export interface Terminal {
  /** Control characters in a text are escaped. A Buffer is a raw value, which files and pipes get unchanged. */
  out(text: string | Buffer): void;
  err(text: string): void;
  readonly environment: Readonly<Record<string, string | undefined>>;
  /** Whether colours are shown. */
  readonly colours?: boolean;
  /**
   * Shows the progress of a long command in one line, until the next output or status replaces it.
   * Does nothing without a terminal.
   */
  status?(text: string): void;
  /** Resolves with the line that the user types. Absent without a terminal. */
  readonly ask?: ((question: string) => Promise<string>) | undefined;
  /** Reads standard input to its end, for commands that accept `-`. */
  readInput(): Promise<Buffer>;
  /** The client with which a command calls its agent; by default one over HTTP. Simulations set it. */
  readonly connect?: (agent: Pick<AgentAddress, 'url' | 'token'>) => CommandClient;
}

/** The headings of `--help`, in their order. */
export const GROUPS = [
  'Start',
  'Federation',
  'Calls',
  'Services',
  'Data',
  'Security',
  'Operate',
  'Diagnose',
] as const;

/** Describes the JSON of a command, for its help and the manual. */
export interface JsonForm<Name extends string = string> {
  readonly says: string;
  /** The meaning of each field. Empty if the output has no objects with fixed fields. */
  readonly fields: Readonly<Record<Name, string>>;
}

export interface Command {
  /** The words of the command: `['kv', 'get']`. */
  readonly path: readonly string[];
  /** One line for the list of commands. */
  readonly synopsis: string;
  /** Where `--help` lists the first word. Of the commands that share it, one says so. */
  readonly group?: (typeof GROUPS)[number];
  /** Paragraphs for its help, of at most 78 columns. */
  readonly explanation?: string;
  /** The flags and arguments of each example in its help. A test checks them. */
  readonly examples: readonly string[];
  /** The arguments, for the usage line; '' if there are none. */
  readonly parameters: string;
  /** Needed if there can be more than one argument. */
  readonly argumentKind?: ArgumentKind;
  readonly flags: readonly FlagSpec[];
  /** What `-format=json` prints; several forms if that depends on the arguments. */
  readonly json?: JsonForm | readonly JsonForm[];
  /** Exit code for invalid flags, if 1 has another meaning. */
  readonly badFlagsCode?: number;
  /** Resolves to the exit code. A rejection is printed as `Error: …` and gives exit code 1. */
  run(flags: Flags, terminal: Terminal): Promise<number>;
}

/** An error after which the command's usage is shown. */
export class UsageError extends Error {
  override readonly name = 'UsageError';
}

/** An error whose message is complete: it is printed unchanged, with exit code 1. */
export class CommandError extends Error {
  override readonly name = 'CommandError';
}
