/** What a process and its forwarding workers send each other. */

/** Both processes measure and report at this interval while they carry bytes. */
export const PERIOD_MS = 100;

/** `near` and `far` carry a handle each; `far` starts the forwarding. */
export interface Order {
  readonly kind: 'near' | 'far' | 'destroy';
  readonly pair: number;
}

export type Report =
  | { readonly kind: 'ready' }
  /** The worker has both handles: those of the sender can be closed. */
  | { readonly kind: 'taken'; readonly pair: number }
  | {
      readonly kind: 'period';
      /** The share of the period in which the worker was not waiting, from 0 to 1. */
      readonly busy: number;
      readonly bytes: readonly (readonly [pair: number, forward: number, backward: number])[];
      /** With the text of the error, or `null`. */
      readonly closed: readonly (readonly [pair: number, error: string | null])[];
    };
