/**
 * Defines a command of the program: data for the help texts, and a `run` function. Commands write
 * to a `Terminal` and return an exit code, so that tests can run them without a process.
 */

import type { ArgumentKind, FlagSpec, Flags } from '../config/flag-syntax.ts';
import type { AgentAddress, HttpClient } from '../wire/http/client.ts';
import type { StandardStream } from '../world/stream-types.ts';
import type { World } from '../world/world.ts';
import type { AgentReader, Foreseen, Undo } from './effect/foresight.ts';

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
  /** Standard input and output as one stream, in place of `out` and `readInput`. Only a process has it. */
  openStream?(): StandardStream;
  /** Set by `runCommandLine` for a command that only reads, which may then use the diagnosis token. */
  readonly onlyReads?: boolean;
  /** Set by `guardChange` for a command with `foresee`. `usingAgent` awaits it before the command's work. */
  readonly beforeChange?: (api: AgentReader) => Promise<void>;
  /** Set by `guardChange` for a command that `withdraws`. `usingAgent` awaits it after work that has written. */
  readonly afterChange?: () => Promise<void>;
  /** Set by a process: from now on it ends when the reader of its output has gone, as after `| head`. */
  endWithReader?(): void;
  /** The client with which a command calls its agent; by default one over HTTP. Simulations set it. */
  readonly connect?: (agent: Pick<AgentAddress, 'url' | 'token'>) => CommandClient;
  /** Absent if the user has no directory for the session of a person. */
  readonly laptop?: Laptop | undefined;
}

/** What commands need to log a person in at a hub, and to use that session. */
export interface Laptop {
  readonly world: Pick<World, 'network' | 'clock' | 'random' | 'disk' | 'proxies'>;
  readonly directory: string;
  onInterrupt(interrupted: () => void): void;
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

/** Why a command has no `-format=json`. */
type WithoutJson =
  | 'writes a log'
  | 'writes files'
  | 'prints nothing but JSON'
  | 'prints one value'
  | 'prints the output of another program'
  | 'answers with its exit code';

/**
 * What a command does.
 *
 * - `reads`: it changes nothing. On a host of `start` it needs no token, and sends the diagnosis token.
 * - `reads secrets`: it reads what the diagnosis token may not: keys, events, ACLs or backups.
 * - `sets`: it brings something into a wanted state, so that a second run changes nothing.
 * - `removes`: it takes something away.
 * - `acts`: each run has an effect of its own, such as a new token or an election.
 * - `runs`: it runs an agent, a proxy or another program until that ends.
 */
export type Effect = 'reads' | 'reads secrets' | 'sets' | 'removes' | 'acts' | 'runs';

/** The effect of a command whose flags and arguments decide it. `removesWith` has precedence. */
export interface Modes<Usual extends Effect> {
  readonly usually: Usual;
  /** The name of the flag with which it removes. */
  readonly removesWith?: string;
  readonly reads?: (flags: Flags) => boolean;
  readonly readsSecrets?: (flags: Flags) => boolean;
}

export function hasNoArgument({ rest }: Flags): boolean {
  return rest.length === 0;
}

/** A command that is easily taken for another one. Both name each other. */
export interface Twin {
  /** Its words: `federation status`. */
  readonly name: string;
  /** Completes the sentence "See also NAME, which …". */
  readonly which: string;
}

interface Described {
  /** The words of the command: `['kv', 'get']`. */
  readonly path: readonly string[];

  /** Its line at the top of `--help`: the arguments, and what a user types it for. */
  readonly everyday?: { readonly typed?: string; readonly to: string };
  /** Words that users try in place of its own. They lead to a suggestion, and run nothing. */
  readonly synonyms?: readonly string[];
  /** Words of which one may follow its own, and means nothing more: `people list`. */
  readonly optionalWords?: readonly string[];
  readonly twin?: Twin;
  /** The twin of its first word. Of the commands that share that word, one names it. */
  readonly groupTwin?: Twin;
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
  /** In a command without arguments: the flag that a user has probably left out before a stray word. */
  readonly flagOfStrays?: string;
  /** Refuses arguments, as a command that changes something does. */
  readonly refusesStrays?: true;
  /** Replaces the usual advice in the error for an unexpected argument. */
  readonly strayAdvice?: string;
  /** Needed if there can be more than one argument. */
  readonly argumentKind?: ArgumentKind;
  /** The position of an argument that may be empty, from 0. A command that changes something refuses others. */
  readonly emptyArgument?: number;
  readonly flags: readonly FlagSpec[];
  /** Computes the effect of a run that changes something, before that run. See `effect/guard.ts`. */
  readonly foresee?: (api: AgentReader, flags: Flags, terminal: Terminal) => Promise<Foreseen>;
  /** Whether this run can take a right away. It then reports the effect. See `effect/withdrawal.ts`. */
  readonly withdraws?: (flags: Flags) => boolean;

  /** Exit code for invalid flags, if 1 has another meaning. */
  readonly badFlagsCode?: number;
}

/** Runs a command. The text of a rejection is printed, and gives exit code 1. */
export type Run<Result> = (flags: Flags, terminal: Terminal) => Promise<Result>;

export function argumentKindOf({ argumentKind, parameters }: Described): ArgumentKind {
  return argumentKind ?? (parameters === '' ? 'verbatim' : 'one');
}

type Harmless = 'reads' | 'reads secrets' | 'runs';
type Does<Usual extends Effect> = Usual | (Modes<Usual> & { readonly removesWith?: never });

/** What a command does that neither sets nor removes. One that acts says how that is undone. */
export type PlainEffect =
  | { readonly does: Does<Harmless>; readonly undo?: undefined }
  | { readonly does: Does<'acts'>; readonly undo: Undo };

export type PlainCommand = Described & PlainEffect & PlainRun;

interface PlainRun {
  /** What `-format=json` prints; several forms if that depends on the arguments. */
  readonly json: JsonForm | readonly JsonForm[] | WithoutJson;
  /** Resolves to the exit code. */
  readonly run: Run<number>;
}

/** A command that sets or removes. `changes.ts` reports its result, in words and as JSON. */
export interface ChangingCommand extends Described {
  readonly does: 'sets' | 'removes' | Modes<'sets' | 'removes'>;
  readonly undo: Undo;
  /** The JSON that it prints itself, to which the fields of the change are added. */
  readonly json?: JsonForm | readonly JsonForm[];
  readonly run: Run<Change>;
}

export type Command = PlainCommand | ChangingCommand;

/** What one run of a command that sets or removes has done. */
export interface Change {
  /** `undefined` if that is not known. */
  readonly changed: boolean | undefined;
  /** The earlier values of the fields that it has overwritten. */
  readonly replaced?: Readonly<Record<string, unknown>>;
  /** A sentence for standard error in place of the usual one; '' if the command has said it all. */
  readonly note?: string;
  /** Set by a removal that has found its object, and had nothing left to do. Any other then fails. */
  readonly wasSo?: boolean;
  /** 0 if absent. */
  readonly exitCode?: number;
}

/** An error in the command line. The usage line and the way to the help follow its message. */
export class UsageError extends Error {
  override readonly name = 'UsageError';
  readonly exitCode: number;

  /** `exitCode` is for a command in which 1 is an answer. */
  constructor(message: string, exitCode = 1) {
    super(message);
    this.exitCode = exitCode;
  }
}

/** An error whose message is complete: it is printed unchanged, with exit code 1. */
export class CommandError extends Error {
  override readonly name = 'CommandError';
}
