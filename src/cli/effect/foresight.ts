/**
 * What a command declares about its effect: how it is undone, and what it can see of that effect before
 * it changes anything. `guard.ts` acts on both.
 */

import type { Argument, CommandFlags, ShellCommand } from '../../base/shell/command.ts';
import type { HttpAnswer, HttpRequest } from '../../wire/http/client.ts';

/** How the change of a command is taken back. Its help ends with this. */
export type Undo =
  /** `by` has the words of a command of mobius, and `how` completes the sentence after it. */
  | { readonly by: string; readonly how?: string }
  /** Why the change cannot be taken back. */
  | { readonly never: string }
  /** Why there is nothing to take back. */
  | { readonly needless: string };

/** One thing that the user may have meant, as the difference from the line that was typed. */
export interface Reading {
  /** Stands behind the command, as a comment of the shell. */
  readonly means: string;
  readonly flags?: CommandFlags;
  /** In place of all arguments. */
  readonly args?: readonly Argument[];
}

/** An effect that is total, empty, or wider than the name that was typed. The command is refused. */
export interface Doubt {
  /** Whole sentences. */
  readonly says: string;
  readonly readings: readonly Reading[];
}

/** Data that the command is about to destroy. */
export interface Loss {
  /** Asked on a terminal, unless `-yes` is given. */
  readonly question: string;
  /** Resolves with the lines that stand before the question. */
  describe?(): Promise<string>;
  /** Saves the data, and resolves with the command that brings them back. Absent if the history has them. */
  saveWayBack?(): Promise<ShellCommand | Doubt>;
}

export interface Foreseen {
  readonly doubt?: Doubt | undefined;
  readonly loss?: Loss;
  /** Lines for standard error, such as those about a list that could not be read. */
  readonly notes?: string;
}

/** Query parameters: `true` adds the name without a value, `undefined` and `false` omit it. */
export type Query = Readonly<
  Record<string, string | number | boolean | readonly string[] | undefined>
>;

export interface ApiRequest extends HttpRequest {
  readonly query?: Query;
}

/** The part of an agent's API with which a command looks at its effect. */
export interface AgentReader {
  /** The value of `-datacenter`, which a suggested command must repeat to act in the same place. */
  readonly datacenter: string | undefined;
  /** Whether the answers so far may lack what the token must not read. */
  mayBeFiltered(): boolean;
  /** Returns the whole response, whatever its status. */
  ask(request: ApiRequest): Promise<HttpAnswer>;
  /** Streams the body of a GET to `take` with backpressure. Rejects if `take` throws. */
  download(
    path: string,
    take: (piece: Uint8Array) => Promise<void>,
    signal?: AbortSignal,
  ): Promise<void>;
  /** Streams the body of a PUT with backpressure. */
  upload(path: string, body: AsyncIterable<Uint8Array>, query?: Query): Promise<Buffer>;
}
