/** The frames and messages of a tunnel between gateways. */

import { TunnelSession } from '../../../src/wire/tunnel/session.ts';
import { encodeHeader, FLAG, FRAME } from '../../../src/wire/yamux/frames.ts';
import { ManualClock } from '../../support/world/manual-clock.ts';
import type { Target } from '../engine/target.ts';
import { FakeStream, settled } from './fake-stream.ts';

function data(id: number, text: string, flags: number = FLAG.none): Buffer {
  return Buffer.concat([encodeHeader(FRAME.data, flags, id, text.length), Buffer.from(text)]);
}

const WAY = { to: 'plant', kind: 'relayed', relays: ['hub'], problem: '', problemAt: '' };
const FRAMES = [
  ...[
    { type: 'hello', id: 'shop/0a', role: 'gateway' },
    { type: 'offers', set: [['plant', ['hub/1b', 'west/2c']]], gone: ['east'] },
    { type: 'ways', set: [WAY], gone: [] },
    { type: 'refused', reason: 'no' },
    { type: 'leaving' },
    { type: 'progress', progress: { began: 7, committed: 9, tookOverAtMs: 0 } },
    { type: 'later' },
  ].map((message) => data(0, JSON.stringify(message))),
  data(1, 'shop/0a hub/1b', FLAG.syn),
  data(1, 'abcd'),
  encodeHeader(FRAME.windowUpdate, FLAG.none, 1, 1000),
  encodeHeader(FRAME.ping, FLAG.syn, 0, 0),
  encodeHeader(FRAME.ping, FLAG.ack, 0, 0),
  encodeHeader(FRAME.windowUpdate, FLAG.fin, 1, 0),
  data(3, 'shop/0a', FLAG.syn),
  encodeHeader(FRAME.windowUpdate, FLAG.rst, 3, 0),
];

export const TUNNEL_TARGET: Target = {
  name: 'tunnel',
  input: 'stream',
  outcomeBytes: { base: 4096, perByte: 512 },
  tokens: FRAMES.slice(6),
  seeds: () => [...FRAMES, Buffer.concat(FRAMES)],
  async read(pieces) {
    const connection = new FakeStream();
    const received: Buffer[][] = [];
    const said: unknown[] = [];
    new TunnelSession({
      connection,
      side: 'acceptor',
      clock: new ManualClock(),
      listener: {
        message: (message) => void said.push(message),
        opened: (stream, visited) => {
          const parts: Buffer[] = [];
          said.push(visited);
          received.push(parts);
          const echo = (chunk: Uint8Array): void => {
            parts.push(Buffer.from(chunk));
            stream.write(chunk);
          };
          stream.listen({ data: echo, end: () => stream.end() });
        },
        silenceChanged: () => {},
        closed: () => void said.push('closed'),
      },
    });
    connection.play(pieces);
    await settled();
    return [received.map((parts) => Buffer.concat(parts)), said];
  },
};
