/** Goal: `expose`, `reach`, `permit` and `troubleshoot call` as processes, with no token carried. */

import { Resolver } from 'node:dns/promises';
import { once } from 'node:events';
import { type AddressInfo, connect, createServer } from 'node:net';
import { afterAll, expect, test } from 'vitest';
import { killProgram } from '../program.ts';
import { Hosts, READY_MS } from '../started-nodes.ts';

const [HUB, PLANT, APP] = ['127.39.1.1', '127.39.2.1', '127.39.2.2'];
const PATIENT = { timeout: READY_MS, interval: 200 };

const hosts = new Hosts();
afterAll(() => hosts.close());

async function service(answer: string) {
  const server = createServer((socket) =>
    socket
      .on('error', () => {})
      .resume()
      .write(answer),
  );
  await once(server.listen(0, '127.0.0.1'), 'listening');
  return { port: (server.address() as AddressInfo).port, close: () => void server.close() };
}

/** What the service says first; '' if the call fails. */
function call(port: number): Promise<string> {
  return new Promise((resolve) => {
    const socket = connect(port, '127.0.0.1');
    socket.on('error', () => {}).on('close', () => resolve(''));
    socket.on('data', (chunk) => {
      resolve(chunk.toString());
      socket.destroy();
    });
  });
}

test('a call is allowed, refused, restarted and failed over', { timeout: 600_000 }, async () => {
  const [hub, plant, app] = [hosts.host('hub'), hosts.host('plant'), hosts.host('app')];
  const flags = (address: string) => `-address=${address} -wan-address=${address}:8443`;
  const [far, near] = [await service('plant'), await service('hub')];
  // Below the ports that the system hands out by itself.
  const [till, guest] = [15_439, 15_440];
  const atHub = await hub.start(`-datacenter=hub -node=hub-1 ${flags(HUB)}`);
  await plant.start(
    `-join=${await hub.output('federation invite -trusted plant')} -node=plant-1 ${flags(PLANT)}`,
  );

  expect(await plant.output(`expose -allow=till stock ${far.port}`)).toMatch(/Callers +till/);
  expect(await hub.output(`reach -as=till stock ${till}`)).toContain(`127.0.0.1:${till} now leads`);
  await expect.poll(() => call(till), PATIENT).toBe('plant');
  expect(await hub.output('troubleshoot call')).toContain('The call from till to stock works.');

  await hub.output(`reach -as=guest stock.plant ${guest}`);
  expect(await call(guest)).toBe('');
  const trouble = await hub.run(`troubleshoot call ${guest}`);
  expect(trouble.code).toBe(2);
  expect(trouble.stdout).toContain('fails at the intention');
  expect(trouble.stdout).toContain('"mobius intention create guest stock"');
  expect((await hub.run(`reach -as=till stock ${far.port}`)).stderr).toContain(
    'Choose another port',
  );

  await killProgram(atHub);
  await hub.start('-dns');
  await expect.poll(() => call(till), PATIENT).toBe('plant');
  expect(await hub.output('reach')).toMatch(/15439 +stock +\(nearest\) +till +listening/);
  const dns = new Resolver({ timeout: 1_000, tries: 1 });
  dns.setServers([`${HUB}:8600`]);
  const address = () => dns.resolve4('stock.service.plant.consul').catch(() => []);
  await expect.poll(address, PATIENT).toEqual([PLANT]);

  await hub.output(`expose stock ${near.port}`);
  await expect.poll(() => call(till), PATIENT).toBe('hub');
  near.close();
  await expect.poll(() => call(till), PATIENT).toBe('plant');

  const invitation = await hub.output('federation invite -client -datacenter=plant app-1');
  await app.start(`-join=${invitation} -address=${APP}`);
  await hub.output(`reach -remove ${guest}`);
  const refused = await app.run(`reach -as=till stock ${guest}`);
  const remedy = /"mobius (permit [^"]*)"/.exec(refused.stderr)?.[1] ?? refused.stderr;
  expect(await plant.output(remedy)).toContain('app-1 may now');
  // The permit is written in the hub, and listed from the copy in the plant.
  await expect.poll(() => plant.output('permit'), PATIENT).toMatch(/plant +app-1 +till/);
  await app.output(`reach -as=till stock ${guest}`);
  await expect.poll(() => call(guest), PATIENT).toBe('plant');

  expect(await plant.output('expose -remove stock')).toContain('Removed stock');
  expect(await plant.output('expose')).toBe('This host exposes nothing.');
  expect(await call(guest)).toBe('');
  far.close();
});
