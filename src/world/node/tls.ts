/** TLS over an open stream, as client and server. Each kind of failure has its own error. */

import { constants } from 'node:crypto';
import { isIP, type Socket } from 'node:net';
import {
  checkServerIdentity,
  connect,
  createSecureContext,
  createServer,
  type SecureContext,
  type Server,
  type TLSSocket,
} from 'node:tls';
import { textOf } from '../../base/errors/text.ts';
import { Cache } from '../cache.ts';
import {
  codeOf,
  endpointText,
  handshakeTimeout,
  systemErrorFrom,
  TlsError,
  type TlsFailure,
} from '../errors.ts';
import { trustAnchors } from '../trust-anchors.ts';
import type {
  ByteStream,
  PeerCertificate,
  TlsClientOptions,
  TlsHandshake,
  TlsServerOptions,
} from '../world.ts';
import { NodeStream, takeSocket } from './stream.ts';
import { commonNameOf, summaryOf } from './tls-peers.ts';
import {
  ClientSessions,
  CONTEXT_BYTES,
  type Grow,
  SESSION_SECONDS,
  ServerSessions,
} from './tls-sessions.ts';

/**
 * Parsed identities that are cached, by their PEM texts. Parsing one costs about as much as a
 * handshake. Those that were replaced should not stay for long, however much room there is.
 */
const CONTEXTS_MAX = 32;
const LEGACY_SERVERS = constants.SSL_OP_LEGACY_SERVER_CONNECT | constants.SSL_OP_NO_RENEGOTIATION;

/** Runs the client side. Rejects with a `TlsError`. */
export async function tlsClient(
  contexts: TlsContexts,
  stream: ByteStream,
  options: TlsClientOptions,
): Promise<ByteStream> {
  const { context, sessions } = contexts.client(options, stream);
  const servername = options.servername ?? '';
  const destination = destinationOf(stream, options);
  const kept = destination === undefined ? undefined : sessions.find(destination);
  const carrier = takeForHandshake(stream);
  const socket = connect({
    socket: carrier,
    secureContext: context,
    ...(kept && { session: kept.ticket }),
    // Verified below, so that each kind of failure has its own error.
    rejectUnauthorized: false,
    checkServerIdentity: () => undefined,
    minVersion: options.minVersion,
    // RFC 6066 3: a literal address is not sent as server name.
    ...(servername !== '' && isIP(servername) === 0 ? { servername } : {}),
    ...(options.alpn ? { ALPNProtocols: [...options.alpn] } : {}),
  });
  const keep = destination === undefined ? undefined : sessions.collect(socket, destination);
  await handshake(socket, 'secureConnect', options.handshakeTimeoutMs);
  socket.allowHalfOpen = true;
  const resumed = socket.isSessionReused() ? kept : undefined;
  const isToVerify = options.verify !== 'none' && resumed === undefined;
  const refusal = isToVerify ? serverRefusal(socket, options) : undefined;
  if (refusal) {
    refusal.certificate = summaryOf(socket.getPeerCertificate());
    socket.destroy();
    throw refusal;
  }
  const peer = isToVerify ? sessions.peerOf(socket) : undefined;
  if (peer !== undefined) keep?.(peer);
  return new NodeStream(socket, {
    tls: factsOf(socket, options.servername ?? null, (resumed ?? peer)?.certificate),
    readError: readLateError,
    carrier,
    ...(options.halfClose && { halfClose: options.halfClose }),
    ...(options.closeNotify && { closeNotify: options.closeNotify }),
  });
}

/** What a session is kept under; `undefined` if none is wanted. It includes what was verified. */
function destinationOf(stream: ByteStream, options: TlsClientOptions): string | undefined {
  if (!options.resumes) return undefined;
  return `${endpointText(stream.remote)} ${options.verify} ${options.servername}`;
}

/** Runs the server side. Rejects with a `TlsError`. */
export async function tlsServer(
  contexts: TlsContexts,
  stream: ByteStream,
  options: TlsServerOptions,
): Promise<ByteStream> {
  const sessions = contexts.serverSessions(options);
  const server = sessions.borrowServer() ?? serverOf(options, sessions, stream);
  const carrier = takeForHandshake(stream);
  const socket = await accept(server, carrier, options);
  // After a timeout the server may still report the failed handshake, so it is not used again.
  if (!(socket instanceof TlsError && socket.failure === 'timeout')) sessions.returnServer(server);
  if (socket instanceof TlsError) throw socket;
  socket.allowHalfOpen = true;
  const peer = options.clientCertificate === 'require' ? sessions.peerOf(socket) : undefined;
  if (peer instanceof TlsError) {
    socket.destroy();
    throw peer;
  }
  const servername = typeof socket.servername === 'string' ? socket.servername : null;
  return new NodeStream(socket, {
    tls: factsOf(socket, servername, peer),
    readError: readLateError,
    carrier,
    ...(options.closeNotify && { closeNotify: options.closeNotify }),
  });
}

/** Disables half-open streams during the handshake, so that a peer that disconnects ends it. */
function takeForHandshake(stream: ByteStream): Socket {
  const socket = takeSocket(stream);
  socket.allowHalfOpen = false;
  return socket;
}

interface Client {
  readonly context: SecureContext;
  readonly sessions: ClientSessions;
}

/** Parsed identities, each with its sessions. */
export class TlsContexts {
  readonly #clients = new Cache<string, Client>('tlsSessions', { entriesMax: CONTEXTS_MAX });
  readonly #servers = new Cache<string, ServerSessions>('tlsSessions', {
    entriesMax: CONTEXTS_MAX,
  });

  client(options: TlsClientOptions, stream: ByteStream): Client {
    const key = [...options.caPem, options.identity?.certPem, options.identity?.keyPem].join('|');
    const rules = `${options.minVersion}|${options.ciphers}|${options.legacyServers}|${options.smallHello}`;
    return remember(this.#clients, `${rules}|${key}`, (grow) => ({
      sessions: new ClientSessions(options.caPem, options.identity?.certPem ?? '', grow),
      context: orBadIdentity(stream, () =>
        createSecureContext({
          ca: trustAnchors(options.caPem),
          minVersion: options.minVersion,
          ...(options.ciphers ? { ciphers: options.ciphers } : {}),
          ...(options.legacyServers && { secureOptions: LEGACY_SERVERS }),
          ...(options.smallHello && { ecdhCurve: 'X25519:prime256v1' }),
          ...(options.identity
            ? { cert: options.identity.certPem, key: options.identity.keyPem }
            : {}),
        }),
      ),
    }));
  }

  serverSessions(options: TlsServerOptions): ServerSessions {
    const key = serverKey(options);
    if (this.#servers.peek(key)?.areOver) this.#servers.delete(key);
    return remember(
      this.#servers,
      key,
      (grow) => new ServerSessions(options.caPem, options.identity.certPem, grow),
    );
  }
}

function serverOf(
  options: TlsServerOptions,
  { ticketKeys }: ServerSessions,
  stream: ByteStream,
): Server {
  return orBadIdentity(stream, () =>
    createServer({
      ca: trustAnchors(options.caPem),
      cert: options.identity.certPem,
      key: options.identity.keyPem,
      ticketKeys,
      // For each of its two tickets, OpenSSL would parse the client's certificate again.
      ...(options.sessions === 'none' && { secureOptions: constants.SSL_OP_NO_TICKET }),
      sessionTimeout: SESSION_SECONDS,
      requestCert: options.clientCertificate === 'require',
      rejectUnauthorized: options.clientCertificate === 'require',
      minVersion: options.minVersion,
      ...(options.ciphers ? { ciphers: options.ciphers } : {}),
      ...(options.alpn ? { ALPNProtocols: [...options.alpn] } : {}),
    }),
  );
}

function serverKey(options: TlsServerOptions): string {
  const { identity, alpn, minVersion, ciphers, clientCertificate, sessions } = options;
  const texts = [...options.caPem, identity.certPem, identity.keyPem];
  const rules = [minVersion, ciphers, clientCertificate, sessions, alpn?.join(',') ?? '-'];
  return [...rules, ...texts].join('|');
}

/**
 * The cached identity for `key`, created if missing. Its sessions count toward its size, and end with
 * it: their peers then fall back to full handshakes.
 */
function remember<T>(kept: Cache<string, T>, key: string, make: (grow: Grow) => T): T {
  const known = kept.get(key);
  if (known !== undefined) return known;
  const made = make((bytes) => {
    if (kept.peek(key) === made) kept.grow(key, bytes);
  });
  kept.set(key, made, CONTEXT_BYTES);
  return made;
}

function orBadIdentity<T>(stream: ByteStream, make: () => T): T {
  try {
    return make();
  } catch (cause) {
    stream.destroy();
    const words = textOf(cause);
    throw new TlsError('bad-identity', `tls: cannot use the configured certificates: ${words}`, {
      cause,
    });
  }
}

function accept(
  server: Server,
  socket: Socket,
  options: TlsServerOptions,
): Promise<TLSSocket | TlsError> {
  const { handshakeTimeoutMs: timeoutMs } = options;
  return new Promise((resolve) => {
    let refused: TlsError['certificate'];
    const settle = (outcome: TLSSocket | TlsError): void => {
      clearTimeout(timer);
      server.removeAllListeners('secureConnection');
      server.removeAllListeners('tlsClientError');
      server.removeAllListeners('keylog');
      if (outcome instanceof TlsError) {
        outcome.certificate = refused;
        socket.destroy();
      }
      resolve(outcome);
    };
    const timer = setTimeout(() => settle(handshakeTimeout(timeoutMs)), timeoutMs);
    server.once('secureConnection', settle);
    server.once('tlsClientError', (error: Error, secure: TLSSocket) =>
      settle(clientRefusal(secure) ?? readTlsError(error, 'handshake')),
    );
    if (options.describesRefused) {
      // Node discards a refused certificate before it reports the error. Only this event has the socket earlier.
      server.once('keylog', (_, secure: TLSSocket) =>
        secure.prependOnceListener('secure', () => {
          if (!secure.destroyed) refused = summaryOf(secure.getPeerCertificate());
        }),
      );
    }
    server.emit('connection', socket);
  });
}

function handshake(socket: TLSSocket, success: string, timeoutMs: number): Promise<void> {
  return new Promise((resolve, reject) => {
    const settle = (outcome: () => void): void => {
      clearTimeout(timer);
      socket.off(success, succeeded);
      socket.off('error', failed);
      socket.off('close', closed);
      outcome();
    };
    const refuse = (error: TlsError): void =>
      settle(() => {
        socket.on('error', () => {});
        socket.destroy();
        reject(error);
      });
    const succeeded = (): void => settle(resolve);
    const failed = (error: Error): void => refuse(readTlsError(error, 'handshake'));
    const closed = (): void => refuse(new TlsError('closed', 'tls: handshake: EOF'));
    const timer = setTimeout(() => refuse(handshakeTimeout(timeoutMs)), timeoutMs);
    socket.once(success, succeeded);
    socket.once('error', failed);
    socket.once('close', closed);
  });
}

/** Why the client rejects the server's certificate; undefined if it accepts it. */
function serverRefusal(socket: TLSSocket, options: TlsClientOptions): TlsError | undefined {
  if (!socket.authorized) return chainRefusal(socket, 'server');
  if (options.verify !== 'name') return undefined;
  const certificate = socket.getPeerCertificate();
  const mismatch = checkServerIdentity(options.servername ?? '', certificate);
  if (!mismatch) return undefined;
  const names = certificate.subjectaltname ?? `CN ${commonNameOf(certificate)}`;
  return new TlsError(
    'name-mismatch',
    `x509: certificate is valid for ${names.replaceAll('DNS:', '')}, not ${options.servername ?? ''}`,
    { cause: mismatch },
  );
}

/** Why the server rejects the client's certificate; undefined if the handshake failed otherwise. */
function clientRefusal(socket: TLSSocket): TlsError | undefined {
  return socket.authorizationError ? chainRefusal(socket, 'client') : undefined;
}

const EXPIRED_CODES: ReadonlySet<string> = new Set(['CERT_HAS_EXPIRED', 'CERT_NOT_YET_VALID']);

function chainRefusal(socket: TLSSocket, peer: 'client' | 'server'): TlsError {
  const code = String(socket.authorizationError);
  // Certificates of the mesh have no common name.
  const name = commonNameOf(socket.getPeerCertificate());
  const subject = `certificate${name && ` ${name}`} of the ${peer}`;
  if (EXPIRED_CODES.has(code)) {
    return new TlsError('expired', `x509: ${subject} has expired or is not yet valid`);
  }
  return new TlsError('untrusted', `x509: ${subject} is signed by unknown authority (${code})`);
}

const FAILURES: readonly (readonly [RegExp, TlsFailure, string])[] = [
  [/DID_NOT_RETURN_A_CERTIFICATE/, 'no-certificate', "client didn't provide a certificate"],
  [/CERTIFICATE_REQUIRED/, 'refused', 'remote error: certificate required'],
  [
    /ALERT_(BAD_CERTIFICATE|UNKNOWN_CA|CERTIFICATE_\w+)/,
    'refused',
    'remote error: bad certificate',
  ],
  [/NO_APPLICATION_PROTOCOL/, 'no-protocol', 'no application protocol'],
  [
    /PROTOCOL_VERSION|UNSUPPORTED_PROTOCOL|NO_SHARED_CIPHER|VERSION_TOO_LOW/,
    'no-version',
    'protocol version not supported',
  ],
  [
    /WRONG_VERSION_NUMBER|HTTP_REQUEST|BAD_RECORD_TYPE|UNKNOWN_PROTOCOL|PACKET_LENGTH_TOO_LONG/,
    'not-tls',
    'first record does not look like a TLS handshake',
  ],
  [/ECONNRESET|EPIPE/, 'closed', 'connection reset by peer'],
];

function readTlsError(error: Error, during: string): TlsError {
  const code = 'code' in error ? String(error.code) : '';
  const all = `${code} ${error.message.toUpperCase().replaceAll(' ', '_')}`;
  const known = FAILURES.find(([pattern]) => pattern.test(all));
  if (!known) {
    // OpenSSL's reason is two words; its message also contains addresses and source lines.
    const words = 'reason' in error ? String(error.reason) : error.message;
    return new TlsError('other', `tls: ${during}: ${words}`, { cause: error });
  }
  return new TlsError(known[1], `tls: ${during}: ${known[2]}`, { cause: error });
}

function readLateError(error: Error): Error {
  const code = codeOf(error) ?? '';
  // Node's codes for TLS errors start with `ERR_`; all others are system errors.
  if (!code.startsWith('ERR_')) return systemErrorFrom(error, 'tls');
  return readTlsError(error, 'after the handshake');
}

function factsOf(
  socket: TLSSocket,
  servername: string | null,
  peer: PeerCertificate | undefined,
): TlsHandshake {
  return {
    alpn: typeof socket.alpnProtocol === 'string' ? socket.alpnProtocol : null,
    servername,
    ...(peer ? { peer } : {}),
    ...(socket.isSessionReused() && { resumed: true }),
  };
}
