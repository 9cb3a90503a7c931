/** What the command, its worker process and the bundled tests of a subject pass to each other. */

/** The instrumented sources know this object as `__switches`. */
export interface Switches {
  /** The number of the mutant that is switched on, or 0. */
  active: number;
  /** Has a 1 at the number of each mutant whose code has run. */
  readonly reached: Uint8Array;
  /** Marks the mutants that would replace `value` by another constant, and returns `value`. */
  condition(ifTrue: number, ifFalse: number, others: unknown, value: unknown): unknown;
}

/** One instance of all modules. Each is evaluated when it is first imported. */
export interface Modules {
  readonly sources: readonly (() => Promise<unknown>)[];
  /** The default export declares the tests of the file, and can be called again. */
  readonly tests: Readonly<Record<string, () => Promise<{ default(): Promise<void> }>>>;
}

export interface Request {
  readonly file: string;
  /** The places of the tests in their file, or `measure` to run all and note what each reaches. */
  readonly tests: readonly number[] | 'measure';
  readonly mutant: number;
  /** `fresh` evaluates the modules again, with the mutant switched on. */
  readonly modules: 'loaded' | 'fresh';
  /** Neither limit depends on how busy the machine is. */
  readonly limits: { readonly cpuMs: number; readonly idleMs: number };
}

export interface MeasuredTest {
  readonly name: string;
  readonly place: number;
  readonly cpuMs: number;
  /** What must run before it: the body of its file, and `beforeAll` of its suites. */
  readonly setupMs: number;
  /** Time in which it and its setup wait for real timers or files. */
  readonly idleMs: number;
  readonly reached: readonly number[];
}

export interface Measurement {
  /** The tests that pass. */
  readonly tests: readonly MeasuredTest[];
  /** The others, each with its error. */
  readonly failures: readonly string[];
  /** The mutants whose code runs while modules are evaluated. */
  readonly statics: readonly number[];
}

export type Outcome =
  | { readonly kind: 'passed' }
  | { readonly kind: 'measured'; readonly measurement: Measurement }
  /** Without a `place`, a hook has failed or the process has ended. */
  | { readonly kind: 'failed'; readonly place?: number; readonly message: string }
  | { readonly kind: 'unloadable'; readonly message: string }
  | { readonly kind: 'endless' };

export interface Answer {
  readonly outcome: Outcome;
  /** Processor time of the worker since its start. */
  readonly cpuMs: number;
}

/** The worker writes this to its standard error before it ends itself at a limit. */
export const OVER_LIMIT = 'the tests are over their time limit';
