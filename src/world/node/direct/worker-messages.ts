/**
 * What a process and its forwarding workers send each other. Streams, pairs and lanes have numbers:
 * positive ones from the parent, and negative ones for the streams that arrive in a worker's lane.
 */

import { codeOf, TlsError, type TlsFailure } from '../../errors.ts';
import type { LaneChange } from '../../worker-types.ts';
import type {
  CertificateSummary,
  Endpoint,
  TlsClientOptions,
  TlsHandshake,
  TlsServerOptions,
} from '../../world.ts';

/** Both processes measure and report at this interval while they carry bytes. */
export const PERIOD_MS = 100;

export type Handshake =
  | { readonly kind: 'tls-client'; readonly options: TlsClientOptions }
  | { readonly kind: 'tls-server'; readonly options: TlsServerOptions };

/** `read` asks for one chunk, and `write` is answered with `drained`. */
export type StreamOrder = { readonly stream: number } & (
  | Handshake
  | { readonly kind: 'read' | 'end' | 'destroy' | 'reset' | 'reset-after-writes' }
  | { readonly kind: 'write' | 'unshift'; readonly bytes: Uint8Array }
);

/** The first order for a lane starts it. */
export type LaneOrder = { readonly lane: number } & (
  | { readonly kind: 'detach' | 'ask-idle' }
  | { readonly kind: 'attach'; readonly stream: number; readonly side: 'dialer' | 'acceptor' }
  | { readonly kind: 'open'; readonly stream: number; readonly visited: readonly string[] }
  | { readonly kind: 'close'; readonly reason: string }
);

export type Order =
  | StreamOrder
  | LaneOrder
  /** It comes with a handle. */
  | { readonly kind: 'socket'; readonly stream: number }
  | { readonly kind: 'join'; readonly pair: number; readonly near: number; readonly far: number }
  | { readonly kind: 'part'; readonly pair: number }
  | { readonly kind: 'ping' };

export interface Ends {
  readonly local: Endpoint;
  readonly remote: Endpoint;
}

export type StreamReport = { readonly stream: number } & (
  | { readonly kind: 'secured'; readonly tls: TlsHandshake | undefined }
  | { readonly kind: 'data'; readonly bytes: Uint8Array }
  | { readonly kind: 'end' | 'drained' | 'broken' }
  | { readonly kind: 'closed'; readonly failure: Failure | undefined }
);

export type Report =
  | StreamReport
  /** The first report, and the answer to a ping. */
  | { readonly kind: 'ready' }
  /** The worker has the handle, or has lost it: that of the sender can be closed. */
  | { readonly kind: 'taken'; readonly stream: number }
  | { readonly kind: 'lane'; readonly lane: number; readonly change: LaneChange }
  | {
      readonly kind: 'opened';
      readonly lane: number;
      readonly stream: number;
      readonly ends: Ends;
      readonly visited: readonly string[];
    }
  | {
      readonly kind: 'period';
      /** The share of the period in which the worker was not waiting, from 0 to 1. */
      readonly busy: number;
      readonly bytes: readonly (readonly [pair: number, forward: number, backward: number])[];
      readonly closed: readonly (readonly [pair: number, failure: Failure | undefined])[];
    };

/** An error with the fields by which callers decide. Node would send only its text. */
export interface Failure {
  readonly message: string;
  readonly code: string | undefined;
  readonly tls?: { readonly failure: TlsFailure; readonly of: CertificateSummary | undefined };
}

export function failureOf(error: Error): Failure {
  const tls = error instanceof TlsError && { failure: error.failure, of: error.certificate };
  return { message: error.message, code: codeOf(error), ...(tls && { tls }) };
}

export function errorFrom({ message, code, tls }: Failure): Error {
  if (tls === undefined) return Object.assign(new Error(message), code && { code });
  return Object.assign(new TlsError(tls.failure, message), { certificate: tls.of });
}
