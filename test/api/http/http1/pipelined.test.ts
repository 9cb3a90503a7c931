/**
 * Goal: responses to pipelined requests are sent in one write, and a single one at once. All
 * requests are answered, however slowly the client reads.
 */

import type { Socket } from 'node:net';
import { Duplex } from 'node:stream';
import { expect, it } from 'vitest';
import { Http1Connection } from '../../../../src/api/http/http1/connection.ts';
import { type HttpAnswer, textAnswer } from '../../../../src/api/http/message.ts';

const GET = 'GET / HTTP/1.1\r\nHost: x\r\n\r\n';

interface Written {
  readonly chunk: Buffer;
}

/** Records each write to the system. */
class RecordedSocket extends Duplex {
  readonly writes: string[] = [];

  override _read(): void {}

  override _write(chunk: Buffer, _encoding: string, done: () => void): void {
    this.writes.push(chunk.toString());
    done();
  }

  override _writev(chunks: Written[], done: () => void): void {
    this.writes.push(Buffer.concat(chunks.map(({ chunk }) => chunk)).toString());
    done();
  }
}

/** The client reads the latest write when `release` is called. */
class SlowSocket extends RecordedSocket {
  release = (): void => {};

  override _write(chunk: Buffer, encoding: string, done: () => void): void {
    super._write(chunk, encoding, () => {
      this.release = done;
    });
  }

  override _writev(chunks: Written[], done: () => void): void {
    super._writev(chunks, () => {
      this.release = done;
    });
  }

  destroySoon(): void {
    this.end();
  }
}

function serveOn(socket: Duplex, answer: () => HttpAnswer): void {
  const serve = { answer, closing: new AbortController().signal, failed: () => {} };
  const settings = { headerBytesMax: 1_000, dateLine: () => '' };
  new Http1Connection(socket as unknown as Socket, serve, settings);
}

it.each([1, 2, 20])('%i requests in one packet cause one write', async (count) => {
  const socket = new RecordedSocket();
  let served = 0;
  serveOn(socket, () => textAnswer(200, `answer ${++served};`));
  socket.push(GET.repeat(count));
  await expect.poll(() => socket.writes).toHaveLength(1);
  const answers = socket.writes.join('').match(/answer \d+/g);
  expect(answers).toEqual(Array.from({ length: count }, (_, at) => `answer ${at + 1}`));
});

it('a client that ends its side while it reads a response gets the next one', async () => {
  const socket = new SlowSocket();
  let served = 0;
  serveOn(socket, () => textAnswer(200, `answer ${++served};`.padEnd(100_000)));
  const ended = new Promise((resolve) => socket.once('end', resolve));
  socket.push(GET.repeat(2));
  socket.push(null);
  await ended;
  expect(served).toBe(1);
  socket.release();
  expect(served).toBe(2);
  expect(socket.writes.join('')).toContain('answer 2');
});
