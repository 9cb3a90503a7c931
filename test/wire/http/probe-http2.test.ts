/** Goal: the HTTP/2 of checks reads what Node's server writes, and no bytes make it throw or hang. */

import { once } from 'node:events';
import { createServer, type ServerHttp2Stream } from 'node:http2';
import type { AddressInfo } from 'node:net';
import * as fc from 'fast-check';
import { expect, it, onTestFinished } from 'vitest';
import { encodeHeaderBlock } from '../../../src/wire/http/hpack.ts';
import { probeHttp2 } from '../../../src/wire/http/probe-http2.ts';
import { createNodeWorld } from '../../../src/world/node/node-world.ts';
import type { ByteStream, StreamListener } from '../../../src/world/world.ts';

const REQUEST = { method: 'GET', target: '/', host: 'shop', header: {}, body: '' };

function frame(type: number, flags: number, id: number, payload: Uint8Array): Buffer {
  return Buffer.of(0, 0, payload.length, type, flags, 0, 0, 0, id, ...payload);
}

/** The status and body that these bytes give when they arrive in pieces of `size`, or the error. */
function outcomeOf(bytes: Buffer, size: number): Promise<string> {
  const listeners: StreamListener[] = [];
  const stream: Partial<ByteStream> = {
    listen: (listener) => void listeners.push(listener),
    write: () => true,
    destroy: () => void listeners.pop(),
  };
  const answer = probeHttp2(stream as ByteStream, REQUEST, 100);
  for (let at = 0; at < bytes.length; at += size) listeners[0]?.data(bytes.subarray(at, at + size));
  listeners[0]?.end?.();
  return answer.then(({ status, body }) => `${status} ${body}`, String);
}

it('exchanges headers of any text and length with another implementation', async () => {
  const server = createServer().on('stream', (stream: ServerHttp2Stream, headers) => {
    const echo = { 'retry-after': String(headers['x-text']) };
    // The final answer then refers to the dynamic table.
    stream.on('error', () => {}).additionalHeaders({ ':status': 103, ...echo });
    stream.respond({ ':status': 429, ...echo }, { endStream: true });
  });
  onTestFinished(() => void server.close());
  await once(server.listen(0, '127.0.0.1'), 'listening');
  const to = { host: '127.0.0.1', port: (server.address() as AddressInfo).port, timeoutMs: 60_000 };
  const { network } = createNodeWorld();
  const lengths = fc.constantFrom(1, 126, 127, 255, 2000, 40_000);
  const property = fc.property(fc.string({ size: 'medium' }), lengths, async (some, length) => {
    const text = `a${some}a`.padEnd(length, 'e');
    const request = { ...REQUEST, header: { 'X-Text': [text] } };
    const answer = await probeHttp2(await network.connectTcp(to), request, 0);
    expect(answer).toMatchObject({ status: 429, retryAfter: text });
  });
  await fc.assert(property, { numRuns: 25 });
});

it('accepts padding, and the Upgrade header that a proxy has passed on', async () => {
  const head = encodeHeaderBlock([
    [':status', '200'],
    ['upgrade', 'h2,h2c'],
  ]);
  const bytes = Buffer.concat([frame(1, 4, 1, head), frame(0, 9, 1, Buffer.from('\x02ok\0\0'))]);
  expect(await outcomeOf(bytes, 1)).toBe('200 ok');
});

it('ends any frames with an answer or a plain error, however they are split', async () => {
  const payload = fc.oneof(fc.uint8Array(), fc.constant(Uint8Array.of(0x88)));
  const type = fc.oneof(fc.nat(1), fc.nat(10));
  const frames = fc.array(fc.tuple(type, fc.nat(63), fc.nat(1), payload));
  const property = fc.property(frames, fc.integer({ min: 1, max: 20 }), async (all, size) => {
    const bytes = Buffer.concat(all.map((parts) => frame(...parts)));
    const whole = await outcomeOf(bytes, bytes.length);
    expect(whole).toMatch(/^(\d{3} |Error: (malformed|http2:|unexpected end))/);
    expect(await outcomeOf(bytes, size)).toBe(whole);
  });
  await fc.assert(property, { numRuns: 300 });
});
