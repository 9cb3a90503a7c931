/**
 * The sockets of the HTTP API at one address: a port or a unix socket, in clear text or with TLS,
 * which also offers HTTP/2. This file handles connections only; `Serve` answers the requests.
 */

import { chmod, chown, lstat, readFile, rm } from 'node:fs/promises';
import type { Http2Server, ServerHttp2Session } from 'node:http2';
import { type AddressInfo, createServer, type Server, type Socket } from 'node:net';
import { createServer as createTlsServer, type TLSSocket } from 'node:tls';
import { endpointText, systemErrorFrom } from '../../world/errors.ts';
import type { Endpoint, TlsServerOptions } from '../../world/world.ts';
import { ClientConnections } from './client-connections.ts';
import type { Serve } from './exchange.ts';
import { Http1Connection } from './http1/connection.ts';
import { RequestBatch } from './http1/request-batch.ts';
import { exchangeHttp2 } from './http2.ts';

/** A unix socket with its owner and mode; an empty text leaves the system's default. */
export interface SocketFile {
  readonly path: string;
  /** Name or number. */
  readonly user: string;
  /** Name or number. */
  readonly group: string;
  /** Octal, as in chmod. */
  readonly mode: string;
}

export interface ServerOptions {
  readonly at: Endpoint | SocketFile;
  /** Larger header blocks are answered with 431. */
  readonly headerBytesMax: number;
  /** Connections from one address; 0 is no limit. Called for each connection. */
  readonly connectionsPerClientMax: () => number;
  /**
   * Enables TLS. Called for each connection, because certificates are replaced while the agent
   * runs. Handshakes fail until it has returned options.
   */
  readonly tls?: () => TlsServerOptions | undefined;
}

export interface OpenServer {
  /** For a unix socket, the address is `unix://` with its path. */
  readonly endpoint: Endpoint;
  /** Stops accepting connections, closes idle ones, and resolves when the others have ended. */
  drain(): Promise<void>;
  /** Stops listening and drops all connections. */
  close(): Promise<void>;
}

/** After this silence of a client, TCP checks whether it is still connected (Consul). */
const SILENT_CLIENT_MS = 30_000;
/** Interval of the check for late heads: a head that takes one to two intervals is refused. */
const LATE_HEAD_MS = 30_000;

/** Rejects when the address cannot be used (`EADDRINUSE`, `EADDRNOTAVAIL`, `EACCES`). */
export async function openServer(options: ServerOptions, serve: Serve): Promise<OpenServer> {
  const clients = new ClientConnections(options);
  const connections = new Set<Http1Connection>();
  const settings = {
    headerBytesMax: options.headerBytesMax,
    dateLine: createDateLine(),
    batch: new RequestBatch(setImmediate),
  };
  const speakHttp1 = (socket: Socket): void => {
    const connection = new Http1Connection(socket, serve, settings);
    connections.add(connection);
    socket.once('close', () => connections.delete(connection));
  };
  const sessions = new Set<ServerHttp2Session>();
  const server =
    options.tls === undefined
      ? createServer({ ...SOCKETS, allowHalfOpen: true })
      : secure(options.tls, speakHttp1, await openHttp2(serve, sessions));
  server.on('connection', (socket: Socket) => {
    if (clients.admit(socket) && options.tls === undefined) speakHttp1(socket);
  });
  const endpoint = await listen(server, options.at);
  const lateHeads = setInterval(() => {
    for (const connection of connections) connection.refuseLateHead();
  }, LATE_HEAD_MS).unref();
  /** Resolves once all connections are gone. */
  const closed = (): Promise<void> => {
    clearInterval(lateHeads);
    return new Promise((resolve) => server.close(() => resolve()));
  };
  return {
    endpoint,
    drain: () => {
      const gone = closed();
      for (const connection of connections) connection.closeIdle();
      for (const session of sessions) session.close();
      return gone;
    },
    close: () => {
      const gone = closed();
      clients.dropAll();
      return gone;
    },
  };
}

const SOCKETS = {
  keepAlive: true,
  keepAliveInitialDelay: SILENT_CLIENT_MS,
  noDelay: true,
} as const;

/** The `Date` header, renewed each second. */
function createDateLine(): () => string {
  let second = 0;
  let line = '';
  return () => {
    const nowMs = Date.now();
    const now = Math.trunc(nowMs / 1000);
    if (now !== second) {
      second = now;
      line = `Date: ${new Date(nowMs).toUTCString()}\r\n`;
    }
    return line;
  };
}

/** A server that does not listen: it gets open sockets through its `connection` event. */
async function openHttp2(serve: Serve, sessions: Set<ServerHttp2Session>): Promise<Http2Server> {
  // Loaded only for TLS, because it makes the start of an agent longer.
  const { createServer: createHttp2Server } = await import('node:http2');
  const server = createHttp2Server();
  server.on('session', (session) => {
    sessions.add(session);
    session.once('close', () => sessions.delete(session));
  });
  // Clients that send `Expect: 100-continue` get `100` when the body is read, or a refusal.
  for (const event of ['request', 'checkContinue'] as const) {
    server.on(event, (incoming, outgoing) => {
      exchangeHttp2(incoming, outgoing, serve).catch((error) => outgoing.stream.destroy(error));
    });
  }
  return server;
}

function secure(
  tls: () => TlsServerOptions | undefined,
  speakHttp1: (socket: Socket) => void,
  http2: Http2Server,
): Server {
  let used = tls();
  const server = createTlsServer({
    ...SOCKETS,
    ...contextOf(used),
    ALPNProtocols: ['h2', 'http/1.1'],
    requestCert: used?.clientCertificate === 'require',
    rejectUnauthorized: used?.clientCertificate === 'require',
    ...(used === undefined ? {} : { handshakeTimeout: used.handshakeTimeoutMs }),
  });
  // A new certificate must be set before the handshake begins.
  server.prependListener('connection', () => {
    const wanted = tls();
    if (wanted === undefined || sameContext(wanted, used)) return;
    server.setSecureContext(contextOf(wanted));
    used = wanted;
  });
  server.on('secureConnection', (socket: TLSSocket) => {
    if (socket.alpnProtocol === 'h2') http2.emit('connection', socket);
    else speakHttp1(socket);
  });
  return server;
}

function contextOf(tls: TlsServerOptions | undefined) {
  if (tls === undefined) return {};
  return {
    ca: [...tls.caPem],
    cert: tls.identity.certPem,
    key: tls.identity.keyPem,
    minVersion: tls.minVersion,
    ...(tls.ciphers === undefined ? {} : { ciphers: tls.ciphers }),
  };
}

function sameContext(a: TlsServerOptions, b: TlsServerOptions | undefined): boolean {
  return (
    a.identity.certPem === b?.identity.certPem &&
    a.identity.keyPem === b.identity.keyPem &&
    a.caPem.join() === b.caPem.join()
  );
}

async function listen(server: Server, at: Endpoint | SocketFile): Promise<Endpoint> {
  if ('path' in at) await removeOldSocket(at.path);
  await new Promise<void>((resolve, reject) => {
    const failed = (error: Error): void =>
      reject(
        systemErrorFrom(
          error,
          `listen ${'path' in at ? `unix ${at.path}` : `tcp ${endpointText(at)}`}`,
        ),
      );
    // Later errors mean that a connection could not be accepted. The server stays open.
    server.on('error', failed);
    server.listen('path' in at ? { path: at.path } : { host: at.address, port: at.port }, resolve);
  });
  if (!('path' in at)) {
    const bound = server.address() as AddressInfo;
    return { address: bound.address, port: bound.port };
  }
  try {
    await giveSocket(at);
  } catch (error) {
    server.close();
    throw error;
  }
  return { address: `unix://${at.path}`, port: 0 };
}

/** Removes the socket that a killed agent has left. Any other file at the path is kept. */
async function removeOldSocket(path: string): Promise<void> {
  const old = await lstat(path).catch(() => undefined);
  if (old?.isSocket()) await rm(path, { force: true });
}

/** Sets owner and mode. */
async function giveSocket({ path, user, group, mode }: SocketFile): Promise<void> {
  if (user !== '' || group !== '') {
    const uid = await idOf(user, '/etc/passwd', 'user');
    const gid = await idOf(group, '/etc/group', 'group');
    await chown(path, uid ?? process.getuid?.() ?? 0, gid ?? process.getgid?.() ?? 0);
  }
  if (mode === '') return;
  if (!/^[0-7]{1,4}$/.test(mode)) throw new Error(`invalid mode specified: ${mode}`);
  await chmod(path, Number.parseInt(mode, 8));
}

/** The ID of a user or group, given as name or number; `undefined` for an empty text. */
async function idOf(name: string, file: string, kind: string): Promise<number | undefined> {
  if (name === '') return undefined;
  if (/^\d+$/.test(name)) return Number(name);
  const rows = (await readFile(file, 'utf8')).split('\n').map((row) => row.split(':'));
  const id = rows.find(([known]) => known === name)?.[2];
  if (id === undefined) throw new Error(`failed to look up ${kind} ${name}`);
  return Number(id);
}
