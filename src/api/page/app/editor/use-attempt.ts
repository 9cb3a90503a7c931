import { useState } from 'preact/hooks';

export interface Attempt<Value> {
  readonly isRunning: boolean;
  readonly value?: Value;
  readonly error?: unknown;
  /** Does nothing while an attempt runs. */
  run(): void;
}

type Outcome<Value> = Omit<Attempt<Value>, 'run'> & { readonly inputs?: readonly unknown[] };

/**
 * Runs a write when the user asks for it, and keeps its result or its error. `inputs` are the values of
 * the form: an error is about those with which it was tried, and is not shown beside others.
 */
export function useAttempt<Value>(
  write: () => Promise<Value>,
  inputs: readonly unknown[],
): Attempt<Value> {
  const [state, setState] = useState<Outcome<Value>>({ isRunning: false });
  const run = (): void => {
    if (state.isRunning) return;
    setState({ isRunning: true });
    write().then(
      (value) => setState({ isRunning: false, value }),
      (error: unknown) => setState({ isRunning: false, error, inputs }),
    );
  };
  const isCurrent = state.inputs?.every((input, at) => input === inputs[at]);
  return { ...state, error: isCurrent ? state.error : undefined, run };
}
