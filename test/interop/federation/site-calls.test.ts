/**
 * Goal: the calls of an untrusted site pass only gateways and sidecars, so they go on while the hub's
 * server stands still. The simulator cannot show that, since it freezes all processes of a host together.
 */

import { once } from 'node:events';
import { readFileSync } from 'node:fs';
import { connect, createServer, type Socket } from 'node:net';
import { expect, onTestFinished, test } from 'vitest';
import { reservePort } from '../../support/world/reserved-port.ts';
import { NETWORK, until } from '../program.ts';
import { Hosts, READY_MS } from '../started-nodes.ts';

const [HUB, SHOP] = [1, 2].map((last) => `${NETWORK}.96.${last}`);
/** The server stays stopped for all this time, so only a busy machine needs more than a moment. */
const ANSWER_MS = 5_000;

/** Whether the text comes back before the connection ends or the time is over. */
function echoes(socket: Socket, text: string): Promise<boolean> {
  socket.write(text);
  return new Promise((resolve) => {
    socket.once('data', (chunk) => resolve(`${chunk}` === text));
    socket.once('close', () => resolve(false));
    socket.setTimeout(ANSWER_MS, () => resolve(false));
  });
}

test("an open connection of a site goes on while the hub's server is stopped", async () => {
  const hosts = new Hosts();
  onTestFinished(() => hosts.close());
  const [hub, shop] = [hosts.host('hq-1'), hosts.host('shop-1')];
  const [servicePort, port] = [await reservePort(), await reservePort()];
  const service = createServer((socket) => socket.on('error', () => {}).pipe(socket));
  onTestFinished(() => void service.close());
  await once(service.listen(servicePort, '127.0.0.1'), 'listening');

  const server = await hub.start(`-datacenter=hq -node=hq-1 -address=${HUB} -wan-address=${HUB}`);
  const invitation = await hub.output('federation invite -untrusted shop');
  await shop.start(`-join=${invitation} -node=shop-1 -address=${SHOP}`);
  await hub.output(`expose -allow=till@shop db ${servicePort}`);
  await shop.output(`reach -as=till db.hq ${port}`);
  const dial = () => connect(port, '127.0.0.1').on('error', () => {});
  let socket = dial();
  onTestFinished(() => void socket.destroy());
  await until('a first call', READY_MS, async () => {
    if (await echoes(socket, 'first')) return true;
    socket.destroy();
    socket = dial();
    return false;
  });

  server.child.kill('SIGSTOP');
  const readStatus = () => readFileSync(`/proc/${server.child.pid}/status`, 'latin1');
  await until('the stop of the server', READY_MS, () => /^State:\s+T/m.test(readStatus()));
  const isAnswered = await echoes(socket, 'second');
  server.child.kill('SIGCONT');
  expect(isAnswered).toBe(true);
}, 300_000);
