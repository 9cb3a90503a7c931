/** Goal: an `HTTPS_PROXY` that is set for other purposes does not replace a slow way that works. */

import { expect, it } from 'vitest';
import { createActor } from 'xstate';
import { createBus } from '../../../actors/bus.ts';
import { proxyLoginBy, proxyLoginSpecs } from '../../../actors/gateway/proxy-login.ts';
import { MINUTE_MS } from '../../../src/base/time.ts';
import {
  createCommandLogin,
  withProxy,
  withSpareProxy,
} from '../../../src/federation/paths/far-dial.ts';
import { openRoute } from '../../../src/wire/http/route.ts';
import { silentLog } from '../../../src/world/log/log.ts';
import { pause } from '../../../src/world/pause.ts';
import { createSimulation } from '../../../src/world/simulated/simulation.ts';
import type { ConnectOptions } from '../../../src/world/world.ts';

const [PRIMARY, PROXY] = ['10.1.0.1', '10.2.0.9'];

it('takes the proxy only until a direct dial has worked, and again after it has failed', async () => {
  const simulation = createSimulation({ seed: 1 });
  const worldAt = (address: string) =>
    simulation.host({ name: address, addresses: [address] }).world;
  const own = worldAt('10.2.0.1');
  const primary = await simulation.settle(
    worldAt(PRIMARY).network.listenTcp({ address: PRIMARY, port: 443 }, () => {}),
  );
  await simulation.settle(
    worldAt(PROXY).network.listenTcp({ address: PROXY, port: 3128 }, (stream) =>
      stream.listen({ data: () => stream.write(Buffer.from('HTTP/1.1 200 OK\r\n\r\n')) }),
    ),
  );
  const connectTcp = async (to: ConnectOptions) => {
    if (to.host === PRIMARY) await pause(own.clock, 400);
    return own.network.connectTcp(to);
  };
  const proxies = { http: '', https: `http://${PROXY}:3128`, except: '' };
  const slow = { ...own, proxies, network: { ...own.network, connectTcp } };
  const { network } = withSpareProxy(slow, createCommandLogin(), () => true);
  const dial = async (): Promise<string> => {
    const dialed = network.connectTcp({ host: PRIMARY, port: 443, timeoutMs: 5_000 });
    const reached = await simulation.settle(
      dialed.then(
        ({ remote }) => remote.address,
        () => 'nobody',
      ),
    );
    await simulation.run(1_000);
    return reached;
  };
  expect([await dial(), await dial(), await dial()]).toEqual([PROXY, PRIMARY, PRIMARY]);
  await simulation.settle(primary.close());
  expect([await dial(), await dial()]).toEqual(['nobody', PROXY]);
});

it('tries a refused login ever more rarely, and works again once the proxy takes it', async () => {
  const simulation = createSimulation({ seed: 1 });
  const worldAt = (address: string) =>
    simulation.host({ name: address, addresses: [address] }).world;
  const triedAtMinute: number[] = [];
  let status = '407 Login';
  const beganMs = simulation.nowMs;
  await simulation.settle(
    worldAt(PROXY).network.listenTcp({ address: PROXY, port: 3128 }, (stream) => {
      triedAtMinute.push(Math.floor((simulation.nowMs - beganMs) / MINUTE_MS));
      stream.listen({ data: () => stream.write(Buffer.from(`HTTP/1.1 ${status}\r\n\r\n`)) });
    }),
  );
  const proxies = { http: '', https: `http://shop:old@${PROXY}:3128`, except: '' };
  const own = { ...worldAt('10.2.0.1'), proxies };
  const bus = createBus({ clock: own.clock, log: silentLog });
  for (const { id, logic } of proxyLoginSpecs(proxies))
    bus.attach(createActor(logic, { systemId: id, clock: own.clock }).start().system);
  const dial = (login = proxyLoginBy(bus.postFor('proxy-dial'))) =>
    simulation.settle(
      withProxy(own, login).network.connectTcp({ host: PRIMARY, port: 443, timeoutMs: 5_000 }),
    );
  while (simulation.nowMs - beganMs < 20 * MINUTE_MS) {
    await expect(dial()).rejects.toThrow('check the login');
    await simulation.run(5_000);
  }
  expect(triedAtMinute).toEqual([0, 2, 6, 14]);
  status = '200 OK';
  await simulation.run(11 * MINUTE_MS);
  expect((await dial()).remote.address).toBe(PROXY);

  status = '407 Login';
  const [ofCommand, before] = [createCommandLogin(), triedAtMinute.length];
  await expect(dial(ofCommand)).rejects.toThrow('check the login');
  await expect(dial(ofCommand)).rejects.toThrow('check the login');
  expect(triedAtMinute).toHaveLength(before + 1);
});

it.each(['https://payments.test/', 'http://payments.test/'])(
  'pauses all requests after the proxy has refused that for %s, but not those of another account',
  async (first) => {
    const simulation = createSimulation({ seed: 1 });
    const worldAt = (address: string) =>
      simulation.host({ name: address, addresses: [address] }).world;
    let logins = 0;
    await simulation.settle(
      worldAt(PROXY).network.listenTcp({ address: PROXY, port: 3128 }, (stream) => {
        logins += 1;
        stream.listen({ data: () => stream.write(Buffer.from('HTTP/1.1 407 Login\r\n\r\n')) });
      }),
    );
    const proxy = `http://shop:old@${PROXY}:3128`;
    const proxies = { http: proxy, https: proxy, except: '', login: createCommandLogin() };
    const world = { ...worldAt('10.2.0.1'), proxies };
    const request = async (url: string, other?: URL): Promise<void> => {
      const { stream } = await openRoute(world, new URL(url), {
        ...{ timeoutMs: 5_000, proxy: other, secure: async (plain) => plain },
        dial: (host, port) => world.network.connectTcp({ host, port, timeoutMs: 5_000 }),
      });
      stream.write(Buffer.from('GET / HTTP/1.1\r\n\r\n'));
      await new Promise((data) => stream.listen({ data }));
    };
    await simulation.settle(Promise.allSettled([request(first)]));
    for (const url of ['https://s3.test/', 'http://s3.test/']) {
      await expect(simulation.settle(request(url))).rejects.toThrow('check the login');
    }
    expect(logins).toBe(1);
    await simulation.settle(request('http://s3.test/', new URL(`http://vault:own@${PROXY}:3128`)));
    expect(logins).toBe(2);
  },
);
