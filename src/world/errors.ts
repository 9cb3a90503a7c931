/**
 * Network and disk errors: the operation, the system's error code and a readable text. The texts
 * are those of Go's `net` package, because RPC errors carry them to clients unchanged.
 */

import { joinHostPort } from '../base/text/host-port.ts';
import type { CertificateSummary, ConnectOptions, Endpoint, SystemError } from './world.ts';

const WORDS: Readonly<Record<string, string>> = {
  EACCES: 'permission denied',
  EADDRINUSE: 'address already in use',
  EADDRNOTAVAIL: 'cannot assign requested address',
  ECONNABORTED: 'software caused connection abort',
  ECONNREFUSED: 'connection refused',
  ECONNRESET: 'connection reset by peer',
  EEXIST: 'file exists',
  EHOSTUNREACH: 'no route to host',
  EINVAL: 'invalid argument',
  EIO: 'input/output error',
  EISDIR: 'is a directory',
  EMFILE: 'too many open files',
  EMSGSIZE: 'message too long',
  ENETUNREACH: 'network is unreachable',
  ENOENT: 'no such file or directory',
  ENOSPC: 'no space left on device',
  ENOTDIR: 'not a directory',
  ENOTEMPTY: 'directory not empty',
  ENOTFOUND: 'no such host',
  EPIPE: 'broken pipe',
  ETIMEDOUT: 'i/o timeout',
};

class CodedError extends Error implements SystemError {
  override readonly name = 'SystemError';
  readonly code: string;
  constructor(code: string, message: string, options?: ErrorOptions) {
    super(message, options);
    this.code = code;
  }
}

/** An error with the text `attempt: text of the code` and an optional `cause`. */
export function systemError(code: string, attempt: string, cause?: unknown): SystemError {
  const words = WORDS[code] ?? (cause instanceof Error ? cause.message : code);
  return new CodedError(code, `${attempt}: ${words}`, cause === undefined ? {} : { cause });
}

/** Like `systemError`, with the code of an error that Node threw; `EIO` when it has none. */
export function systemErrorFrom(cause: unknown, attempt: string): SystemError {
  return systemError(codeOf(cause) ?? 'EIO', attempt, cause);
}

/** A failed TCP connection. */
export function dialError(cause: unknown, { host, port }: ConnectOptions): SystemError {
  const attempt = `dial tcp ${joinHostPort(host, port)}`;
  // An error of one address, or of the look-up, has the system's own as its cause.
  const first = cause instanceof CodedError ? (cause.cause ?? cause) : cause;
  return systemErrorFrom(first, codeOf(first) === 'ECONNREFUSED' ? `${attempt}: connect` : attempt);
}

/** The system's code of an error: its own, or that of the first error in an `AggregateError`. */
export function codeOf(error: unknown): string | undefined {
  if (typeof error !== 'object' || error === null) return undefined;
  if ('errors' in error && Array.isArray(error.errors)) return codeOf(error.errors[0]);
  return 'code' in error && typeof error.code === 'string' ? error.code : undefined;
}

/** Why a TLS connection failed. */
export type TlsFailure =
  /** The peer's certificate is not signed by a trusted authority. */
  | 'untrusted'
  /** The peer's certificate is signed by a trusted authority and is not valid now. */
  | 'expired'
  /** The peer's certificate does not contain the requested host name. */
  | 'name-mismatch'
  /** A certificate of the peer was required, and it sent none. */
  | 'no-certificate'
  /** The peer rejected our certificate, or required one and received none. */
  | 'refused'
  /** The two sides share no application protocol. */
  | 'no-protocol'
  /** The two sides share no version or cipher. */
  | 'no-version'
  /** What arrived is not TLS. */
  | 'not-tls'
  /** The peer closed the connection during the handshake. */
  | 'closed'
  /** The handshake took too long. */
  | 'timeout'
  /** The configured certificate, key or CA cannot be used. */
  | 'bad-identity'
  /** Any other failure; the message contains the library's text. */
  | 'other';

/** A failed handshake, or a TLS alert after it. */
export class TlsError extends Error {
  override readonly name = 'TlsError';
  readonly failure: TlsFailure;
  /** The refused certificate: of a server, or with `describesRefused` of a client. Nothing in it is verified. */
  certificate: CertificateSummary | undefined;
  constructor(failure: TlsFailure, message: string, options?: ErrorOptions) {
    super(message, options);
    this.failure = failure;
  }
}

export function handshakeTimeout(timeoutMs: number): TlsError {
  return new TlsError('timeout', `tls: handshake: i/o timeout after ${timeoutMs} ms`);
}

/** The connection below a TLS session has ended, although the peer has not ended the session. */
export function truncationError(): TlsError {
  return new TlsError('closed', 'tls: unexpected EOF: the connection ended without close_notify');
}

/** `10.0.0.1:8300`, `[2001:db8::1]:8300`. */
export function endpointText(endpoint: Endpoint): string {
  return joinHostPort(endpoint.address, endpoint.port);
}
