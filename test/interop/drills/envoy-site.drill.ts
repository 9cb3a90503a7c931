// A real Envoy is the mesh gateway of an untrusted site. It has no tunnel to the hub, so it hands each call
// to the site's server, and the two leaders carry the call through their link.

import { writeFileSync } from 'node:fs';
import { createServer } from 'node:http';
import { join } from 'node:path';
import { afterAll, expect, test } from 'vitest';
import { envoyPeer, pathOr } from '../peers/find.ts';
import { NETWORK, until } from '../program.ts';
import { Hosts, READY_MS, untilReaches } from '../started-nodes.ts';
import { answerAt } from './release-node.ts';

const [HUB, SHOP] = [`${NETWORK}.44.1`, `${NETWORK}.45.1`];
const PORTS = { stock: 15_482, allowed: 15_483, denied: 15_484 };

const envoy = pathOr('an Envoy as the gateway of a site', envoyPeer());
const hosts = new Hosts();
const stock = createServer((_, answer) => answer.end('pears'));
afterAll(async () => {
  stock.close();
  await hosts.close();
});

test.skipIf(envoy === null)('calls of a site pass its Envoy, and then the link', async () => {
  const [hub, shop] = [hosts.host('hub'), hosts.host('shop')];
  await hub.start(`-datacenter=hub -address=${HUB} -wan-address=${HUB}:8443`);
  writeFileSync(join(shop.folder, 'grpc.hcl'), 'ports { grpc = 8502 }');
  const invitation = await hub.output('federation invite -untrusted shop');
  await shop.start(`-join=${invitation} -address=${SHOP} -config-file=grpc.hcl`);
  await untilReaches(HUB, 'shop', hub.managementToken());
  stock.listen(PORTS.stock, '127.0.0.1');
  await hub.output(`expose -allow=till@shop stock ${PORTS.stock}`);

  const gateway = shop.background(
    `connect envoy -gateway=mesh -register -service=envoy-gateway -address=${SHOP}:9443 ` +
      `-token=${shop.managementToken()} -envoy-binary=${envoy} -http-addr=${SHOP}:8500 ` +
      `-grpc-addr=${SHOP}:8502 -admin-bind=${SHOP}:19000 -- --concurrency 1`,
  );
  await shop.output('maint -enable -service=mesh-gateway');
  await until('a healthy Envoy', READY_MS, async () => {
    const headers = { 'X-Consul-Token': shop.managementToken() };
    const answer = await fetch(`http://${SHOP}:8500/v1/health/service/envoy-gateway?passing`, {
      headers,
    });
    return (await answer.text()).includes('9443');
  });
  await shop.output(`reach -as=till stock.hub ${PORTS.allowed}`);
  await shop.run(`reach -as=stranger stock.hub ${PORTS.denied}`);

  await until('a call', READY_MS, async () => (await answerAt(PORTS.allowed)) === 'pears').catch(
    (cause: unknown) => expect.fail(`${cause}\n${gateway.lines.slice(-20).join('\n')}`),
  );
  expect(await answerAt(PORTS.denied)).not.toBe('pears');
  const clusters = await (await fetch(`http://${SHOP}:19000/clusters`)).text();
  expect(clusters).toMatch(new RegExp(`^stock\\..*::${SHOP}:8300::cx_total::[1-9]`, 'm'));
});
