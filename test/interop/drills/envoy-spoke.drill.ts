// A service behind a real Envoy calls one in a datacenter that only dials out: through its own
// gateway, and at the address that the spoke publishes, which is that of its hub.

import { writeFileSync } from 'node:fs';
import { createServer } from 'node:http';
import { join } from 'node:path';
import { afterAll, expect, test } from 'vitest';
import { envoyPeer, pathOr } from '../peers/find.ts';
import { NETWORK, until } from '../program.ts';
import { Hosts, READY_MS, untilReaches } from '../started-nodes.ts';

const [HUB, WEST, PLANT] = [`${NETWORK}.41.1`, `${NETWORK}.42.1`, `${NETWORK}.43.1`];
const STOCK = 'forty-two crates of pears';
const PORTS = { local: 19_191, remote: 19_192, denied: 19_193 };

const envoy = pathOr('an Envoy that calls a spoke', envoyPeer());
const hosts = new Hosts();
const stock = createServer((_, answer) => answer.end(STOCK));
afterAll(async () => {
  stock.close();
  await hosts.close();
});

async function call(port: number): Promise<string> {
  const options = { signal: AbortSignal.timeout(5_000), headers: { Connection: 'close' } };
  return fetch(`http://${WEST}:${port}`, options).then(
    (answer) => answer.text(),
    () => '',
  );
}

test.skipIf(envoy === null)('an Envoy calls a spoke in both modes of gateways', async () => {
  const [hub, west, plant] = [hosts.host('hub'), hosts.host('west'), hosts.host('plant')];
  await hub.start(`-datacenter=hub -address=${HUB} -wan-address=${HUB}:8443`);
  const token = hub.managementToken();
  const invited = async (name: string) =>
    `-join=${await hub.output(`federation invite -trusted ${name}`)}`;
  writeFileSync(join(west.folder, 'grpc.hcl'), 'ports { grpc = 8502 }');
  await plant.start(`${await invited('-trusted plant')} -address=${PLANT}`);
  await west.start(
    `${await invited('-trusted west')} -address=${WEST} -wan-address=${WEST}:8443 -config-file=grpc.hcl`,
  );
  await untilReaches(WEST, 'plant', token);
  stock.listen(15_432, '127.0.0.1');
  await plant.output('expose -allow=till stock 15432');
  await plant.output('expose -allow=till spare 15432');
  await plant.output('expose safe 15432');

  const upstream = (DestinationName: string, Mode: string, LocalBindPort: number) => ({
    ...{ DestinationName, Datacenter: 'plant', MeshGateway: { Mode } },
    ...{ LocalBindAddress: WEST, LocalBindPort },
  });
  const Upstreams = [
    upstream('stock', 'local', PORTS.local),
    upstream('spare', 'remote', PORTS.remote),
    upstream('safe', 'remote', PORTS.denied),
  ];
  const registered = await fetch(`http://${WEST}:8500/v1/agent/service/register`, {
    method: 'PUT',
    headers: { 'X-Consul-Token': token },
    body: JSON.stringify({
      Name: 'till',
      Port: 9090,
      Connect: { SidecarService: { Proxy: { Upstreams } } },
    }),
  });
  expect(registered.status).toBe(200);
  const sidecar = west.background(
    `connect envoy -sidecar-for=till -token=${token} -envoy-binary=${envoy} ` +
      `-http-addr=${WEST}:8500 -grpc-addr=${WEST}:8502 -admin-bind=${WEST}:19000 -- --concurrency 1`,
  );
  for (const port of [PORTS.local, PORTS.remote]) {
    await until(`a call at ${port}`, READY_MS, async () => (await call(port)) === STOCK).catch(
      (cause: unknown) => expect.fail(`${cause}\n${sidecar.lines.slice(-20).join('\n')}`),
    );
  }
  expect(await call(PORTS.denied)).toBe('');
  const clusters = await (await fetch(`http://${WEST}:19000/clusters`)).text();
  expect(clusters).toMatch(
    new RegExp(`spare\\.default\\.plant\\..*::${HUB}:8443::cx_total::[1-9]`),
  );
});
