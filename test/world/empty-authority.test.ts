/** Goal: requests with an empty `:authority`, as consul-dataplane sends them without TLS, are served. */

import { once } from 'node:events';
import { connect } from 'node:net';
import * as fc from 'fast-check';
import { expect, it } from 'vitest';
import { AuthorityFiller } from '../../src/world/node/empty-authority.ts';
import { createNodeWorld } from '../../src/world/node/node-world.ts';

const PREFACE = 'PRI * HTTP/2.0\r\n\r\nSM\r\n\r\n';
const [DATA, HEADERS, SETTINGS] = [0, 1, 4];
const FILLED = '\x01\x09localhost';

function frame(type: number, flags: number, stream: number, payload: string): Buffer {
  const head = Buffer.from([0, 0, 0, type, flags, 0, 0, 0, stream]);
  head.writeUIntBE(payload.length, 0, 3);
  return Buffer.concat([head, Buffer.from(payload, 'latin1')]);
}

/** The byte 0x81 also occurs in lengths, values, priorities, padding and bodies. */
const conversation = (authority: string): Buffer =>
  Buffer.concat([
    Buffer.from(PREFACE),
    frame(SETTINGS, 0, 0, ''),
    frame(HEADERS, 0x4, 1, `\x83\x86\x45\x81\x63${authority}\x40\x01a\x01\x81`),
    frame(DATA, 0, 1, '\x81'.repeat(40)),
    frame(
      HEADERS,
      0x2c,
      3,
      `\x02\0\0\0\0\x81\x20\x00\x7f\x03${'\x81'.repeat(130)}\0${authority}\0\0`,
    ),
    frame(HEADERS, 0xc, 5, '\x01\x83\x81'),
  ]);

it('fills in the authority and nothing else, however the bytes are split', async () => {
  const whole = conversation('\x81');
  const cuts = fc.array(fc.nat(whole.length), { maxLength: 30 });
  const isFilled = (places: number[]): void => {
    const filler = new AuthorityFiller(PREFACE.length);
    const ends = [...places.sort((a, b) => a - b), whole.length];
    const parts = ends.map((end, at) => filler.feed(whole.subarray(ends[at - 1] ?? 0, end)));
    expect(Buffer.concat(parts).equals(conversation(FILLED))).toBe(true);
  };
  await fc.assert(fc.property(cuts, isFilled), { seed: 1, numRuns: 200 });
});

it('takes any frame of headers, and lengthens it at most by the name', async () => {
  const passes = (flags: number, block: Uint8Array): void => {
    const given = frame(HEADERS, flags, 1, Buffer.from(block).toString('latin1'));
    const added = new AuthorityFiller(0).feed(given).length - given.length;
    expect([0, FILLED.length - 1]).toContain(added);
  };
  await fc.assert(fc.property(fc.nat(255), fc.uint8Array(), passes), { seed: 1, numRuns: 500 });
});

it("Node's server gets the request, and learns when the client is gone", async () => {
  const { network } = createNodeWorld();
  const seen: string[] = [];
  const listener = await network.listenTcp({ address: '127.0.0.1', port: 0 }, (stream) => {
    const served = network.http2Server(
      stream,
      (exchange) => {
        seen.push(`${exchange.headers[':authority']} ${exchange.headers[':path']}`);
        exchange.listen({ data: () => {}, closed: () => seen.push('closed') });
        exchange.respond({ ':status': '200' });
        exchange.write(Buffer.from('the answer'));
      },
      { authority: 'may be empty' },
    );
    void served.then(() => seen.push('ended'));
  });
  const client = connect(listener.endpoint.port, '127.0.0.1');
  let received = '';
  client.on('data', (chunk) => {
    received += chunk;
  });
  await once(client, 'connect');
  const request = frame(HEADERS, 0x4, 1, '\x83\x86\x84\x81');
  client.write(Buffer.concat([Buffer.from(PREFACE), frame(SETTINGS, 0, 0, ''), request]));
  await expect.poll(() => received).toContain('the answer');
  client.destroy();
  await expect.poll(() => seen.toSorted()).toEqual(['closed', 'ended', 'localhost /']);
  await listener.close();
});
