/** Goal: past each limit of the gRPC server there is a refusal that names it, and room comes back. */

import { once } from 'node:events';
import { type ClientHttp2Session, type ClientHttp2Stream, connect } from 'node:http2';
import { afterEach, expect, it, vi } from 'vitest';
import { textOf } from '../../../src/base/errors/text.ts';
import { RequestRoom } from '../../../src/rpc/server/request-room.ts';
import { framed } from '../../../src/wire/grpc/frames.ts';
import { FIRST_MESSAGE_MS, GrpcServer } from '../../../src/wire/grpc/server.ts';
import { statusOf } from '../../../src/wire/grpc/status.ts';
import { createNodeWorld } from '../../../src/world/node/node-world.ts';
import { ManualClock } from '../../support/world/manual-clock.ts';

const limits = {
  connectionsMax: 2,
  callsMax: 4,
  callsPerConnectionMax: 3,
  messageBytesMax: 1_000,
  unfinishedBytesMax: 1_200,
};
const PATIENT = { timeout: 60_000 };
const cleanups: (() => unknown)[] = [];
afterEach(() => Promise.all(cleanups.splice(0).map((cleanup) => cleanup())));

/** A server that sends each message back. */
async function echoServer(room?: RequestRoom) {
  const { network } = createNodeWorld();
  const clock = new ManualClock();
  const refusals: string[] = [];
  const server = new GrpcServer({
    network,
    clock,
    limits,
    room,
    answering: async () => (call) => {
      call.noteCaller('known');
      call.received = (message) => call.send(framed(message));
    },
  });
  const listener = await network.listenTcp({ address: '127.0.0.1', port: 0 }, (stream) => {
    server.serve(stream).catch((error) => {
      refusals.push(textOf(error));
      stream.destroy();
    });
  });
  cleanups.push(() => void listener.close());
  const dial = (): ClientHttp2Session => {
    const client = connect(`http://127.0.0.1:${listener.endpoint.port}`).on('error', () => {});
    cleanups.push(() => client.destroy());
    return client;
  };
  return { dial, clock, refusals };
}

class Call {
  readonly stream: ClientHttp2Stream;
  /** `echo`, the status of a refusal, or `closed` if there was no response. */
  readonly outcome: Promise<string>;

  constructor(client: ClientHttp2Session, bytes: Uint8Array = framed(Buffer.of(1))) {
    this.stream = client.request({ ':method': 'POST', ':path': '/echo' }).on('error', () => {});
    this.stream.resume().write(bytes);
    this.outcome = new Promise((resolve) => {
      this.stream.on('close', () => resolve('closed'));
      this.stream.on('response', (headers) => {
        const status = statusOf(headers as Record<string, string>);
        resolve(status === null ? 'echo' : `${status.code}: ${status.text}`);
      });
    });
  }
}

const outcomeOn = (client: ClientHttp2Session): Promise<string> => new Call(client).outcome;

it('closes connections beyond the limit, and accepts one when another has closed', async () => {
  const { dial, refusals } = await echoServer();
  const first = dial();
  expect([await outcomeOn(first), await outcomeOn(dial())]).toEqual(['echo', 'echo']);
  expect(await outcomeOn(dial())).toBe('closed');
  expect(refusals).toEqual([expect.stringContaining('the limit of 2 gRPC connections is reached')]);
  first.destroy();
  await vi.waitFor(async () => expect(await outcomeOn(dial())).toBe('echo'), PATIENT);
});

it('refuses calls beyond the limit of their connection, and of the server', async () => {
  const { dial } = await echoServer();
  const [one, other] = [dial(), dial()];
  const open = [new Call(one), new Call(one), new Call(one)];
  expect(await Promise.all(open.map(({ outcome }) => outcome))).toEqual(['echo', 'echo', 'echo']);
  expect(await outcomeOn(one)).toMatch(
    /^ResourceExhausted: .* 3 open gRPC calls on one connection/,
  );
  expect(await outcomeOn(other)).toBe('echo');
  expect(await outcomeOn(other)).toMatch(/^ResourceExhausted: the limit of 4 open gRPC calls is/);
  open[0]?.stream.close(8);
  await vi.waitFor(async () => expect(await outcomeOn(other)).toBe('echo'), PATIENT);
});

it('ends the largest unfinished message, and lets the others complete', async () => {
  const { dial } = await echoServer();
  const [client, other] = [dial(), dial()];
  const whole = framed(Buffer.alloc(1_000));
  const large = new Call(client, whole.subarray(0, 900));
  const small = new Call(client, whole.subarray(0, 400));
  expect(await large.outcome).toMatch(/^ResourceExhausted: unfinished messages exceed 1200 bytes/);
  small.stream.write(whole.subarray(400));
  expect(await small.outcome).toBe('echo');
  const next = new Call(other, whole.subarray(0, 900));
  expect(await outcomeOn(other)).toBe('echo');
  next.stream.write(whole.subarray(900));
  expect(await next.outcome).toBe('echo');
});

it('ends a call without a message in time, and closes it although the client does not', async () => {
  const { dial, clock } = await echoServer();
  const client = dial();
  const silent = new Call(client, Buffer.of(0));
  const busy = new Call(client);
  await busy.outcome;
  await vi.waitFor(() => expect(clock.armed).toBe(1), PATIENT);
  await clock.advance(FIRST_MESSAGE_MS);
  expect(await silent.outcome).toBe('DeadlineExceeded: no message arrived within 30 s');
  await vi.waitFor(() => expect(silent.stream.closed).toBe(true), PATIENT);
  expect(busy.stream.closed).toBe(false);
});

it('counts calls with their headers and requests in the memory of the port', async () => {
  const room = new RequestRoom(20_000);
  const { dial } = await echoServer(room);
  const client = dial();
  const full = /^ResourceExhausted: .*max-old-space-size/;
  expect(await outcomeOn(client)).toBe('echo');
  expect(await new Call(client, framed(Buffer.alloc(900))).outcome).toMatch(full);
  client.destroy();
  await vi.waitFor(() => expect(room.bytes).toBe(20_000), PATIENT);
  const padded = dial().request({ ':path': '/echo', padding: 'a'.repeat(15_000) });
  const [headers] = await once(
    padded.on('error', () => {}),
    'response',
  );
  expect(statusOf(headers)?.code).toBe('ResourceExhausted');
});
