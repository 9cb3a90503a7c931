/**
 * The inspector's HTTP server: a page, its layout library and two WebSockets, on loopback only.
 *
 * `/stream` serves our page: one message every 100 ms, an array of changes. `/` serves Stately's
 * inspector: the same changes in its protocol, one object per message. Without viewers, nothing is
 * converted to text. Only the demo's inspector also takes orders, to stop and start its processes.
 */

import { createServer, type IncomingMessage, type Server, type ServerResponse } from 'node:http';
import type { AddressInfo } from 'node:net';
import type { Duplex } from 'node:stream';
import { type WebSocket, WebSocketServer } from 'ws';
import { joinHostPort } from '../../base/text/host-port.ts';
import { isLoopback } from '../../model/ip.ts';
import type { Log } from '../../world/log/log.ts';
import type { Clock, Endpoint } from '../../world/world.ts';
import type { PageFiles } from './page.ts';
import { forStately, Reader } from './reader.ts';
import type { Recorder } from './recorder.ts';
import type { ForPage, Hello, Switchable, Totals } from './stream.ts';

/** Maximum number of viewers; further ones are rejected with 503. */
export const VIEWERS_MAX = 8;
export const BATCH_INTERVAL_MS = 100;
/** A viewer with more unsent bytes skips a batch: it gets the changes later, or fewer of them. */
const UNSENT_BYTES_MAX = 4 * 1024 * 1024;
/** Viewers send no messages. */
const INCOMING_BYTES_MAX = 1024;

export interface ConsoleServerOptions {
  /** A loopback address; port 0 selects a free one. */
  readonly at: Endpoint;
  readonly clock: Clock;
  readonly log: Log;
  readonly recorder: Recorder;
  readonly files: PageFiles;
  readonly hello: Hello;
  deadLetters(): number;
  /** Only the demo has it. Without it, the inspector changes nothing. */
  readonly demo?: DemoSwitch | undefined;
}

export interface DemoSwitch {
  readonly processes: readonly Switchable[];
  /** Returns false if the demo takes no orders now, because it is starting or ending. */
  switchProcess(order: 'stop' | 'start', name: string): boolean;
}

export interface ConsoleServer {
  /** URL of the page. */
  readonly url: string;
  close(): Promise<void>;
}

export class NotLoopbackError extends Error {
  override readonly name = 'NotLoopbackError';
  constructor(address: string) {
    super(`the inspector shows everything, so it listens on loopback only, not on ${address}`);
  }
}

/** Rejects if the address is not loopback or cannot be used (`EADDRINUSE`). */
export async function listenConsole(options: ConsoleServerOptions): Promise<ConsoleServer> {
  if (!isLoopback(options.at.address)) throw new NotLoopbackError(options.at.address);
  const server = createServer((request, response) => {
    if (options.demo === undefined || request.method !== 'POST') {
      answer(request, response, options.files);
      return;
    }
    const [status, text] = obey(request, options.demo);
    response.writeHead(status, { 'Content-Type': 'text/plain; charset=utf-8' }).end(text);
  });
  const sockets = new WebSocketServer({ noServer: true, maxPayload: INCOMING_BYTES_MAX });
  const viewers = new Viewers(options);
  server.on('upgrade', (request: IncomingMessage, socket: Duplex, head: Buffer) => {
    const refusal = refusalOf(request, viewers.count);
    if (refusal !== null) {
      socket.end(`HTTP/1.1 ${refusal}\r\nConnection: close\r\nContent-Length: 0\r\n\r\n`);
      return;
    }
    const dialect = request.url === '/stream' ? 'page' : 'stately';
    sockets.handleUpgrade(request, socket, head, (viewer) => viewers.add(viewer, dialect));
  });
  return listening(server, options.at, () => viewers.close());
}

/** Serves the same page with a recording as its source. `recording` is a `Flight` as JSON. */
export function listenWithRecording(
  at: Endpoint,
  files: PageFiles,
  recording: string,
): Promise<ConsoleServer> {
  const page = files.page.replace('<div id="page">', '<div id="page" data-source="recording">');
  const server = createServer((request, response) => {
    const isAsked = request.url === '/recording.json' && request.method === 'GET';
    if (isAsked && isLocal(request.headers.host)) {
      response.writeHead(200, {
        'Content-Type': 'application/json',
        'X-Content-Type-Options': 'nosniff',
        'Cache-Control': 'no-store',
      });
      response.end(recording);
    } else answer(request, response, { ...files, page });
  });
  return listening(server, at, () => {});
}

async function listening(server: Server, at: Endpoint, closing: () => void) {
  await new Promise<void>((resolve, reject) => {
    // Later errors mean that a connection could not be accepted. The server stays open.
    server.on('error', reject);
    server.listen(at.port, at.address, resolve);
  });
  const { address, port } = server.address() as AddressInfo;
  return {
    url: `http://${joinHostPort(address, port)}`,
    close: () =>
      new Promise<void>((resolve) => {
        closing();
        server.close(() => resolve());
        server.closeAllConnections();
      }),
  };
}

/**
 * Loopback does not protect against other pages in a browser on this machine: they can use a host
 * name that resolves to loopback (DNS rebinding), or open a WebSocket from another origin.
 */
function refusalOf(request: IncomingMessage, viewers: number): string | null {
  if (!isLocal(request.headers.host)) return '403 Forbidden';
  const { origin } = request.headers;
  if (origin !== undefined && !isLocal(hostOf(origin))) return '403 Forbidden';
  if (viewers >= VIEWERS_MAX) return '503 Service Unavailable';
  return null;
}

/**
 * Carries out `POST /demo/stop/NAME` or `/demo/start/NAME`. Any page can make a browser send such a
 * request, also a page on another port of this machine, so only the demo's own origin is obeyed.
 */
function obey(
  { url = '', headers, socket }: IncomingMessage,
  demo: DemoSwitch,
): readonly [number, string] {
  const isOwnPage = isLocal(headers.host) && headers.origin === `http://${headers.host}`;
  if (!isOwnPage || !isLoopback(socket.remoteAddress ?? '')) {
    return [403, "Only the demo's own page, on its own machine, may stop and start its processes."];
  }
  const [, order, name] = /^\/demo\/(stop|start)\/([\w-]+)$/.exec(url) ?? [];
  const known = demo.processes.find((one) => one.name === name);
  if (known === undefined) return [404, 'The demo has no such server or gateway.'];
  if (demo.switchProcess(order === 'stop' ? 'stop' : 'start', known.name)) return [202, ''];
  return [409, 'The demo is starting or ending. Try again when its federation stands.'];
}

function hostOf(origin: string): string | undefined {
  return URL.canParse(origin) ? new URL(origin).host : undefined;
}

/** Whether `host[:port]` is a loopback address or `localhost`, without a DNS query. */
function isLocal(host: string | undefined): boolean {
  if (host === undefined) return false;
  const name = host.replace(/:\d+$/, '').replace(/^\[(.*)\]$/, '$1');
  return name === 'localhost' || isLoopback(name);
}

/** The page may not load external resources. */
const POLICY =
  "default-src 'none'; script-src 'unsafe-inline'; worker-src 'self'; style-src 'unsafe-inline'; connect-src 'self' ws:; img-src data:";

function answer(request: IncomingMessage, response: ServerResponse, files: PageFiles): void {
  const path = request.url?.split('?')[0];
  const isRead = request.method === 'GET' || request.method === 'HEAD';
  if (!isLocal(request.headers.host)) {
    response.writeHead(403).end();
  } else if (!isRead || (path !== '/' && path !== '/layout.js')) {
    response.writeHead(404).end();
  } else if (path === '/layout.js') {
    response.writeHead(200, {
      'Content-Type': 'text/javascript; charset=utf-8',
      'Content-Encoding': 'gzip',
      'Content-Security-Policy': "default-src 'none'",
      'Cache-Control': 'no-store',
    });
    response.end(request.method === 'HEAD' ? undefined : Buffer.from(files.layout, 'base64'));
  } else {
    response.writeHead(200, {
      'Content-Type': 'text/html; charset=utf-8',
      'Content-Security-Policy': POLICY,
      'Cache-Control': 'no-store',
      'X-Frame-Options': 'DENY',
    });
    response.end(request.method === 'HEAD' ? undefined : files.page);
  }
}

interface Viewer {
  readonly socket: WebSocket;
  readonly reader: Reader;
  readonly dialect: 'page' | 'stately';
}

/** The connected viewers, and the timer that sends them batches. */
class Viewers {
  readonly #options: ConsoleServerOptions;
  readonly #viewers = new Set<Viewer>();
  #timer: ReturnType<Clock['setTimeout']> | undefined;

  constructor(options: ConsoleServerOptions) {
    this.#options = options;
  }

  get count(): number {
    return this.#viewers.size;
  }

  add(socket: WebSocket, dialect: 'page' | 'stately'): void {
    const viewer = { socket, dialect, reader: new Reader(this.#options.recorder) };
    this.#viewers.add(viewer);
    socket.on('close', () => this.#viewers.delete(viewer));
    // An invalid message from a viewer closes its socket; no other handling is needed.
    socket.on('error', () => socket.terminate());
    if (dialect === 'page') socket.send(JSON.stringify([this.#options.hello]));
    this.#feed(viewer);
    this.#arm();
  }

  close(): void {
    if (this.#timer !== undefined) this.#options.clock.clearTimeout(this.#timer);
    this.#timer = undefined;
    for (const { socket } of this.#viewers) socket.terminate();
    this.#viewers.clear();
  }

  #arm(): void {
    if (this.#timer !== undefined || this.#viewers.size === 0) return;
    this.#timer = this.#options.clock.setTimeout(() => {
      this.#timer = undefined;
      for (const viewer of this.#viewers) this.#feed(viewer);
      this.#arm();
    }, BATCH_INTERVAL_MS);
  }

  #feed(viewer: Viewer): void {
    if (viewer.socket.bufferedAmount > UNSENT_BYTES_MAX) return;
    const { recorder } = this.#options;
    let news: ForPage[];
    try {
      news = viewer.reader.take();
    } catch (error) {
      this.#options.log.warn('the inspector could not read the house', { error });
      return;
    }
    if (viewer.dialect === 'page') {
      viewer.socket.send(JSON.stringify([...news, this.#totals(viewer)]));
    } else {
      for (const one of forStately(news, recorder)) viewer.socket.send(JSON.stringify(one));
    }
  }

  #totals({ reader }: Viewer): Totals {
    const { clock, recorder, deadLetters } = this.#options;
    return {
      type: '@mobius.totals',
      messages: recorder.messages,
      events: recorder.entries,
      deadLetters: deadLetters(),
      dropped: reader.dropped,
      untracked: recorder.untracked,
      unlisted: recorder.unlisted,
      at: clock.now(),
    };
  }
}
