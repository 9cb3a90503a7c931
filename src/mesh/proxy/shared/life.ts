/**
 * What a shared connection and its chart, `machines/mesh/shared-connection.ts`, know of each other. The
 * connection reports what happens to it, and the chart orders the steps. Single calls are no events.
 */

import type { WindowBudget } from '../../../wire/tunnel/window-budget.ts';
import type { TlsHandshake, World } from '../../../world/world.ts';
import type { Pauses } from './pauses.ts';

export interface LifeInput {
  /** How long calls may stay unanswered once the connection is silent or lost. */
  readonly patienceMs: number;
}

export type LifeEvent =
  /** The dialer has got the greeting, or the acceptor has allowed a first call. */
  | { readonly type: 'connection.proven' }
  /** An opening or a ping is overdue, and nothing else has arrived either. `slackMs` is the extra time that a full line deserves. */
  | { readonly type: 'connection.silent'; readonly slackMs: number }
  | { readonly type: 'connection.heard' }
  /** `unanswered` counts the calls of which the dialer does not know whether they have arrived. */
  | { readonly type: 'connection.closed'; readonly unanswered: number }
  /** `calls` counts all since the handshake, and `open` those that have not ended. */
  | { readonly type: 'use.counted'; readonly calls: number; readonly open: number }
  /** `isUnreachable`: the dial for the recall has failed, as that of a new call would. `hasOtherWay`: a repeated call could get elsewhere. */
  | {
      readonly type: 'recall.ended';
      readonly isUnreachable: boolean;
      readonly hasOtherWay: boolean;
    }
  | { readonly type: 'retire'; readonly reason: string }
  | { readonly type: 'close'; readonly reason: string };

export interface LifeSteps {
  /** Answered by `use.counted`. */
  countUse(): void;
  /** Takes no further call, and ends the connection after the last one. */
  drain(): void;
  /** Asks the other sidecar, on another connection, which calls have arrived. Answered by `recall.ended`. */
  recall?(): void;
  /** Resets the calls that are still unanswered. */
  abandon?(): void;
  /** Closes the connection, and resets all its calls. */
  close(reason: string): void;
}

/**
 * - `open`: it takes calls.
 * - `aged`: it takes calls until another connection replaces it.
 * - `silent`: it takes none unless it is heard again.
 * - `retired`: it takes none.
 */
export type Intake = 'open' | 'aged' | 'silent' | 'retired';

export interface Life {
  readonly intake: Intake;
  tell(event: LifeEvent): void;
}

/** What both ends of a shared connection need. */
export interface SharingDeps {
  readonly world: Pick<World, 'clock' | 'random'>;
  /** The budget of the process, on which the windows of all calls draw. */
  readonly windows: WindowBudget;
  /** Starts the chart of one connection. `name` is for the inspector. */
  startLife(name: string, input: LifeInput, steps: LifeSteps): Life;
  /** Starts the chart of one pool of connections. */
  startPauses(name: string): Pauses;
}

/** The most shared connections that a sidecar has dialed, and again that it has accepted. */
export const SHARED_CONNECTIONS_MAX = 5_000;

/** Whether a new handshake would accept the dates of the other end's certificate. */
export function isValidAt(tls: TlsHandshake | undefined, nowMs: number): boolean {
  const { validFromMs = -Infinity, validToMs = Infinity } = tls?.peer ?? {};
  return validFromMs <= nowMs && nowMs <= validToMs;
}
