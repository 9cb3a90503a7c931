/** Goal: an idle connection outlasts a short outage, also if it is an ordinary socket of Node. */

import { expect, onTestFinished, test, vi } from 'vitest';
import { bindings, type Handle, KEEP_ALIVE } from '../../../src/world/node/direct/handles.ts';
import { createNodeNetwork } from '../../../src/world/node/network.ts';
import type { ByteStream } from '../../../src/world/world.ts';

test('both ends of a connection probe for longer than the 10 s that Node chooses', async () => {
  const sample = bindings().createHandle();
  sample.close();
  const set = vi.spyOn(Object.getPrototypeOf(sample) as Handle, 'setKeepAlive');
  onTestFinished(() => set.mockRestore());
  const network = createNodeNetwork();
  const accepting = Promise.withResolvers<ByteStream>();
  const listener = await network.listenTcp({ address: '127.0.0.1', port: 0 }, accepting.resolve);
  const { port } = listener.endpoint;
  const dialed = await network.connectTcp({ host: '127.0.0.1', port, timeoutMs: 10_000 });
  const accepted = await accepting.promise;
  onTestFinished(async () => {
    for (const stream of [dialed, accepted]) stream.reset();
    await listener.close();
  });
  const listSettings = () => {
    const latest = new Map(set.mock.contexts.map((handle, at) => [handle, set.mock.calls[at]]));
    return [...latest.values()].map((call) => call?.slice(1).join(' ')).sort();
  };
  const probes = `${KEEP_ALIVE.probeSeconds} ${KEEP_ALIVE.probes}`;
  expect(listSettings()).toEqual([`15 ${probes}`, `60 ${probes}`]);
  accepted.probeSooner?.();
  expect(listSettings()).toEqual([`15 ${probes}`, `15 ${probes}`]);
});
