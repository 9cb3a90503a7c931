/** Goal: a flow keeps the borders of its datagrams, and drops and counts what is late or too much. */

import * as fc from 'fast-check';
import { expect, test, vi } from 'vitest';
import { FLOW_LIMITS, Flow } from '../../../../src/mesh/proxy/udp/flow.ts';
import { UdpFlows } from '../../../../src/mesh/proxy/udp/flows.ts';
import {
  DATAGRAMS_PREFACE,
  DatagramReader,
  frameDatagram,
} from '../../../../src/wire/calls/datagrams.ts';
import { createSimulation } from '../../../../src/world/simulated/simulation.ts';
import type { ByteStream } from '../../../../src/world/world.ts';

const HERE = { address: '127.0.0.1', port: 161 };

function createFlow() {
  const simulation = createSimulation({ seed: 1 });
  const { world } = simulation.host({ name: 'host', addresses: ['10.0.0.1'] });
  const [dropped, sent]: [string[], string[]] = [[], []];
  const room = {
    clock: world.clock,
    waitingBytes: 0,
    dropped: (limit: string) => void dropped.push(limit),
  };
  const send = (bytes: Uint8Array) => void sent.push(Buffer.from(bytes).toString());
  const flow = new Flow(room, {
    local: HERE,
    remote: HERE,
    idleMs: FLOW_LIMITS.idleMs,
    send,
    ended: () => {},
  });
  return { simulation, world, room, flow, dropped, sent };
}

test('datagrams are read back as they were framed, in pieces of any size', async () => {
  const datagrams = fc.array(
    fc.record({ atMs: fc.nat(2 ** 32 - 1), bytes: fc.uint8Array({ maxLength: 50 }) }),
  );
  const property = fc.property(datagrams, fc.integer({ min: 1, max: 80 }), (all, size) => {
    const bytes = Buffer.concat([DATAGRAMS_PREFACE, ...all.map(frameDatagram)]);
    const reader = new DatagramReader();
    const read = [];
    for (let at = 0; at < bytes.length; at += size)
      read.push(...(reader.read(bytes.subarray(at, at + size)) ?? []));
    expect(read.map(({ atMs, bytes }) => [atMs, [...bytes]])).toEqual(
      all.map(({ atMs, bytes }) => [atMs, [...bytes]]),
    );
  });
  await fc.assert(property, { seed: 120 });
});

test('a call of TCP is reset at its first byte, and sends no datagram', async () => {
  const { flow, sent, simulation } = createFlow();
  let reason = '';
  const closed = (error?: Error): void => {
    reason = error?.message ?? '';
  };
  flow.stream.listen({ data: () => {}, closed });
  flow.stream.write(Buffer.from('G'));
  await simulation.run(1);
  expect([sent, reason]).toEqual([[], expect.stringContaining('give /udp to both')]);
});

test('while its call takes nothing, a flow holds no more than its limit, and not for long', async () => {
  const { flow, room, dropped, simulation } = createFlow();
  for (let count = 0; count < 1_000; count += 1) flow.receive(new Uint8Array(1_000));
  expect(room.waitingBytes).toBeLessThanOrEqual(FLOW_LIMITS.flowBytesMax);
  await simulation.run(FLOW_LIMITS.waitMs + 1);
  flow.receive(Buffer.from('fresh'));
  const reader = new DatagramReader();
  const read: string[] = [];
  flow.stream.listen({
    data: (chunk) => read.push(...(reader.read(chunk) ?? []).map(({ bytes }) => `${bytes}`)),
  });
  await simulation.run(1);
  expect([read, dropped.length, room.waitingBytes]).toEqual([['fresh'], 1_000, 0]);
});

test('a datagram that has waited on the way is dropped, also where its time wraps around', async () => {
  const { flow, sent, dropped, simulation } = createFlow();
  const startMs = 2 ** 32 - 500;
  const arrive = (text: string, afterMs: number) =>
    flow.stream.write(frameDatagram({ atMs: startMs + afterMs, bytes: Buffer.from(text) }));
  flow.stream.write(DATAGRAMS_PREFACE);
  arrive('first', 0);
  await simulation.run(20_000);
  arrive('stale', 1_000);
  arrive('fresh', 19_000);
  expect([sent, dropped.length]).toEqual([['first', 'fresh'], 1]);
});

test('at the limit of flows, a new one replaces one that is quiet, and none that is in use', async () => {
  const { simulation, world, dropped, room } = createFlow();
  const streams: ByteStream[] = [];
  await simulation.settle(
    new UdpFlows(world.network, world.clock, room.dropped).listen(HERE, (one) => streams.push(one)),
  );
  const sendFromNewPort = async () => {
    const socket = await world.network.bindUdp({ ...HERE, port: 0 }, { received: () => {} });
    socket.send(Uint8Array.of(1), HERE);
  };
  await simulation.settle(
    Promise.all(Array.from({ length: FLOW_LIMITS.flowsMax + 1 }, sendFromNewPort)),
  );
  await simulation.run(3_000);
  expect([streams.length, dropped]).toEqual([FLOW_LIMITS.flowsMax, ['1024 flows of UDP']]);
  await simulation.settle(sendFromNewPort());
  await simulation.run(10);
  expect(streams).toHaveLength(FLOW_LIMITS.flowsMax + 1);
});

test('a place that keeps all flows to a service in use gives way to another, down to an equal part', async () => {
  const { simulation, world, room } = createFlow();
  const flows = new UdpFlows(world.network, world.clock, room.dropped);
  const countOpened = async (place: string, count: number): Promise<number> => {
    const opening = Array.from({ length: count }, () => flows.connect(HERE, undefined, place));
    const all = await simulation.settle(Promise.allSettled(opening));
    return all.filter(({ status }) => status === 'fulfilled').length;
  };
  const { flowsMax } = FLOW_LIMITS;
  expect(await countOpened('peer:kiosk', flowsMax + 1)).toBe(flowsMax);
  expect(await countOpened('peer:plant', 1)).toBe(1);
  expect(await countOpened('peer:kiosk', 1)).toBe(0);
  expect(await countOpened('peer:plant', flowsMax)).toBe(flowsMax / 2 - 1);
});

test('a datagram above the limit of flows does not read the clock for each flow', async () => {
  const { simulation, world, dropped, room } = createFlow();
  await simulation.settle(
    new UdpFlows(world.network, world.clock, room.dropped).listen(HERE, () => {}),
  );
  const sendFromNewPorts = async (length: number) => {
    const bind = () => world.network.bindUdp({ ...HERE, port: 0 }, { received: () => {} });
    for (const socket of await simulation.settle(Promise.all(Array.from({ length }, bind))))
      socket.send(Uint8Array.of(1), HERE);
    await simulation.run(10);
  };
  await sendFromNewPorts(FLOW_LIMITS.flowsMax);
  const reads = vi.spyOn(world.clock, 'monotonic');
  await sendFromNewPorts(10);
  expect(dropped).toHaveLength(10);
  expect(reads.mock.calls.length).toBeLessThan(100);
});
