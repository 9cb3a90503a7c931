// An untrusted site with real processes, in a network namespace that drops every packet that is no answer.

import { afterEach, describe, expect, test } from 'vitest';
import { HAS_NAMESPACES } from '../fault-lab.ts';
import { figure, killProgram, until } from '../program.ts';
import { READY_MS } from '../started-nodes.ts';
import { behindProxy } from '../web-proxy.ts';
import { type Site, WideNetwork } from '../wide-network.ts';

/** Large enough to need the flow control of the link. */
const FILE = 'Buffer.alloc(24 << 20, "pears")';

let network: WideNetwork;
afterEach(() => network.close());

function serve({ host }: Site, port: number, name: string): void {
  const reply = `({ url }, r) => r.end(url === '/file' ? ${FILE} : '${name}')`;
  host.launch([process.execPath, '-e', `http.createServer(${reply}).listen(${port}, '127.0.0.1')`]);
}

function fetched(site: Site, target: string, more = ''): string {
  return site.shell(`curl -s --noproxy '*' -m 60 127.0.0.1:${target} ${more} || true`).trim();
}

function untilAnswers(site: Site, port: number, name: string): Promise<unknown> {
  return until(`an answer of ${name}`, READY_MS, () => fetched(site, `${port}`) === name);
}

describe.skipIf(!HAS_NAMESPACES)('in namespaces', () => {
  test('sites without an open port exchange services, are run from the hub, and are removed', async () => {
    network = new WideNetwork();
    const hub = await network.site('hub', { openPort: 443 });
    const [shop, plant] = [await network.site('shop'), await behindProxy(network, 'plant')];
    serve(hub, 5432, 'stock');
    serve(plant, 631, 'printer');
    const first = await hub.host.start(
      '-datacenter=hub -node=hub-1 -wan-address=hub.example.com:443',
    );
    const invited = async (name: string) =>
      `-node=${name}-1 -join=${await hub.host.output(`federation invite -untrusted ${name}`)}`;

    await hub.host.output('kv put prices/milk 1.20');
    const beganMs = Date.now();
    const command = await invited('shop');
    const running = await shop.host.start(command);
    await hub.host.output('expose -allow=till@shop stock 5432');
    await shop.host.output('reach -as=till stock.hub 15432');
    await untilAnswers(shop, 15_432, 'stock');
    await hub.host.output('kv share prices/ shop');
    expect(await shop.host.output('kv get prices/milk')).toBe('1.20');
    figure(`from the invitation to the first call and shared key: ${Date.now() - beganMs} ms`);
    expect(fetched(shop, '15432/file', '| sha256sum')).toBe(
      fetched(hub, '5432/file', '| sha256sum'),
    );

    await plant.host.start(await invited('plant'));
    await plant.host.output('expose -allow=office@hub,till@shop printer 631');
    await hub.host.output('reach -as=office printer.plant 1631');
    await shop.host.output('reach -as=till printer.plant 1631');
    for (const caller of [hub, shop]) await untilAnswers(caller, 1631, 'printer');
    expect(fetched(shop, '1631/file', '| sha256sum')).toBe(
      fetched(plant, '631/file', '| sha256sum'),
    );
    expect(await shop.host.output('troubleshoot call')).not.toContain('FAILS');

    await hub.host.output('kv put -datacenter=shop greeting hello');
    expect(await shop.host.output('kv get greeting')).toBe('hello');
    expect(await hub.host.output('federation status -datacenter=plant')).toContain('plant-1');
    expect(await hub.host.output('federation sites')).toMatch(
      /plant +hub +online[^$]*shop +hub +online/,
    );

    await Promise.all([first, running].map(killProgram));
    await shop.host.start(command);
    expect(await shop.host.output('kv get greeting')).toBe('hello');
    await hub.host.start('');
    await untilAnswers(shop, 15_432, 'stock');

    expect(await hub.host.output('federation remove -yes shop')).toContain('shop is removed');
    await until('the refusal', READY_MS, async () =>
      (await shop.host.output('federation sites')).includes('hub has removed this site'),
    );
    expect([fetched(shop, '15432'), fetched(shop, '1631')]).toEqual(['', '']);
    await untilAnswers(hub, 1631, 'printer');
  });
});
