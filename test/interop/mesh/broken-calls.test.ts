/** Goal: between real processes, each way in which a call breaks is an error for its programs. */

import { once } from 'node:events';
import { type AddressInfo, connect, createServer, type Socket } from 'node:net';
import { afterAll, expect, test } from 'vitest';
import { killProgram } from '../program.ts';
import { Hosts, READY_MS } from '../started-nodes.ts';

const [HUB, PLANT, SHOP] = ['127.39.11.1', '127.39.12.1', '127.39.13.1'];
const PATIENT = { timeout: READY_MS, interval: 200 };
/** Below the ports that the system hands out by itself. */
const [TILL, GUEST] = [15_449, 15_450];

const hosts = new Hosts();
afterAll(() => hosts.close());

/** How the other side is seen to stop: `end`, or the code of the error. */
function endingOf(socket: Socket): Promise<string> {
  return new Promise((resolve) => {
    socket.on('end', () => resolve('end'));
    socket.on('error', (error: NodeJS.ErrnoException) => resolve(error.code ?? ''));
    socket.resume();
  });
}

test('a reset, a denial, a stop and a killed relay are errors', { timeout: 600_000 }, async () => {
  const [hub, plant, shop] = [hosts.host('hub'), hosts.host('plant'), hosts.host('shop')];
  const relay = await hub.start(`-datacenter=hub -address=${HUB} -wan-address=${HUB}:8443`);
  const join = async (name: string) =>
    `-join=${await hub.output(`federation invite -trusted ${name}`)}`;
  const atPlant = await plant.start(`${await join('plant')} -node=plant-1 -address=${PLANT}`);
  await shop.start(`${await join('shop')} -node=shop-1 -address=${SHOP}`);
  const accepted: Socket[] = [];
  const service = createServer({ allowHalfOpen: true }, (socket) => {
    socket.on('error', () => {}).once('data', () => socket.write(String(accepted.push(socket))));
  });
  await once(service.listen(0, '127.0.0.1'), 'listening');
  await plant.output(`expose -allow=till stock ${(service.address() as AddressInfo).port}`);
  await shop.output(`reach -as=till stock.plant ${TILL}`);
  await shop.output(`reach -as=guest stock.plant ${GUEST}`);

  async function call() {
    let ends: { caller: Socket; callee: Socket | undefined } | undefined;
    const attempt = async () => {
      const caller = connect({ port: TILL, host: '127.0.0.1', allowHalfOpen: true });
      caller.write('hello');
      const [number] = await once(caller, 'data');
      ends = { caller, callee: accepted[Number(String(number)) - 1] };
      return true;
    };
    await expect.poll(() => attempt().catch(() => false), PATIENT).toBe(true);
    if (ends?.callee === undefined) throw new Error('the service has not seen the call');
    const { caller, callee } = ends;
    return { caller, callee, atCaller: endingOf(caller), atCallee: endingOf(callee) };
  }

  const orderly = await call();
  orderly.caller.end();
  expect(await orderly.atCallee).toBe('end');
  orderly.callee.end();
  expect(await orderly.atCaller).toBe('end');

  const [up, down] = [await call(), await call()];
  up.caller.resetAndDestroy();
  down.callee.resetAndDestroy();
  expect([await up.atCallee, await down.atCaller]).toEqual(['ECONNRESET', 'ECONNRESET']);

  expect(await endingOf(connect(GUEST, '127.0.0.1'))).toBe('ECONNRESET');

  const stopped = await call();
  atPlant.child.kill('SIGTERM');
  expect([await stopped.atCaller, await stopped.atCallee]).toEqual(['ECONNRESET', 'ECONNRESET']);
  await atPlant.ended;
  await plant.start('');

  const cut = await call();
  await killProgram(relay);
  expect([await cut.atCaller, await cut.atCallee]).toEqual(['ECONNRESET', 'ECONNRESET']);
  service.close();
});
