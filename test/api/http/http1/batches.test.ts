// Requests of several connections in one turn, and responses that repeat the one before.

import type { Socket } from 'node:net';
import { Duplex } from 'node:stream';
import * as fc from 'fast-check';
import { describe, expect, it } from 'vitest';
import type { Serve } from '../../../../src/api/http/exchange.ts';
import { Http1Connection } from '../../../../src/api/http/http1/connection.ts';
import { BATCH_MAX, RequestBatch } from '../../../../src/api/http/http1/request-batch.ts';
import { type HttpAnswer, textAnswer } from '../../../../src/api/http/message.ts';
import { findFairQueue } from '../../../../src/world/queue/fair-queue.ts';
import { OWN_JOB } from '../../../../src/world/queue/job.ts';
import { TurnClock } from '../../../support/world/turn-clock.ts';

const get = (path: string): string => `GET ${path} HTTP/1.1\r\nHost: x\r\n\r\n`;

/** A server whose turns end when a test says so. */
class Server {
  /** What handlers and sockets have seen, in order. */
  readonly events: string[] = [];
  readonly due: (() => void)[] = [];
  readonly clock = new TurnClock();
  readonly queue = findFairQueue(this.clock);
  date = '';
  endTurn = (): void => {};
  answer: Serve['answer'] = ({ target }) => {
    this.events.push(`handled ${target}`);
    return textAnswer(200, target);
  };
  readonly #batch = new RequestBatch((run) => {
    this.endTurn = run;
  });

  connect() {
    const received: string[] = [];
    const socket = new Duplex({
      read: () => {},
      write: (chunk: Buffer, _, done) => {
        received.push(chunk.toString());
        this.events.push(`sent ${chunk.toString().split('\r\n').at(-1)}`);
        done();
      },
    });
    Object.assign(socket, { destroySoon: () => socket.end() });
    const connection = new Http1Connection(
      socket as unknown as Socket,
      {
        answer: (raw) => this.answer(raw),
        closing: new AbortController().signal,
        failed: () => {},
      },
      {
        headerBytesMax: 1_000,
        dateLine: () => this.date,
        batch: this.#batch,
        queue: this.queue,
        inTurn: (run) => this.due.push(run),
      },
    );
    const send = (text: string): void => void socket.emit('data', Buffer.from(text));
    return { socket, connection, received, send };
  }
}

/** A client whose request for `/b` waits for its batch. */
function waiting() {
  const server = new Server();
  server.connect().send(get('/a'));
  server.events.length = 0;
  const client = server.connect();
  client.send(get('/b'));
  return { server, client };
}

it('the wait of a client that has disconnected ends in its turn', () => {
  const server = new Server();
  server.answer = (raw) => new Promise(() => raw.onDisconnect?.(() => server.events.push('gone')));
  const client = server.connect();
  client.send(get('/wait'));
  client.socket.emit('close');
  expect(server.events).toEqual([]);
  for (const run of server.due) run();
  expect(server.events).toEqual(['gone']);
});

describe('requests of one turn', () => {
  it('are all handled before they are answered, except for the first', () => {
    const server = new Server();
    for (const path of ['/a', '/b', '/c']) server.connect().send(get(path));
    expect(server.events.splice(0)).toEqual(['handled /a', 'sent /a']);
    server.endTurn();
    expect(server.events.splice(0)).toEqual(['handled /b', 'handled /c', 'sent /b', 'sent /c']);
    server.connect().send(get('/d'));
    expect(server.events).toEqual(['handled /d', 'sent /d']);
  });

  it('are also handled before they are answered if they have waited in the queue', async () => {
    const server = new Server();
    const { answer, queue } = server;
    server.answer = (raw) =>
      queue.admit(
        OWN_JOB,
        async () => answer(raw),
        () => textAnswer(429, ''),
      );
    for (const path of ['/a', '/b', '/c']) server.connect().send(get(path));
    server.endTurn();
    await server.clock.finish();
    expect(server.events.splice(0, 3)).toEqual(['handled /a', 'handled /b', 'handled /c']);
    expect(server.events.toSorted()).toEqual(['sent /a', 'sent /b', 'sent /c']);
  });

  it('do not wait for more than a full batch', () => {
    const { server, client } = waiting();
    for (let more = 1; more < BATCH_MAX; more++) server.connect().send(get('/c'));
    expect(client.received).toHaveLength(0);
    server.connect().send(get('/c'));
    expect(client.received).toHaveLength(1);
  });

  it('are handed on in order, if many arrive at once', () => {
    const server = new Server();
    const paths = Array.from({ length: 500 }, (_, at) => `/${at}`);
    for (const path of paths) server.connect().send(get(path));
    server.endTurn();
    const handled = server.events.filter((event) => event.startsWith('handled'));
    expect(handled).toEqual(paths.map((path) => `handled ${path}`));
  });

  it.each(['client', 'server'])('are answered if the %s ends the connection', (side) => {
    const { server, client } = waiting();
    if (side === 'client') client.socket.emit('end');
    else client.connection.closeIdle();
    server.endTurn();
    expect(server.events).toEqual(['handled /b', 'sent /b']);
    expect(client.socket.writableEnded).toBe(true);
  });

  it('are not handled after their connection was reset', () => {
    const { server, client } = waiting();
    client.socket.destroy();
    server.endTurn();
    expect(server.events).toEqual([]);
  });

  it('are each answered once and in order, however their bytes are spread over turns', async () => {
    const put = 'PUT /2 HTTP/1.1\r\nHost: x\r\nContent-Length: 3\r\n\r\nabc';
    const step = fc.tuple(fc.nat(2), fc.integer({ min: 1, max: 60 }), fc.nat(5));
    const property = fc.property(fc.array(step, { maxLength: 30, size: 'max' }), (steps) => {
      const server = new Server();
      const left = get('/1') + put + get('/3') + get('/4');
      const clients = [0, 1, 2].map(() => ({ ...server.connect(), left }));
      for (const [at, length, turn] of steps) {
        const client = clients[at] as (typeof clients)[number];
        client.send(client.left.slice(0, length));
        client.left = client.left.slice(length);
        if (turn === 0) server.endTurn();
      }
      for (const client of clients) client.send(client.left);
      server.endTurn();
      for (const { received } of clients) {
        expect(received.map((text) => text.slice(-2))).toEqual(['/1', '/2', '/3', '/4']);
      }
    });
    await fc.assert(property, { seed: 1 });
  });
});

describe('a response', () => {
  const usual = {
    request: get('/'),
    date: 'Date: 1\r\n',
    status: 200,
    headers: { One: '1', Two: '2' } as HttpAnswer['headers'],
    body: 'ä' as HttpAnswer['body'],
  };
  const variants: readonly Partial<typeof usual>[] = [
    {},
    { request: 'HEAD / HTTP/1.1\r\nHost: x\r\n\r\n' },
    { request: 'GET / HTTP/1.0\r\n\r\n' },
    { date: 'Date: 2\r\n' },
    { status: 404 },
    { headers: { One: '1' } },
    { headers: { One: '1', Two: '3' } },
    { headers: { Two: '2', One: '1' } },
    { headers: { One: '1', Two: '2', Connection: 'close' } },
    { body: 'ö' },
    { body: null },
    { body: Buffer.alloc(5_000, 'x') },
  ];

  function exchange(variant: Partial<typeof usual>) {
    const { request, date, ...answer } = { ...usual, ...variant };
    const server = Object.assign(new Server(), { date, answer: () => answer });
    const { send, received, socket } = server.connect();
    send(request);
    return { text: received.join(''), ended: socket.writableEnded };
  }

  it('is the same after any other one', () => {
    for (const variant of variants) {
      exchange({ status: 500, headers: {}, body: 'unlike all others' });
      const composed = exchange(variant);
      for (const before of variants) {
        exchange(before);
        exchange(before);
        expect(exchange(variant)).toEqual(composed);
      }
    }
  });
});
