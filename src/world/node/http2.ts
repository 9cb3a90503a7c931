/** HTTP/2 over an open stream, as the client. */

import type { ClientHttp2Session } from 'node:http2';
import { collectedAnswer } from '../http2-calls.ts';
import type {
  ByteStream,
  Http2Answer,
  Http2Call,
  Http2Client,
  Http2Headers,
  Http2Listener,
} from '../world.ts';
import { plainBytes, takeSocket } from './stream.ts';

/** Loads Node's HTTP/2 module on the first call, because few agents need it. */
export async function http2Client(stream: ByteStream): Promise<Http2Client> {
  const { connect } = await import('node:http2');
  const scheme = stream.tls === undefined ? 'http' : 'https';
  const socket = takeSocket(stream);
  // Otherwise calls would stay open after the peer has closed its side.
  socket.allowHalfOpen = false;
  // Node crashes the process when a session starts on a TLS socket that is still writing.
  while (socket.writableLength > 0 && !socket.destroyed) await nextTurn();
  return new Client(connect(`${scheme}://localhost`, { createConnection: () => socket }));
}

function nextTurn(): Promise<void> {
  return new Promise((resolve) => void setImmediate(resolve));
}

class Client implements Http2Client {
  readonly #session: ClientHttp2Session;
  /** Resolves when the peer's settings arrive, which prove that it supports HTTP/2. */
  readonly #greeted: Promise<void>;
  #failure: Error | undefined;

  constructor(session: ClientHttp2Session) {
    this.#session = session;
    session.on('error', (error) => {
      this.#failure ??= error;
    });
    this.#greeted = new Promise((resolve, reject) => {
      session.once('remoteSettings', () => resolve());
      session.once('close', () => reject(this.#lost()));
    });
    this.#greeted.catch(() => {});
  }

  get usable(): boolean {
    return !this.#session.closed && !this.#session.destroyed;
  }

  async ping(): Promise<void> {
    await this.#greeted;
    await new Promise<void>((resolve, reject) => {
      const lost = (): void => reject(this.#lost());
      if (!this.usable) return lost();
      this.#session.once('close', lost);
      const sent = this.#session.ping((error) => {
        this.#session.off('close', lost);
        if (error === null) resolve();
        else reject(error);
      });
      if (!sent) lost();
    });
  }

  request(headers: Http2Headers, body: Uint8Array): Promise<Http2Answer> {
    return collectedAnswer(this, headers, body);
  }

  open(headers: Http2Headers, body: Uint8Array | 'streamed', listener: Http2Listener): Http2Call {
    const call = this.#session.request({ ...headers });
    let trailers: Http2Headers = {};
    let failure: Error | undefined;
    call.on('response', (received) => listener.headers(textsOf(received)));
    call.on('trailers', (received) => {
      trailers = textsOf(received);
    });
    call.on('data', (chunk: Buffer) => listener.data(plainBytes(chunk)));
    call.on('drain', () => listener.drain?.());
    // A response can end before a streamed request, which would then keep the call open.
    if (body === 'streamed') call.once('end', () => call.close());
    call.once('error', (error) => {
      failure = error;
    });
    call.once('close', () => listener.ended(trailers, failure ?? this.#failure));
    // Node has ended a GET already.
    if (body !== 'streamed' && call.writable) call.end(body);
    return {
      write: (chunk) => call.writable && call.write(chunk),
      end: () => void (call.writable && call.end()),
      pause: () => void call.pause(),
      resume: () => void call.resume(),
      cancel: () => call.close(CANCEL),
    };
  }

  close(): void {
    this.#session.destroy();
  }

  #lost(): Error {
    return this.#failure ?? new Error('http2: client conn not usable');
  }
}

/** The error code for cancelled requests (RFC 9113, section 7). */
const CANCEL = 8;

export function textsOf(headers: object): Http2Headers {
  return Object.fromEntries(Object.entries(headers).map(([name, value]) => [name, String(value)]));
}
