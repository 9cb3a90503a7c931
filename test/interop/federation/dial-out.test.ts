// Three datacenters without an open port join a hub and read each other. One dials it directly, one
// may only connect to a real HTTP proxy, which wants a password, and one listens on loopback alone,
// as in deploy/kubernetes.yaml.

import { writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { afterAll, expect, test } from 'vitest';
import { HAS_NAMESPACES } from '../fault-lab.ts';
import { figure, skipLoudly, until } from '../program.ts';
import { READY_MS } from '../started-nodes.ts';
import { behindProxy, TINYPROXY } from '../web-proxy.ts';
import { WideNetwork } from '../wide-network.ts';

if (!HAS_NAMESPACES)
  skipLoudly('datacenters that only dial out', 'it needs root, unshare, ip and nft');

const network = new WideNetwork();
afterAll(() => network.close());

test.skipIf(!HAS_NAMESPACES || TINYPROXY === null)(
  'spokes without an open port read each other through their hub, also by a proxy',
  { timeout: 5 * READY_MS },
  async () => {
    const hub = await network.site('hub', { openPort: 443 });
    const shop = await network.site('shop');
    const plant = await behindProxy(network, 'plant');
    const pod = await network.site('pod');
    const beganMs = Date.now();
    await hub.host.start('-datacenter=hub -node=hub-1 -wan-address=hub.example.com:443');
    const spokes = { shop, plant, pod };
    await Promise.all(
      Object.entries(spokes).map(async ([name, { host }]) => {
        const invitation = await hub.host.output(`federation invite -trusted ${name}`);
        const address = name === 'pod' ? ' -address=127.0.0.1' : '';
        await host.start(`-node=${name}-1 -join=${invitation}${address}`);
      }),
    );
    const token = `-token=${hub.host.managementToken()}`;
    for (const [{ host }, other] of [
      [shop, 'plant'],
      [plant, 'shop'],
      [hub, 'plant'],
      [pod, 'hub'],
      [hub, 'pod'],
    ] as const) {
      const reads = async () =>
        (await host.run(`catalog nodes -datacenter=${other} ${token}`)).stdout.includes(
          `${other}-1`,
        );
      await until(`a read of ${other}`, READY_MS, reads);
    }
    figure(`from the first line until the spokes read each other: ${Date.now() - beganMs} ms`);

    // Larger than a window, in both directions.
    const value = Buffer.alloc(400_000, 'stock ').toString();
    writeFileSync(join(shop.host.folder, 'value'), value);
    await shop.host.output(`kv put -datacenter=plant ${token} large @value`);
    expect(await shop.host.output(`kv get -datacenter=plant ${token} large`)).toBe(value.trim());
    const isWell = async () => (await shop.host.run(`federation status ${token}`)).code === 0;
    await until('a green status', READY_MS, isWell);
  },
);
