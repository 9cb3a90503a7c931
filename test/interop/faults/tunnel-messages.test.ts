/**
 * Goal: with a heap of 256 MB, no message of a tunnel ends a server or its gateway, or delays a
 * request by a second, whichever certificate its sender has, and at either end.
 */

import { readFileSync } from 'node:fs';
import { join } from 'node:path';
import { connect, createServer, type TLSSocket } from 'node:tls';
import { afterAll, expect, test } from 'vitest';
import { BATCH_MAX, GONE_MAX, MESSAGE_BYTES_MAX } from '../../../src/wire/tunnel/limits.ts';
import { TUNNEL_ALPN } from '../../../src/wire/tunnel/messages.ts';
import { encodeHeader, FLAG, FRAME } from '../../../src/wire/yamux/frames.ts';
import { killProgram, NETWORK, type Program, pause, until } from '../program.ts';
import { type Host, Hosts, READY_MS, untilReaches } from '../started-nodes.ts';

const CALL_PACE_MS = 20;

const [HUB, APP, SHOP] = [`${NETWORK}.87.1`, `${NETWORK}.87.2`, `${NETWORK}.88.1`];
const SMALL_HEAP = ['env', 'NODE_OPTIONS=--max-old-space-size=256'];

const hosts = new Hosts();
afterAll(() => hosts.close());

function frame(message: string | object): Buffer {
  const text = Buffer.from(typeof message === 'string' ? message : JSON.stringify(message));
  return Buffer.concat([encodeHeader(FRAME.data, FLAG.none, 0, text.length), text]);
}

const times = (count: number, text: string): string => Array(count).fill(text).join();
const repeated = (count: number, bytes: Buffer): Buffer => Buffer.concat(Array(count).fill(bytes));

/** What a gateway with this ID could send. Some are valid, and only many. */
function floods(id: string): readonly Buffer[] {
  const half = MESSAGE_BYTES_MAX / 2 - 50;
  const path = [id, ...Array(15).fill(`${'x'.repeat(128)}/${'y'.repeat(32)}`)];
  const offers = (batch: number): Buffer => {
    const set = Array.from({ length: BATCH_MAX }, (_, at) => [`dc-${batch}-${at}`, path]);
    return frame({ type: 'offers', set, gone: [] });
  };
  const gone = Array.from({ length: GONE_MAX }, (_, at) => `dc-${at}`);
  const streams = (first: string): Buffer =>
    Buffer.concat(
      Array.from({ length: 50_000 }, (_, at) => [
        encodeHeader(FRAME.data, FLAG.syn, 2 * at + 1, id.length),
        Buffer.from(id),
        encodeHeader(FRAME.data, FLAG.none, 2 * at + 1, first.length),
        Buffer.from(first),
      ]).flat(),
    );
  return [
    frame(`{"type":"ways","gone":[],"set":[${times(340_000, '{}')}]}`),
    frame(`{"type":"offers","set":[],"gone":[${times(GONE_MAX, '1')}]}`),
    frame(`{"type":"offers","gone":[],"set":[${times(BATCH_MAX, `[1,[${times(16, '1')}]]`)}]}`),
    frame(`{"type":"hello","host":{"servers":[${times(half, '1')}]}}`),
    frame(`{"type":"ways","set":${'['.repeat(half)}${']'.repeat(half)}}`),
    frame(`${'{"a":'.repeat(170_000)}1${'}'.repeat(170_000)}`),
    Buffer.concat([encodeHeader(FRAME.data, FLAG.none, 0, 0xffff_ffff), Buffer.alloc(1 << 20)]),
    Buffer.concat([
      ...Array.from({ length: 20 }, (_, batch) => offers(batch)),
      repeated(5, frame({ type: 'offers', set: [], gone })),
      repeated(50_000, frame({ type: 'leaving' })),
      repeated(50_000, encodeHeader(FRAME.ping, FLAG.syn, 0, 0)),
    ]),
    // Streams that begin a TLS handshake and wait, and streams that are refused.
    streams('\x16'),
    streams('x'),
  ];
}

const FLOODS = { hub: floods('hub/0a'), shop: floods('shop/0a') };

function identityOf({ folder }: Host) {
  const read = (name: string) => readFileSync(join(folder, 'mobius-data/federation', name));
  return { cert: read('agent.pem'), key: read('agent-key.pem') };
}

/** Resolves with what the other side has said, once it has closed. */
function send(socket: TLSSocket, bytes: Buffer): Promise<string> {
  let said = '';
  socket.on('data', (chunk: Buffer) => {
    if (said.length < 4096) said += chunk.toString('latin1');
    if (said.includes('"type"') && !socket.writableEnded) socket.end();
  });
  socket
    .on('error', () => {})

    .write(bytes);
  return new Promise((resolve) => socket.on('close', () => resolve(said)));
}

function dialHub(identity: object, bytes: Buffer): Promise<string> {
  const named = { servername: 'server.hub.consul', ALPNProtocols: [TUNNEL_ALPN] };
  const to = { host: HUB, port: 8443, rejectUnauthorized: false };
  return send(connect({ ...to, ...named, ...identity }), bytes);
}

/** The longest request during `work`. Time in which the server had no core does not count. */
async function longestRequestMs(server: Program, address: string, work: () => Promise<void>) {
  const workedMs = (): number =>
    Number(readFileSync(`/proc/${server.child.pid}/schedstat`, 'utf8').split(' ')[0]) / 1e6;
  let [longestMs, isOver] = [0, false];
  const asking = (async () => {
    while (!isOver) {
      const [beganMs, beforeMs] = [performance.now(), workedMs()];
      await (await fetch(`http://${address}:8500/v1/status/leader`)).text();
      longestMs = Math.max(longestMs, Math.min(performance.now() - beganMs, workedMs() - beforeMs));
      await pause(CALL_PACE_MS);
    }
  })();
  const working = work().finally(() => {
    isOver = true;
  });
  await Promise.all([asking, working]);
  expect(server.child.exitCode).toBeNull();
  expect(server.lines.filter((line) => line.includes('a child process is replaced'))).toEqual([]);
  return longestMs;
}

test('the largest and deepest messages of a tunnel', { timeout: 4 * READY_MS }, async () => {
  const [hub, shop] = [hosts.host('hub', SMALL_HEAP), hosts.host('shop', SMALL_HEAP)];
  const app = hosts.host('app');
  const hubProgram = await hub.start(
    `-datacenter=hub -node=hub-1 -address=${HUB} -wan-address=${HUB}`,
  );
  const [ofShop, ofApp] = [
    await hub.output('federation invite -trusted shop'),
    await hub.output('federation invite -client app-1'),
  ];
  const [shopProgram, appProgram] = await Promise.all([
    shop.start(`-join=${ofShop} -address=${SHOP}`),
    app.start(`-join=${ofApp} -address=${APP}`),
  ]);
  await untilReaches(HUB, 'shop', hub.managementToken());
  await Promise.all([shopProgram, appProgram].map(killProgram));

  /** Each flood in place of a greeting, and after one. Resolves with the answer to a greeting alone. */
  const attempt = async (who: string, identity: object, datacenter: 'hub' | 'shop') => {
    const id = `${datacenter}/0a`;
    const hello = frame({ type: 'hello', id, role: 'gateway' });
    const longestMs = await longestRequestMs(hubProgram, HUB, async () => {
      for (const flood of FLOODS[datacenter]) {
        await dialHub(identity, flood);
        await dialHub(identity, Buffer.concat([hello, flood]));
      }
    });
    console.info(`${who}: the longest request took ${Math.round(longestMs)} ms`);
    expect(longestMs, who).toBeLessThan(1_000);
    return dialHub(identity, hello);
  };
  expect(await attempt('no certificate', {}, 'shop')).toBe('');
  expect(await attempt('a client agent', identityOf(app), 'hub')).toContain('not for server.hub');
  expect(await attempt('a gateway', identityOf(shop), 'shop')).toContain('"type":"hello"');
  expect(hubProgram.lines.join()).toContain('more than 2000 lists and objects');
  await hub.output('federation expel -yes app-1');
  expect(await attempt('an expelled agent', identityOf(app), 'hub')).toContain('"type":"refused"');

  // The other end: the spoke dials a hub that answers with the floods.
  const redialing = await shop.start('');
  await killProgram(hubProgram);
  const hello = frame({ type: 'hello', id: 'hub/0a', role: 'gateway' });
  const all = FLOODS.hub;
  // The pause between two dials grows to four seconds.
  const answers = [all[0], all[4]].flatMap((one) =>
    one ? [one, Buffer.concat([hello, one])] : [],
  );
  let ended = 0;
  const count = answers.length;
  const server = createServer({ ...identityOf(hub), ALPNProtocols: [TUNNEL_ALPN] }, (socket) => {
    const answer = socket.alpnProtocol === TUNNEL_ALPN ? answers.shift() : undefined;
    if (answer === undefined) socket.destroy();
    else void send(socket, answer).then(() => ended++);
  }).listen(8443, HUB);
  try {
    const sent = () => until('the dials of the spoke', READY_MS, () => ended === count);
    expect(await longestRequestMs(redialing, SHOP, sent)).toBeLessThan(1_000);
  } finally {
    server.close();
  }
});
