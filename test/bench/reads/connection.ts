/**
 * A connection of a benchmark's client, which must take less time for a request than the server
 * does. All connections read into one buffer, and only the head of a response is parsed.
 */

import { connect, type Socket } from 'node:net';
import { connect as connectSecurely, type SecureContext } from 'node:tls';
import type { Request } from './rows.ts';

const PORT = 8500;
export const HTTPS_PORT = 8501;
const HEAD_BYTES_MAX = 768;
const LENGTH = '\r\nContent-Length: ';
/** The end of a chunked response. */
const LAST_CHUNK = '\r\n0\r\n\r\n';
const RECEIVED = Buffer.allocUnsafeSlow(256 * 1024);

/**
 * Calls `answered` at the end of each response. Any status but 200 is an error of the socket. With
 * `secureContext` it uses HTTPS.
 */
export function openConnection(
  host: string,
  answered: () => void,
  secureContext?: SecureContext,
): Socket {
  const end = new AnswerEnd();
  const callback = (length: number): boolean => {
    try {
      if (end.take(length)) answered();
    } catch (error) {
      socket.destroy(error as Error);
    }
    return true;
  };
  const options = { host, onread: { buffer: RECEIVED, callback } };
  const socket =
    secureContext === undefined
      ? connect({ ...options, port: PORT })
      : connectSecurely({ ...options, port: HTTPS_PORT, secureContext, servername: 'localhost' });
  return socket.setNoDelay();
}

/** `headers` are whole lines. */
export function requestText(
  { method, path, body = '' }: Request,
  host: string,
  headers = '',
): string {
  const length = method === 'GET' ? '' : `Content-Length: ${body.length}\r\n`;
  return `${method} ${path} HTTP/1.1\r\nHost: ${host}:${PORT}\r\n${headers}${length}\r\n${body}`;
}

class AnswerEnd {
  #left = 0;
  #tail: string | null = null;

  /** Returns whether the response ends with the first `length` bytes of `RECEIVED`. */
  take(length: number): boolean {
    if (this.#left === 0 && this.#tail === null) this.#begin(length);
    if (this.#tail === null) {
      this.#left -= length;
      return this.#left === 0;
    }
    const last = RECEIVED.toString('latin1', Math.max(0, length - LAST_CHUNK.length), length);
    this.#tail = (this.#tail + last).slice(-LAST_CHUNK.length);
    if (this.#tail !== LAST_CHUNK) return false;
    this.#tail = null;
    return true;
  }

  #begin(length: number): void {
    const text = RECEIVED.toString('latin1', 0, Math.min(length, HEAD_BYTES_MAX));
    const end = text.indexOf('\r\n\r\n');
    if (!text.startsWith('HTTP/1.1 200') || end < 0) throw new Error(`answered: ${text}`);
    const at = text.lastIndexOf(LENGTH, end);
    if (at < 0) this.#tail = '';
    else this.#left = end + 4 + Number.parseInt(text.slice(at + LENGTH.length, end), 10);
  }
}
