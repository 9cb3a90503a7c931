/** Goal: clients over TCP cannot hold more than the stated limits, and the agent says why. */

import { expect, it } from 'vitest';
import { CONNECTIONS_MAX, listenDns } from '../../../src/api/dns/listen.ts';
import { UNREAD_MS } from '../../../src/api/dns/tcp-connection.ts';
import { createSimulation } from '../../../src/world/simulated/simulation.ts';
import { hear } from '../../compliance/bench.ts';

const ANSWER_BYTES = 60_000;
const QUESTIONS = 40;

async function listening() {
  const simulation = createSimulation({ seed: 1 });
  const { world } = simulation.host({ name: 'agent', addresses: ['10.0.0.1'] });
  const { network } = simulation.host({ name: 'client', addresses: ['10.0.0.2'] }).world;
  const refusals: string[] = [];
  const deps = {
    ...world,
    respond: () => new Uint8Array(ANSWER_BYTES),
    refused: (address: string, why: string) => void refusals.push(`${address}: ${why}`),
  };
  const listener = await simulation.settle(listenDns(deps, { address: '10.0.0.1', port: 53 }));
  const dial = () => network.connectTcp({ host: '10.0.0.1', port: 53, timeoutMs: 1_000 });
  const asking = async () => {
    const stream = await simulation.settle(dial());
    for (let n = 0; n < QUESTIONS; n += 1) stream.write(Uint8Array.of(0, 1, 0));
    return stream;
  };
  return { simulation, listener, refusals, dial, asking };
}

it('a client that asks and never reads is disconnected, and does not delay the end', async () => {
  const { simulation, listener, refusals, asking } = await listening();
  await asking();
  await simulation.run(UNREAD_MS - 100);
  expect(refusals).toEqual([]);
  await simulation.settle(listener.drain(), 200);
  expect(refusals).toEqual(['10.0.0.2: it has not read its answers for 8 s']);
});

it('a client that reads late, but in time, gets all answers', async () => {
  const { simulation, refusals, asking } = await listening();
  const stream = await asking();
  await simulation.run(UNREAD_MS - 100);
  const heard = hear(stream);
  await simulation.run(1_000);
  expect([heard.bytes, heard.ended, refusals]).toEqual([QUESTIONS * (ANSWER_BYTES + 2), false, []]);
});

it('a connection above the limit is closed at once', async () => {
  const { simulation, refusals, dial } = await listening();
  const dials = Array.from({ length: CONNECTIONS_MAX + 1 }, dial);
  const heard = (await simulation.settle(Promise.all(dials))).map(hear);
  await simulation.run(100);
  expect(heard.filter(({ ended }) => ended)).toHaveLength(1);
  expect(refusals).toEqual(['10.0.0.2: 1024 connections are open already']);
});
