/** Goal: a slow peer counts as alive, and a fast one does not hold up the server. */

import { expect, it } from 'vitest';
import { dialedLink } from '../../../src/server/peering/link.ts';
import { frameOf } from '../../../src/server/peering/messages.ts';
import { framed } from '../../../src/wire/grpc/frames.ts';
import { createSimulation } from '../../../src/world/simulated/simulation.ts';
import type { Http2Client, Http2Listener } from '../../../src/world/world.ts';

function dialed() {
  const simulation = createSimulation({ seed: 1 });
  const { clock } = simulation.host({ name: 'a', addresses: ['10.0.0.1'] }).world;
  const seen = { heard: 0, messages: 0, isPaused: false, endedAfter: -1 };
  let peer: Http2Listener | undefined;
  const unused = () => Promise.reject(new Error('not used'));
  const client: Http2Client = {
    ...{ usable: true, ping: unused, request: unused, close: () => {} },
    open: (_headers, _body, listener) => {
      peer = listener;
      const pause = (isPaused: boolean) => () => void Object.assign(seen, { isPaused });
      return { write: () => true, end() {}, cancel() {}, pause: pause(true), resume: pause(false) };
    },
  };
  dialedLink(client, {}, 'peer', clock).link.listen({
    heard: () => void seen.heard++,
    message: () => void seen.messages++,
    drained: () => {},
    ended: () => void Object.assign(seen, { endedAfter: seen.messages }),
  });
  return { simulation, seen, peer };
}

it('hears the parts of a message that is still on its way', () => {
  const { seen, peer } = dialed();
  const frame = framed(new Uint8Array(1_000));
  for (const at of [0, 100, 200]) peer?.data(frame.subarray(at, at + 100));
  expect(seen).toMatchObject({ heard: 3, messages: 0 });
});

it('passes many messages on a few at a time, and the end after the last', async () => {
  const { simulation, seen, peer } = dialed();
  peer?.data(
    Buffer.concat(
      Array.from({ length: 1_000 }, () => frameOf({ heartbeat: { IsWatched: false } })),
    ),
  );
  peer?.ended({ 'grpc-status': '0' });
  expect(seen).toMatchObject({ messages: 64, isPaused: true, endedAfter: -1 });
  await simulation.run(100);
  expect(seen).toMatchObject({ messages: 1_000, isPaused: false, endedAfter: 1_000 });
});
