// With real processes: a copy of a spoke and its remedy, tunnels between this release and an earlier
// one, and `-apart` between Envoys that already run.

import { cpSync, writeFileSync } from 'node:fs';
import { createServer } from 'node:http';
import { join } from 'node:path';
import { afterEach, beforeEach, expect, test } from 'vitest';
import { earlierMobiusPeer, LAST_RELEASE } from '../earlier-builds.ts';
import { envoyPeer, pathOr } from '../peers/find.ts';
import { killProgram, NETWORK, until } from '../program.ts';
import { type Host, Hosts, READY_MS, untilReaches } from '../started-nodes.ts';

const [HUB, SHOP, PLANT, SPARE] = [
  `${NETWORK}.91.1`,
  `${NETWORK}.92.1`,
  `${NETWORK}.93.1`,
  `${NETWORK}.94.1`,
];
const LIMIT = { timeout: 5 * READY_MS };
const POLL = { timeout: READY_MS, interval: 500 };
const place = (address: string): string => `-address=${address} -wan-address=${address}:8443`;

const envoy = pathOr('-apart between Envoys', envoyPeer());
const earlier = pathOr('tunnels of an earlier release', earlierMobiusPeer(LAST_RELEASE));
let hosts: Hosts;
beforeEach(() => {
  hosts = new Hosts();
});
afterEach(() => hosts.close());

function apiOf(hub: Host) {
  const headers = { 'X-Consul-Token': hub.managementToken() };
  return async (address: string, path: string, body?: string | object): Promise<string> => {
    const text = typeof body === 'object' ? JSON.stringify(body) : body;
    const sent = text === undefined ? {} : { method: 'PUT', body: text };
    const answer = await fetch(`http://${address}:8500/v1/${path}`, { headers, ...sent });
    return answer.text();
  };
}

test('the image of a spoke is refused, until it takes over', LIMIT, async () => {
  const [hub, shop, spare] = [hosts.host('hub'), hosts.host('shop'), hosts.host('spare')];
  let ofHub = await hub.start(`-datacenter=hub -node=hub-1 ${place(HUB)}`);
  const ask = apiOf(hub);
  let original = await shop.start(
    `-join=${await hub.output('federation invite -trusted shop')} -node=shop-1 -address=${SHOP}`,
  );
  await untilReaches(HUB, 'shop', hub.managementToken());
  await ask(SHOP, 'kv/who', 'original');
  await killProgram(original);
  cpSync(join(shop.folder, 'mobius-data'), join(spare.folder, 'mobius-data'), {
    recursive: true,
    filter: (path) => !path.includes('/lock-'),
  });
  original = await shop.start('');
  const who = () => ask(HUB, 'kv/who?raw&dc=shop');
  await expect.poll(who, POLL).toBe('original');

  const copy = await spare.start(`-address=${SPARE}`);
  await expect.poll(() => ask(SPARE, 'kv/who', 'copy'), POLL).toBe('true');
  const status = async () => (await hub.run('federation status')).stdout;
  await expect.poll(status, POLL).toContain('Two hosts run as shop');
  console.info(await status());
  await until('the verdict', READY_MS, () => copy.lines.join().includes('talks to no other one'));
  for (let round = 0; round < 10; round += 1) expect(await who()).toBe('original');
  // The manual says to save the keys of the host that is given up.
  const exported = await spare.output(
    `kv export -data-dir=mobius-data -token=${hub.managementToken()}`,
  );
  expect(JSON.parse(exported)).toMatchObject([{ key: 'who', value: btoa('copy') }]);

  await Promise.all([original, ofHub].map(killProgram));
  ofHub = await hub.start('');
  await expect.poll(status, POLL).toContain('one that has no tunnel now');
  expect(await who()).not.toBe('copy');
  original = await shop.start('');
  await expect.poll(who, POLL).toBe('original');

  await Promise.all([original, copy].map(killProgram));
  await spare.start('-take-over');
  await expect.poll(who, POLL).toBe('copy');
  await expect.poll(status, POLL).not.toContain('Two hosts');
});

test.skipIf(earlier === null).each(['hub', 'shop'])(
  '%s is of an earlier release',
  LIMIT,
  async (old) => {
    const start = async (name: string, flags: string): Promise<Host> => {
      const host = hosts.host(name);
      if (name !== old) return host.start(flags).then(() => host);
      const { lines } = host.launch([process.execPath, `${earlier}`, 'start', ...flags.split(' ')]);
      await until('the start', READY_MS, () =>
        lines.some((line) => line.includes('"msg":"ready"')),
      );
      return host;
    };
    const hub = await start('hub', `-datacenter=hub ${place(HUB)}`);
    await start(
      'shop',
      `-join=${await hub.output('federation invite -trusted shop')} -address=${SHOP}`,
    );
    await start(
      'plant',
      `-join=${await hub.output('federation invite -trusted plant')} -address=${PLANT}`,
    );
    await untilReaches(SHOP, 'plant', hub.managementToken());
    await untilReaches(PLANT, 'shop', hub.managementToken());
    await expect.poll(async () => (await hub.run('federation status')).code, POLL).toBe(0);
  },
);

test.skipIf(envoy === null)('-apart parts Envoys that already run', LIMIT, async () => {
  const [hub, shop, plant] = [hosts.host('hub'), hosts.host('shop'), hosts.host('plant')];
  await hub.start(`-datacenter=hub ${place(HUB)}`);
  const ask = apiOf(hub);
  for (const [host, name, address] of [
    [shop, 'shop', SHOP],
    [plant, 'plant', PLANT],
  ] as const) {
    writeFileSync(join(host.folder, 'grpc.hcl'), 'ports { grpc = 8502 }');
    await host.start(
      `-join=${await hub.output(`federation invite -trusted ${name}`)} ${place(address)} -config-file=grpc.hcl`,
    );
  }
  await untilReaches(SHOP, 'plant', hub.managementToken());
  await hub.output('intention create till stock');
  const sidecar = async (host: Host, address: string, Name: string, proxy: object) => {
    const { SecretID } = JSON.parse(
      await ask(HUB, 'acl/token', { ServiceIdentities: [{ ServiceName: Name }] }),
    );
    await expect.poll(() => ask(address, 'acl/tokens'), POLL).toContain(SecretID);
    await ask(address, 'agent/service/register', {
      Name,
      Port: 15_432,
      Connect: { SidecarService: { Address: address, Proxy: proxy } },
    });
    host.background(
      `connect envoy -sidecar-for=${Name} -token=${SecretID} -envoy-binary=${envoy} ` +
        `-http-addr=${address}:8500 -grpc-addr=${address}:8502 -admin-bind=${address}:19000 -- --concurrency 1`,
    );
  };
  const upstream = {
    DestinationName: 'stock',
    Datacenter: 'plant',
    MeshGateway: { Mode: 'remote' },
  };
  await sidecar(plant, PLANT, 'stock', { LocalServiceAddress: PLANT });
  await sidecar(shop, SHOP, 'till', {
    Upstreams: [{ ...upstream, LocalBindAddress: SHOP, LocalBindPort: 19_191 }],
  });
  const stock = createServer((_, answer) => answer.end('stock')).listen(15_432, PLANT);
  const read = (url: string) =>
    fetch(url, { signal: AbortSignal.timeout(5_000), headers: { Connection: 'close' } })
      .then((answer) => answer.text())
      .catch(() => '');
  const call = () => read(`http://${SHOP}:19191`);
  try {
    await expect.poll(call, POLL).toBe('stock');
    await hub.output('federation shape -apart=shop:plant');
    await expect.poll(call, POLL).toBe('');
    await expect
      .poll(() => read(`http://${SHOP}:19000/clusters`), POLL)
      .toMatch(/stock\.default\.plant.*failed_eds_health/);
    await expect
      .poll(() => read(`http://${PLANT}:19000/config_dump`), POLL)
      .toContain('/ns/default/dc/shop/');
    await hub.output('federation shape -direct=shop:plant');
    await expect.poll(call, POLL).toBe('stock');
  } finally {
    stock.close();
  }
});
