/** Goal: queries for other zones are sent to recursors, and only their answers are accepted. */

import { describe, expect, it } from 'vitest';
import { Recursors } from '../../../src/api/dns/recursors.ts';
import { FIRST_QUESTION_MS, IDLE_MS } from '../../../src/api/dns/tcp-connection.ts';
import { silentLog } from '../../../src/world/log/log.ts';
import { createNodeWorld } from '../../../src/world/node/node-world.ts';
import { type DnsFixture, dnsFixture, UPSTREAM } from '../../support/protocols/dns-fixture.ts';
import { questionBytes } from '../../support/protocols/dns-messages.ts';

const OUTSIDE = { name: 'www.example.com', type: 'A' } as const;
const NOBODY = '10.9.0.3:54';

/** The query as an answer without records. */
function answered(question: Uint8Array, code = 0, id?: number): Uint8Array {
  const answer = Uint8Array.from(question);
  answer[2] = (answer[2] ?? 0) | 0x80;
  answer[3] = 0x80 | code;
  if (id !== undefined) answer.set([id >>> 8, id & 0xff]);
  return answer;
}

async function upstream(
  { upstream: { network }, settle }: DnsFixture,
  answers: (question: Uint8Array) => readonly Uint8Array[],
): Promise<{ readonly asked: Uint8Array[] }> {
  const asked: Uint8Array[] = [];
  const socket = await settle(
    network.bindUdp(
      { address: UPSTREAM, port: 53 },
      {
        received: (question, from) => {
          asked.push(question);
          for (const answer of answers(question)) socket.send(answer, from);
        },
      },
    ),
  );
  return { asked };
}

describe('a query for another zone', () => {
  it('is sent to the recursor with another ID, and answered with its own', async () => {
    const fixture = await dnsFixture({ recursors: [UPSTREAM] });
    const { asked } = await upstream(fixture, (question) => [answered(question, 3)]);
    const question = questionBytes(OUTSIDE, 4711);
    expect(await fixture.send(question)).toEqual(answered(question, 3));
    expect(asked).toHaveLength(1);
    expect(asked[0]?.subarray(2)).toEqual(question.subarray(2));
    expect(asked[0]?.subarray(0, 2)).not.toEqual(question.subarray(0, 2));
  });

  it('is not answered with the answer to another query', async () => {
    const fixture = await dnsFixture({ recursors: [UPSTREAM] });
    const id = (question: Uint8Array) => ((question[0] ?? 0) << 8) | (question[1] ?? 0);
    await upstream(fixture, (question) => [
      answered(question, 0, id(question) ^ 1),
      question,
      Uint8Array.of(1, 2, 3),
      answered(questionBytes({ ...OUTSIDE, name: 'www.example.org' }, id(question))),
      answered(question, 3),
    ]);
    expect((await fixture.ask(OUTSIDE)).flags).toBe('8183');
  });

  it('is sent to the next recursor when one does not answer or fails', async () => {
    const fixture = await dnsFixture({ recursors: [NOBODY, UPSTREAM] });
    await upstream(fixture, (question) => [answered(question)]);
    expect((await fixture.ask(OUTSIDE)).flags).toBe('8180');
  });

  it('does not wait for a recursor whose port is closed, with real sockets', async () => {
    const world = createNodeWorld();
    const at = { address: '127.0.0.1', port: 0 };
    const open = await world.network.bindUdp(at, {
      received: (question, from) => open.send(answered(question), from),
    });
    const closed = await world.network.bindUdp(at, { received: () => {} });
    await closed.close();
    const recursors = [closed.endpoint, open.endpoint];
    const policy = { recursors, recursorOrder: 'given', recursorTimeoutMs: 600_000 } as const;
    const question = questionBytes(OUTSIDE);
    const answer = await new Recursors(world, silentLog).ask(question, 'udp', policy);
    expect(answer).toEqual(answered(question));
    await open.close();
  });

  it('fails when no recursor answers, and is refused when there is none', async () => {
    const silent = await dnsFixture({ recursors: [NOBODY] });
    expect((await silent.ask(OUTSIDE)).flags).toBe('8182');
    expect((await (await dnsFixture()).ask(OUTSIDE)).flags).toBe('8105');
  });
});

describe('a host name in the catalog', () => {
  it.each([
    ['db.service.consul', 'A', [1]],
    ['db.service.consul', 'AAAA', [28]],
    ['outside.node.consul', 'AAAA', [28]],
    ['alias.node.consul', 'AAAA', [28]],
    ['db.service.consul', 'SRV', [1, 28]],
  ] as const)('is resolved for %s %s with the type of the question', async (name, type, types) => {
    const fixture = await dnsFixture({ recursors: [UPSTREAM] });
    fixture.store.node('outside', { Address: OUTSIDE.name });
    fixture.store.node('alias', { Address: 'outside.node.consul' });
    fixture.store.service('outside', { Service: 'db' });
    const { asked } = await upstream(fixture, (question) => [answered(question)]);
    await fixture.ask({ name, type });
    expect(asked.map((question) => question.at(-3))).toEqual(types);
  });
});

describe('a connection', () => {
  async function connected(fixture: DnsFixture) {
    const { endpoint } = fixture.listener;
    const options = { host: endpoint.address, port: endpoint.port, timeoutMs: 1_000 };
    const stream = await fixture.settle(fixture.upstream.network.connectTcp(options));
    const got: number[] = [];
    const state = { open: true, got };
    stream.listen({
      data: (chunk) => void got.push(...chunk),
      end: () => stream.end(),
      closed: () => {
        state.open = false;
      },
    });
    return { stream, state };
  }

  it('has its queries answered in their order, however its data is split', async () => {
    const fixture = await dnsFixture();
    const { stream, state } = await connected(fixture);
    const frames = [1, 2, 3].flatMap((id) => {
      const question = questionBytes({ name: 'nope.service.consul', type: 'A' }, id);
      return [0, question.length, ...question];
    });
    for (const byte of frames) stream.write(Uint8Array.of(byte));
    await fixture.run(1_000);
    const ids: number[] = [];
    for (let at = 0; at < state.got.length; at += 2 + (state.got[at + 1] ?? 0)) {
      ids.push(state.got[at + 3] ?? 0);
    }
    expect(ids).toEqual([1, 2, 3]);
  });

  it('is closed when it has no queries', async () => {
    const fixture = await dnsFixture();
    const { stream, state } = await connected(fixture);
    const question = questionBytes({ name: 'nope.service.consul', type: 'A' });
    stream.write(Uint8Array.from([0, question.length, ...question]));
    await fixture.run(FIRST_QUESTION_MS + 1_000);
    expect(state.open).toBe(true);
    await fixture.run(IDLE_MS);
    expect(state.open).toBe(false);
    const silent = await connected(fixture);
    await fixture.run(FIRST_QUESTION_MS + 1_000);
    expect(silent.state.open).toBe(false);
  });
});
