// Tunnels and relays with real processes, in network namespaces that drop what is no answer.

import { readFileSync } from 'node:fs';
import { join } from 'node:path';
import { afterEach, describe, expect, test } from 'vitest';
import { HAS_NAMESPACES } from '../fault-lab.ts';
import { figure, pause, until } from '../program.ts';
import { READY_MS } from '../started-nodes.ts';
import { behindProxy } from '../web-proxy.ts';
import { cut, type Site, WideNetwork } from '../wide-network.ts';

const STOCK = 'forty-two crates of pears';
const CAPTURE = `import socket
tap, out = socket.socket(socket.AF_PACKET, socket.SOCK_RAW, socket.htons(3)), open('packets', 'wb', 0)
while True:
    packet, (device, *_) = tap.recvfrom(1 << 17)
    if device == 'eth0': out.write(packet)`;

let network: WideNetwork;
afterEach(() => network.close());

/** Starts the first server of the hub, and of the others. Resolves with the management token. */
async function federate(hub: Site, others: Readonly<Record<string, readonly [Site, string]>>) {
  await hub.host.start('-datacenter=hub -node=hub-1 -wan-address=hub.example.com:443');
  await Promise.all(
    Object.entries(others).map(async ([name, [{ host }, flags]]) => {
      const invitation = await hub.host.output(`federation invite -trusted ${name}`);
      await host.start(`-node=${name}-1 -join=${invitation} ${flags}`);
    }),
  );
  return hub.host.managementToken();
}

function fetched(site: Site, url: string, token = ''): string {
  return site.shell(`curl -s --noproxy '*' -m 1 -H 'X-Consul-Token: ${token}' '${url}' || true`);
}

async function msUntilRead(site: Site, datacenter: string, token: string): Promise<number> {
  const beganMs = Date.now();
  const url = `127.0.0.1:8500/v1/catalog/nodes?dc=${datacenter}`;
  await until(`a read of ${datacenter}`, READY_MS, () =>
    fetched(site, url, token).includes(`${datacenter}-1"`),
  );
  return Date.now() - beganMs;
}

function failedServers(site: Site, token: string): readonly unknown[] {
  const members = JSON.parse(fetched(site, '127.0.0.1:8500/v1/agent/members?wan=1', token));
  return (members as { Name: string; Status: number }[])
    .filter(({ Status }) => Status !== 1)
    .map(({ Name }) => Name);
}

describe.skipIf(!HAS_NAMESPACES)('in namespaces', () => {
  test.each(['directly', 'by a proxy'])(
    'a shop calls a service of a plant that dials out %s',
    async (how) => {
      network = new WideNetwork();
      const hub = await network.site('hub', { openPort: 443 });
      const shop = await network.site('shop');
      const plant = await (how === 'directly'
        ? network.site('plant')
        : behindProxy(network, 'plant'));
      hub.host.launch(['python3', '-c', CAPTURE]);
      plant.host.launch([
        process.execPath,
        '-e',
        `http.createServer((_, r) => r.end('${STOCK}')).listen(5432, '127.0.0.1')`,
      ]);
      const beganMs = Date.now();
      const token = await federate(hub, { shop: [shop, ''], plant: [plant, ''] });
      await plant.host.output(`expose -token=${token} -allow=till stock 5432`);
      await shop.host.output(`reach -token=${token} -as=till stock 15432`);
      const call = (port: number) => fetched(shop, `127.0.0.1:${port}`);
      await until('a call', READY_MS, () => call(15432) === STOCK);
      figure(`from the first line until a call ${how}: ${Date.now() - beganMs} ms`);
      await shop.host.output(`reach -token=${token} -as=guest stock 15433`);
      // Longer than the idle limit of the proxy.
      await pause(8_000);
      expect([call(15433), call(15432)]).toEqual(['', STOCK]);

      if (how === 'directly') {
        const moved = plant.address.replace(/\d+$/, '99');
        plant.shell(`ip address del ${plant.address}/24 dev eth0; ip address add ${moved}/24 dev eth0
        nft flush chain ip site nat; nft add rule ip site nat oifname eth0 snat to ${moved}`);
        const movedMs = Date.now();
        await until('a call', READY_MS, () => call(15432) === STOCK);
        figure(`from a new address of the plant's NAT until a call: ${Date.now() - movedMs} ms`);
      }
      const packets = readFileSync(join(hub.host.folder, 'packets'), 'latin1');
      expect(packets).toContain('mobius/tunnel');
      for (const text of [STOCK, 'GET /', 'stock.default', 'server.plant', token]) {
        expect(packets.includes(text), text).toBe(false);
      }
      // Connections from before the new address fail once.
      const status = () => shop.host.run(`federation status -token=${token}`);
      await until('a healthy status', READY_MS, async () => (await status()).code === 0);
    },
  );

  test('one of three links is cut without a word', async () => {
    network = new WideNetwork();
    const hub = await network.site('hub', { openPort: 443 });
    const [east, west] = [
      await network.site('east', { openPort: 443 }),
      await network.site('west', { openPort: 443 }),
    ];
    const token = await federate(hub, {
      east: [east, '-wan-address=east.example.com:443'],
      west: [west, '-wan-address=west.example.com:443'],
    });
    const shape = (flags: string) => east.host.run(`federation shape -token=${token} ${flags}`);
    await msUntilRead(east, 'west', token);
    expect((await shape('-relays=hbu')).stderr).toContain('no datacenter hbu, but hub');
    expect((await shape('-apart=east:north')).code).toBe(1);
    expect((await shape('-apart=east:north -planned')).code).toBe(0);
    expect((await shape('-reset -relays=hub')).code).toBe(0);
    const way = async () =>
      (await east.host.run(`federation explain -token=${token} east west`)).stdout;
    await pause(5_000);
    const heal = cut(east, west);
    const tookMs = await msUntilRead(east, 'west', token);
    figure(`from a silent cut until a read: ${tookMs} ms`);
    await pause(40_000);
    figure(await way());
    expect([east, west, hub].flatMap((site) => failedServers(site, token))).toEqual([]);
    heal();
    await until('the direct way', READY_MS, async () => !(await way()).includes('through hub'));
    expect(tookMs).toBeLessThan(5_000);
  });

  test('one of two gateways of the hub is killed', async () => {
    network = new WideNetwork();
    const hub = await network.site('hub', { openPort: 443 });
    const [shop, plant] = [await network.site('shop'), await network.site('plant')];
    const token = await federate(hub, { shop: [shop, ''], plant: [plant, ''] });
    hub.shell('nft add rule ip site in tcp dport { 444, 445 } accept');
    const files = 'mobius-data/federation';
    const gateway = (port: number) =>
      hub.host.background(
        `connect gateway -gateway=mesh -register -expose-servers -proxy-id=g${port} -token-file=${files}/gateway.token ` +
          `-address=10.1.0.11:${port} -wan-address=${hub.address}:${port} -tunnel-ca-file=${files}/trusted-cas.pem ` +
          `-tunnel-cert-file=${files}/agent.pem -tunnel-key-file=${files}/agent-key.pem`,
      );
    const gateways = [gateway(444), gateway(445)];
    const accepted = ({ lines }: (typeof gateways)[number]) =>
      lines.filter((line) => line.includes('tunnel accepted') && /shop|plant/.test(line));
    await until('the tunnels', READY_MS, () => gateways.every((one) => accepted(one).length >= 2));
    // The gateway in the server cannot be killed alone, so the spokes must use the two others.
    hub.shell('nft add rule ip site cuts iifname eth0 tcp dport 443 reject with tcp reset');
    await pause(5_000);
    await msUntilRead(shop, 'plant', token);
    gateways[0]?.child.kill('SIGKILL');
    const tookMs = Math.max(
      await msUntilRead(shop, 'plant', token),
      await msUntilRead(plant, 'shop', token),
      await msUntilRead(hub, 'plant', token),
    );
    figure(`from the kill until a read: ${tookMs} ms`);
    await pause(40_000);
    expect([shop, plant, hub].flatMap((site) => failedServers(site, token))).toEqual([]);
    expect(tookMs).toBeLessThan(5_000);
  });
});
