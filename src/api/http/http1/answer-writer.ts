/** Writes the responses of one connection. A small body is written together with its head. */

import type { Writable } from 'node:stream';
import type { ApiSocket } from '../../../world/api-sockets.ts';
import { byteLength, type Outgoing, type Packing } from '../exchange.ts';
import type { HttpAnswer } from '../message.ts';
import { isGzipAccepted } from '../options.ts';
import { closesConnection, headText, unusualHeadText } from './answer-head.ts';
import { joined, LatestResponse, type ResponseParts } from './latest-response.ts';
import type { Http1Request } from './request.ts';
import { StreamedBody } from './streamed-body.ts';

/** A larger body is not copied into one buffer with its head, but written separately. */
const COPIED_BYTES_MAX = 2 * 1024;

const latest = new LatestResponse();

export class AnswerWriter implements Outgoing {
  /** Whether the connection stays open after the latest response. */
  keepsAlive = true;
  /** Whether a part of the response to the current request has been sent. */
  begun = false;
  readonly #socket: ApiSocket;
  readonly #dateLine: () => string;
  readonly #done: () => void;
  #request: Http1Request | null = null;
  #streamed: StreamedBody | null = null;
  #clientEnded: () => void = () => {};

  /** `done` is called after each response. */
  constructor(socket: ApiSocket, dateLine: () => string, done: () => void) {
    this.#socket = socket;
    this.#dateLine = dateLine;
    this.#done = done;
  }

  /** Call it for each request, before the response. */
  answering(request: Http1Request): void {
    this.#request = request;
    this.begun = false;
  }

  /** Lets go of the latest request and of its handler. */
  forget(): void {
    this.#request = null;
    this.#clientEnded = () => {};
  }

  get acceptsGzip(): boolean {
    return isGzipAccepted(this.#request?.headers['accept-encoding']);
  }

  send(answer: HttpAnswer, body: string | Uint8Array, packing: Packing): void {
    this.begun = true;
    const parts = { answer, body, packing, date: this.#dateLine() };
    const repeated = this.#isUsual() ? latest.repeated(parts) : undefined;
    if (repeated === undefined) this.#compose(parts);
    else this.#socket.write(repeated);
    this.#done();
  }

  open(answer: HttpAnswer, packing: Packing): Writable {
    this.begun = true;
    const before = packing === 'plain' ? '' : 'Content-Encoding: gzip\r\n';
    const { method, version } = this.#request as Http1Request;
    // In HTTP/1.0 the end of the connection marks the end of the body.
    if (version === '1.0') this.keepsAlive = false;
    const isChunked = version === '1.1' && method !== 'HEAD';
    const after = isChunked ? 'Transfer-Encoding: chunked\r\n' : '';
    const head = this.#head(answer, this.#dateLine(), before, after);
    this.#socket.write(head, 'latin1');
    const framing = method === 'HEAD' ? 'none' : isChunked ? 'chunked' : 'plain';
    const body = new StreamedBody(this.#socket, framing);
    this.#streamed = body;
    body.once('finish', () => {
      this.#streamed = null;
      this.#done();
    });
    return body;
  }

  onClientEnd(gone: () => void): void {
    this.#clientEnded = gone;
  }

  /** The client has ended its side. */
  clientEnded(): void {
    this.#clientEnded();
  }

  /** The connection is closed. */
  closed(): void {
    this.#streamed?.destroy();
  }

  /** Whether the response has its body, and leaves the connection open. */
  #isUsual(): boolean {
    return this.keepsAlive && this.#request?.method !== 'HEAD';
  }

  #compose(parts: ResponseParts): void {
    const { answer, body, packing, date } = parts;
    const length = byteLength(body);
    const line = `Content-Length: ${length}\r\n`;
    const head =
      packing === 'plain'
        ? this.#head(answer, date, line, '')
        : this.#head(answer, date, 'Content-Encoding: gzip\r\n', line);
    if (this.#isUsual()) latest.remember(parts, head);
    this.#write(head, this.#request?.method === 'HEAD' ? '' : body, length);
  }

  #head(answer: HttpAnswer, date: string, before: string, after: string): string {
    const framing = { before, after };
    const common = {
      date,
      connection: this.keepsAlive ? 'Connection: keep-alive\r\n' : 'Connection: close\r\n',
    } as const;
    const usual = headText(answer, framing, common);
    if (usual !== undefined) return usual;
    if (closesConnection(answer.headers)) this.keepsAlive = false;
    return unusualHeadText(answer, framing, common);
  }

  #write(head: string, body: string | Uint8Array, length: number): void {
    const socket = this.#socket;
    // ASCII text, which is the usual case.
    if (typeof body === 'string' && (body.length === length || body === '')) {
      socket.write(head + body, 'latin1');
      return;
    }
    if (length > COPIED_BYTES_MAX) {
      socket.cork();
      socket.write(head, 'latin1');
      socket.write(body);
      socket.uncork();
      return;
    }
    socket.write(joined(head, body));
  }
}
