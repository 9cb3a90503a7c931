/** Goal: an answer that Node's HTTP/2 refuses, as in a gRPC check, does not abort the process. */

import { once } from 'node:events';
import { type AddressInfo, createServer } from 'node:net';
import { setImmediate } from 'node:timers/promises';
import { expect, it, onTestFinished } from 'vitest';
import { encodeHeaderBlock } from '../../../src/wire/http/hpack.ts';
import { collector } from '../../../src/world/node/memory.ts';
import { createNodeNetwork } from '../../../src/world/node/network.ts';

it('survives a garbage collection right after a refused answer', async () => {
  const head = encodeHeaderBlock([
    [':status', '200'],
    ['x-kept', 'text'],
    ['upgrade', 'h2'],
  ]);
  const server = createServer((socket) => {
    socket.on('error', () => {}).write(Buffer.of(0, 0, 0, 4, 0, 0, 0, 0, 0));
    socket.on('data', (chunk) => {
      if (chunk.includes('ping'))
        socket.write(Buffer.of(0, 0, head.length, 1, 4, 0, 0, 0, 1, ...head));
    });
  });
  onTestFinished(() => void server.close());
  await once(server.listen(0, '127.0.0.1'), 'listening');
  const to = { host: '127.0.0.1', port: (server.address() as AddressInfo).port, timeoutMs: 60_000 };
  const network = createNodeNetwork();
  const ask = async () => {
    const client = await network.http2Client(await network.connectTcp(to));
    const outcome = await client.request({ ':method': 'POST' }, Buffer.from('ping')).catch(String);
    client.close();
    return outcome;
  };
  const outcomes = await Promise.all(Array.from({ length: 10 }, ask));
  for (let turn = 0; turn < 3; turn++) {
    collector()();
    await setImmediate();
  }
  for (const outcome of outcomes) expect(outcome).toMatch(/PROTOCOL_ERROR|Protocol error/);
});
