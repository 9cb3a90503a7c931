/**
 * Runs programs on many nodes, in Consul's form. The caller writes a job below its session's key
 * and fires an event that names it. Next to the job, each node writes an acknowledgement, the
 * program's output piece by piece, and its exit code. All keys are held by the caller's session and
 * deleted with it.
 */

/** Name of the event. Event lists do not include it. */
export const REMOTE_EXEC_EVENT = '_rexec';
export const DEFAULT_PREFIX = '_rexec';

/** Below `<prefix>/<session>/`. */
export const JOB_KEY = 'job';
/** Below `<prefix>/<session>/<node>/`. */
export const ACK_KEY = 'ack';
export const EXIT_KEY = 'exit';
export const OUTPUT_FOLDER = 'out';

/** Payload of the event: where the job is stored. */
export interface JobPlace {
  readonly Prefix: string;
  readonly Session: string;
}

export interface Job {
  /** Run by a shell. */
  readonly Command?: string;
  /** Run without a shell. */
  readonly Args?: readonly string[] | null;
  /** Base64 of a file to be run. */
  readonly Script?: string | null;
  /** Nanoseconds without output after which a node writes an empty piece. */
  readonly Wait: number;
}
