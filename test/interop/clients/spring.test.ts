/**
 * A Spring Cloud application, as its users run it beside a client agent: it registers itself with a
 * health check, finds and calls another service, follows its configuration in the KV store, and
 * deregisters itself when it is stopped. The same with a real Consul, if there is one.
 */

import { createServer } from 'node:http';
import type { AddressInfo } from 'node:net';
import { afterAll, describe, expect, test } from 'vitest';
import { type Agent, type Maker, MixedDatacenter } from '../mixed-datacenter.ts';
import { givenConsulPeer, javaPeer, pathOr } from '../peers/find.ts';
import { figure, killProgram, NETWORK, type Program, startCommand, until } from '../program.ts';

const WHAT = 'a Spring Cloud application';
const ARCHIVE = pathOr(WHAT, javaPeer('spring'));
const CONSUL = pathOr(`${WHAT} on a real Consul`, givenConsulPeer());
const MAKERS: readonly Maker[] = CONSUL === null ? ['mobius'] : ['mobius', 'consul'];
const STEP_LIMIT_MS = 180_000;
const PORT = 8080;
/** The application starts sooner with little optimisation. */
const JAVA = ['-XX:TieredStopAtLevel=1', '-XX:+UseSerialGC', '-Xmx256m', '-jar', ARCHIVE ?? ''];

interface Instance {
  readonly Service: object;
  readonly Checks: readonly { readonly CheckID: string; readonly Status: string }[];
}

/** What Spring's health page says of each part of the application. */
interface Health {
  readonly components: Readonly<Record<string, { readonly status: string }>>;
}

describe.skipIf(ARCHIVE === null).each(MAKERS)(`${WHAT} on %s`, (maker) => {
  const subnet = 77 + 2 * MAKERS.indexOf(maker);
  const address = `${NETWORK}.${subnet}.20`;
  const stock = createServer((_, response) => response.end('three boxes'));
  let datacenter: MixedDatacenter;
  let agent: Agent;
  let shop: Program | undefined;
  afterAll(async () => {
    stock.close();
    if (shop !== undefined) await killProgram(shop);
    await datacenter?.stop();
  });

  const page = async (path: string): Promise<string> =>
    (await fetch(`http://${address}:${PORT}${path}`)).text();

  const soon = async (what: string, done: () => Promise<boolean>): Promise<void> => {
    const startedAt = performance.now();
    await until(what, STEP_LIMIT_MS, done).catch((error: Error) => {
      throw new Error([error.message, ...(shop?.lines.slice(-60) ?? [])].join('\n'));
    });
    figure(`${maker}: ${what} after ${((performance.now() - startedAt) / 1000).toFixed(1)} s`);
  };

  test('registers, finds services, follows its configuration and deregisters', {
    timeout: 4 * STEP_LIMIT_MS,
  }, async () => {
    datacenter = await MixedDatacenter.start({
      consul: CONSUL ?? '',
      subnet,
      servers: [maker],
      clients: [maker],
      security: 'open',
    });
    agent = datacenter.clients[0] as Agent;
    await new Promise<void>((resolve) => stock.listen(0, address, resolve));
    const { port } = stock.address() as AddressInfo;
    await agent.put('/v1/agent/service/register', { Name: 'stock', Address: address, Port: port });
    await agent.put('/v1/kv/config/shop/greeting', 'good morning');

    const flags = [`--server.address=${address}`, `--spring.cloud.consul.host=${agent.address}`];
    shop = startCommand('java', [...JAVA, ...flags]);
    let found: readonly Instance[] = [];
    await soon('the application is healthy', async () => {
      found = await agent.json('/v1/health/service/shop?passing');
      return found.length > 0;
    });
    expect(found).toMatchObject([
      { Service: { ID: `shop-${PORT}`, Address: address, Port: PORT, Tags: ['v1'] } },
    ]);
    expect(found[0]?.Checks.map(({ CheckID }) => CheckID).toSorted()).toEqual([
      'serfHealth',
      `service:shop-${PORT}`,
    ]);
    // The status of discovery is unknown for a moment after the registration.
    await soon('the application finds Consul usable', async () => {
      const { components } = JSON.parse(await page('/actuator/health')) as Health;
      return ['consul', 'discoveryComposite'].every((part) => components[part]?.status === 'UP');
    });

    expect(await page('/instances')).toBe(JSON.stringify([`http://${address}:${port}`]));
    expect(await page('/stock')).toBe('three boxes');
    await agent.put('/v1/agent/service/deregister/stock');
    await soon('the other service is gone', async () => (await page('/instances')) === '[]');

    expect(await page('/greeting')).toBe('good morning');
    await agent.put('/v1/kv/config/shop/greeting', 'good evening');
    await soon('the new greeting', async () => (await page('/greeting')) === 'good evening');

    shop.child.kill('SIGTERM');
    await shop.ended;
    await soon('it is deregistered', async () => {
      const left = await agent.json<readonly object[]>('/v1/catalog/service/shop');
      return left.length === 0;
    });
  });
});
