/**
 * How long callers need to reach a failover datacenter. A service in dc1 calls one in dc2, which
 * fails over to dc3. The only gateway of dc2 is killed (SIGKILL), and later started again. Each
 * datacenter has one server. With `CONSUL_BIN_NEW`, Consul is measured too.
 *
 * Arguments select among `built-in`, `envoy` and `consul`. `MOBIUS_BENCH_KILLS` (default 3) is the
 * number of kills, `MOBIUS_BENCH_LIMIT_S` (default 180) the longest wait for a failover.
 */

import { setup as build } from '../interop/build.ts';
import { MeshLab, type Place, type ProxyKind } from '../interop/mesh-lab.ts';
import { benchConsulPeer, envoyPeer, pathOr } from '../interop/peers/find.ts';
import { pause } from '../interop/program.ts';

const KILLS = Number(process.env['MOBIUS_BENCH_KILLS'] ?? 3);
const LIMIT_MS = Number(process.env['MOBIUS_BENCH_LIMIT_S'] ?? 180) * 1_000;
/** Time for the check of the new gateway, and for its report to the other datacenters. */
const REST_MS = 12_000;
const ALL = [1, 2, 3];

async function measure(title: string, proxies: ProxyKind, envoy: string, consul?: string) {
  const lab = await MeshLab.start({
    servers: [1, 1, 1],
    envoy,
    builtIn: proxies === 'built-in' ? ALL : [],
    ...(consul !== undefined && { consul: { path: consul, datacenters: ALL } }),
  });
  try {
    const MeshGateway = { Mode: 'local' };
    const Failover = { '*': { Datacenters: ['dc3'] } };
    await lab.put(1, '/v1/config', { Kind: 'proxy-defaults', Name: 'global', MeshGateway });
    await lab.put(1, '/v1/config', { Kind: 'service-resolver', Name: 'api', Failover });
    for (const dc of [2, 3]) await lab.service({ dc, name: 'api', sidecar: proxies });
    const upstreams = [{ DestinationName: 'api', Datacenter: 'dc2' }];
    const [place] = await lab.service({ dc: 1, name: 'web', sidecar: proxies, upstreams });
    await lab.answers(place as Place, 'api in dc2');
    const secondsUntil = (dc: string): Promise<string> =>
      lab.answers(place as Place, `api in ${dc}`, LIMIT_MS).then(
        (ms) => `${(ms / 1_000).toFixed(1)} s`,
        () => `not within ${LIMIT_MS / 1_000} s`,
      );
    for (let kill = 0; kill < KILLS; kill += 1) {
      await pause(REST_MS);
      await lab.federation.kill('dc2-gateway');
      const away = await secondsUntil('dc3');
      lab.federation.up('dc2-gateway');
      process.stdout.write(`${title}: in dc3 ${away}, back in dc2 ${await secondsUntil('dc2')}\n`);
    }
  } finally {
    await lab.stop();
  }
}

await build();
const wanted = (name: string) => process.argv.length < 3 || process.argv.includes(name);
const envoy = pathOr('failover in the mesh', envoyPeer());
if (envoy !== null) {
  if (wanted('built-in')) await measure('mobius, built-in proxies', 'built-in', envoy);
  if (wanted('envoy')) await measure('mobius, Envoys', 'envoy', envoy);
  const consul = wanted('consul') ? pathOr("Consul's figures", benchConsulPeer()) : null;
  if (consul !== null) await measure('Consul, Envoys', 'envoy', envoy, consul);
}
