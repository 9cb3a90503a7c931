/**
 * Goal: with a heap of 256 MB, the largest and the most deeply nested messages of every protocol end
 * no server, and delay no other request by a second. `../largest/table.ts` lists them.
 */

import { afterAll, beforeAll, describe, expect, it } from 'vitest';
import { JOIN_PLACES_MAX } from '../../../src/server/joining/conversation.ts';
import { send, tcp, tls } from '../largest/senders.ts';
import { PROTOCOLS } from '../largest/table.ts';
import { type Lab, openLab } from '../largest/targets.ts';
import { figure, NETWORK } from '../program.ts';
import { Hosts, READY_MS } from '../started-nodes.ts';

const DELAY_MS_MAX = 1_000;

const hosts = new Hosts();
let lab: Lab;
let longest = { ms: 0, what: '' };

beforeAll(async () => {
  lab = await openLab(hosts);
}, 4 * READY_MS);
afterAll(async () => {
  figure(`the longest delay was ${Math.round(longest.ms)} ms, by ${longest.what}`);
  await hosts.close();
});

describe.each(Object.entries(PROTOCOLS))('%s', (_, { messages, listeners, answers }) => {
  it.each(Object.entries(messages))('%s', async (name, make) => {
    const message = make();
    for (const [place, [where, listener]] of Object.entries(listeners).entries()) {
      if (listener.only?.test(name) === false) continue;
      let answer = '';
      for (const caller of listener.callers) {
        const what = `${name} at ${where}, with ${caller}`;
        const sent = listener.send(lab, lab.callers[caller], message);
        const ms = await lab[listener.at ?? 'start'].longestDelay(sent);
        answer = await sent;
        if (process.env['SHOW'])
          figure(`${Math.round(ms)} ${what} ${JSON.stringify(answer.slice(0, 170))}`);
        if (ms > longest.ms) longest = { ms, what };
        expect(ms, what).toBeLessThan(DELAY_MS_MAX);
      }
      if (place === 0) expect(answer).toMatch(answers?.[name] ?? '');
    }
  });
});

// The agent token of a server is known, so its bodies are decoded, but it may not register another node.
it.each([
  ['RPC', 'a map just within the limits', 'a client agent', 'Permission denied'],
  ['HTTP', 'the most checks', 'no certificate', 'read only for a known caller'],
  ['HTTP', 'the most checks', 'a server', 'may have at most 32768'],
  ['HTTP', 'the most checks that are read', 'no certificate', 'Permission denied'],
  ['HTTP', 'checks just within the limits', 'a server', 'lacks permission'],
] as const)('%s: others are served between eight of %s, with %s', async (...row) => {
  const [protocol, name, callerName, refusal] = row;
  const { messages = {}, listeners = {} } = PROTOCOLS[protocol] ?? {};
  const [message, [listener]] = [messages[name]?.(), Object.values(listeners)];
  const caller = lab.callers[callerName];
  const answers = Promise.all(
    Array.from({ length: 8 }, () => listener?.send(lab, caller, message)),
  );
  const ms = await lab.start.longestDelay(answers);
  figure(`eight of ${name}: ${Math.round(ms)} ms`);
  // Those beyond the memory for open requests are dropped.
  expect((await answers).join()).toContain(refusal);
  expect(ms).toBeLessThan(2 * DELAY_MS_MAX);
});

it('only a server may gossip through a gateway', async () => {
  // Without a key, the pool answers with an error message.
  const probe = (caller: keyof Lab['callers']) =>
    send(tls(tcp(lab.start, 8300), lab.callers[caller], 'consul/wan-gossip/stream'), '\x06\x80');
  expect(await probe('a server')).not.toBe('');
  expect(await probe('a client agent')).toBe('');
});

it('idle connections without a certificate do not keep an invited host out', async () => {
  const invitation = await lab.host.output('federation invite -client late');
  let isJoining = true;
  // Each is opened again when the server closes it, but not so fast that it is a flood.
  const idle = async (): Promise<void> => {
    while (isJoining) {
      const socket = tls(tcp(lab.start, 8300), lab.callers['no certificate'], 'mobius/join');
      await new Promise((closed) => socket.resume().once('close', closed));
    }
  };
  const open = Array.from({ length: JOIN_PLACES_MAX / 4 }, idle);
  try {
    await hosts.host('late').start(`-join=${invitation} -address=${NETWORK}.81.5`);
  } finally {
    isJoining = false;
    await Promise.all(open);
  }
});
