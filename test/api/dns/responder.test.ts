/** Goal: the effect of settings on answers, and how often the catalog is read for them. */

import { describe, expect, it } from 'vitest';
import { RUNNING_LOOKUPS_MAX } from '../../../src/api/dns/lookup-queue.ts';
import { dnsFixture } from '../../support/protocols/dns-fixture.ts';
import { questionBytes } from '../../support/protocols/dns-messages.ts';

const WEB = { name: 'web.service.consul', type: 'A' } as const;

describe('an answer from the catalog', () => {
  it('is cached until the catalog changes, and then has the change at once', async () => {
    const { store, calls, ask } = await dnsFixture();
    store.node('a', { Address: '10.0.0.1' });
    store.service('a', { Service: 'web' });
    for (let time = 0; time < 5; time += 1) expect((await ask(WEB)).answers).toHaveLength(1);
    store.kv('set', 'unrelated', { text: 'x' });
    await ask({ ...WEB, name: 'WEB.service.CONSUL' });
    expect(calls).toHaveLength(1);
    store.node('b', { Address: '10.0.0.2' });
    store.service('b', { Service: 'web' });
    expect((await ask(WEB)).answers).toHaveLength(2);
    store.check('b', { CheckID: 'c', Status: 'critical' });
    expect((await ask(WEB)).answers).toEqual(['web.service.consul. 0 1 A 0a000001']);
    expect(calls).toHaveLength(3);
  });

  it('is shared by a burst of questions from many clients', async () => {
    const { calls, responder, settle } = await dnsFixture();
    const answers = Array.from({ length: 100 }, (_, at) =>
      responder.answer(questionBytes(WEB), { address: `10.1.0.${at}`, transport: 'udp' }),
    );
    expect(await settle(Promise.all(answers))).not.toContain(null);
    expect(calls).toHaveLength(RUNNING_LOOKUPS_MAX + 1);
  });

  it('is read again after a second, because permissions may have changed', async () => {
    const { store, calls, ask, run } = await dnsFixture();
    store.node('a');
    store.service('a', { Service: 'web' });
    await ask(WEB);
    await run(1_000);
    await ask(WEB);
    expect(calls).toHaveLength(2);
  });

  it('is read from the leader each time when it may not be stale', async () => {
    const { calls, ask } = await dnsFixture({ 'dns_config.allow_stale': false });
    await ask(WEB);
    await ask(WEB);
    expect(calls.map(({ request }) => request['AllowStale'])).toEqual([false, false]);
  });

  it('is read from the leader when it is older than `max_stale`', async () => {
    const fixture = await dnsFixture({ 'dns_config.max_stale': '5s' });
    fixture.lastContactMs = 5_000;
    await fixture.ask(WEB);
    fixture.lastContactMs = 5_001;
    await fixture.ask({ ...WEB, type: 'SRV' });
    expect(fixture.calls.map(({ request }) => request['AllowStale'])).toEqual([true, true, false]);
  });

  it('finds a node or a service by its address', async () => {
    const { store, ask } = await dnsFixture();
    store.node('a', { Address: '10.0.0.1' });
    store.service('a', { Service: 'web', Address: '10.0.9.1' });
    const pointer = async (name: string) => (await ask({ name, type: 'PTR' })).answers;
    expect(await pointer('1.0.0.10.in-addr.arpa')).toEqual([
      '1.0.0.10.in-addr.arpa. 0 1 PTR a.node.dc1.consul.',
    ]);
    expect(await pointer('1.9.0.10.in-addr.arpa')).toEqual([
      '1.9.0.10.in-addr.arpa. 0 1 PTR web.service.dc1.consul.',
    ]);
    store.deregister({ Node: 'a' });
    expect(await pointer('1.0.0.10.in-addr.arpa')).toEqual([]);
  });

  it('has no SRV record for a node whose name is no DNS name, but its address', async () => {
    const { store, ask } = await dnsFixture();
    store.node('a', { Address: '10.0.0.1' });
    store.node('b..c', { Address: '10.0.0.2' });
    for (const node of ['a', 'b..c']) store.service(node, { Service: 'web' });
    expect((await ask({ ...WEB, type: 'SRV' })).answers).toHaveLength(1);
    expect((await ask(WEB)).answers).toHaveLength(2);
  });
});

describe('instances of another datacenter', () => {
  const far = { name: 'web.service.dc2.consul', type: 'SRV' } as const;
  const tagged = {
    Service: 'web',
    Port: 80,
    TaggedAddresses: { wan: { Address: '198.18.0.1', Port: 8080 } },
  };

  it.each([
    [false, 'web.service.dc2.consul. 0 1 SRV 000100010050 a.node.dc2.consul.'],
    [true, 'web.service.dc2.consul. 0 1 SRV 000100011f90 c6120001.addr.dc2.consul.'],
  ])('translate_wan_addrs %s', async (translate, line) => {
    const { store, ask } = await dnsFixture({ translate_wan_addrs: translate });
    store.node('a', { Address: '10.0.0.1' });
    store.service('a', tagged);
    expect((await ask(far)).answers).toEqual([line]);
  });
});

describe('all instances of a service', () => {
  it('are returned equally often, and none twice', async () => {
    const { store, ask } = await dnsFixture();
    for (let at = 0; at < 10; at += 1) {
      store.node(`n${at}`, { Address: `10.0.0.${at}` });
      store.service(`n${at}`, { Service: 'web' });
    }
    const counts = new Map<string, number>();
    for (let time = 0; time < 1_000; time += 1) {
      const { answers } = await ask(WEB);
      expect(new Set(answers).size).toBe(3);
      for (const line of answers) counts.set(line, (counts.get(line) ?? 0) + 1);
    }
    // 300 each, and a deviation of 14.5: the limits are five deviations away.
    expect(Math.min(...counts.values())).toBeGreaterThan(227);
    expect(Math.max(...counts.values())).toBeLessThan(373);
  });
});

describe('a datagram', () => {
  it('is never longer than the client allows, with the record of EDNS counted', async () => {
    const { store, ask } = await dnsFixture();
    const names = Array.from({ length: 16 }, (_, at) => 'w'.repeat(at + 1));
    for (let number = 1; number <= 100; number += 1) {
      store.node(`n${number}`, { Address: `10.0.0.${number}` });
      for (const Service of names) store.service(`n${number}`, { ID: Service, Service });
    }
    const subnet = { family: 1, prefixLength: 24, address: Uint8Array.of(10, 0, 0, 0) };
    for (const name of names) {
      for (const more of [{}, { subnet }]) {
        const { bytes } = await ask({
          name: `${name}.service.consul`,
          type: 'A',
          udpBytes: 1232,
          ...more,
        });
        expect(bytes).toBeLessThanOrEqual(1232);
        expect(bytes).toBeGreaterThan(1190);
      }
    }
  });

  it('about a node leaves out additional records, and is marked if answers do not fit', async () => {
    const { store, ask } = await dnsFixture();
    const Meta = Object.fromEntries([...'abcdefgh'].map((key) => [key, 'x'.repeat(100)]));
    store.node('big', { Address: '10.0.0.1', NodeMeta: Meta });
    const address = await ask({ name: 'big.node.consul', type: 'A' });
    expect([address.flags, address.answers.length, address.additionals]).toEqual(['8500', 1, []]);
    const texts = await ask({ name: 'big.node.consul', type: 'TXT' });
    expect([texts.flags, texts.answers.length]).toEqual(['8700', 4]);
    expect(texts.bytes).toBeLessThanOrEqual(512);
  });
});

describe('names of later versions', () => {
  it('have the default port, or the one that they name', async () => {
    const { store, ask } = await dnsFixture();
    store.node('a');
    const Ports = [
      { Name: 'Admin', Port: 81, Default: false },
      { Name: 'http', Port: 80, Default: true },
    ];
    store.service('a', { Service: 'web', Ports });
    store.service('a', { Service: 'web', ID: 'plain', Port: 82 });
    const answers = async (place: string) =>
      (await ask({ name: `_web._tcp.service.${place}.consul`, type: 'SRV' })).answers.toSorted();
    const withPort = (port: number) =>
      expect.stringContaining(`00${port.toString(16)} a.node.dc1.consul.`);
    expect(await answers('dc1.dc')).toEqual([withPort(80), withPort(82)]);
    expect(await answers('admin.port')).toEqual([withPort(81)]);
    expect(await answers('other.port')).toEqual([]);
  });

  it('stay in the domain of the question', async () => {
    const { store, ask } = await dnsFixture({ alt_domain: 'example' });
    store.node('a');
    store.service('a', { Service: 'consul' });
    store.service('a', { Service: 'web', Address: '10.0.0.2' });
    const questions = [
      ['consul.service.', 'SRV'],
      ['web.service.', 'SRV'],
      ['absent.service.', 'A'],
      ['', 'NS'],
    ] as const;
    for (const [labels, type] of questions) {
      const usual = JSON.stringify(await ask({ name: `${labels}consul`, type }));
      const other = JSON.stringify(await ask({ name: `${labels}example`, type }));
      expect(usual).not.toContain('example');
      expect(other).toContain('example');
      expect(other).not.toMatch(/consul\.(?!service)/);
    }
  });

  it('do not exist for an unknown address, without recursors', async () => {
    const { ask } = await dnsFixture();
    expect((await ask({ name: '9.9.9.10.in-addr.arpa', type: 'PTR' })).flags).toBe('8503');
  });
});
