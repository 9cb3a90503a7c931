/** How a world runs the programs of its host. */

export interface ProgramRequest {
  /** The program and its arguments, which no shell interprets. */
  readonly args: readonly string[];
  /** Added to the environment of this process. */
  readonly environment?: Readonly<Record<string, string>>;
  /** Its standard input; empty when omitted. */
  readonly input?: string | Uint8Array | AsyncIterable<Uint8Array>;
  /** Limit of the output that is kept: the last bytes of standard output and error. */
  readonly outputBytesMax: number;
  /** Called for each piece of output. No more output is read until the promise resolves. */
  readonly onOutput?: (chunk: Uint8Array) => Promise<void>;
  /** After this time the program and its child processes are killed; 0 = never. */
  readonly timeoutMs: number;
  /** Whether it is run once more if the child process that runs it is replaced meanwhile. */
  readonly isRepeatable?: boolean;
  /** Called with the reason if the program gets unix sockets in place of pipes. */
  readonly onSockets?: (reason: string) => void;
  /** Also kills the program when it is aborted. */
  readonly signal?: AbortSignal;
}

/** The warning for `onSockets`. */
export const SOCKETS_WARNING =
  'no pipes could be made, so programs get sockets, and cannot open /dev/stdin, /dev/stdout or /dev/stderr; pipes need /bin/sh, /proc and free file descriptors';

export interface ProgramEnd {
  /** `null` when it was killed. */
  readonly code: number | null;
  readonly timedOut: boolean;
  readonly output: Uint8Array;
  /** Length of its whole output, kept or not. */
  readonly outputBytes: number;
}

/** Programs of this host. */
export interface Programs {
  /** Resolves when the program has ended, whatever its code. Rejects when it cannot be started. */
  run(request: ProgramRequest): Promise<ProgramEnd>;
}
