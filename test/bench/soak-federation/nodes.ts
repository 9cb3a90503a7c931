/** The real nodes of `soak-federation`, set to renew and discard much sooner than by default. */

import { writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { NETWORK, type Program } from '../../interop/program.ts';
import type { Host, Hosts } from '../../interop/started-nodes.ts';
import { heapVariables } from '../waits/live-heap.ts';

/** The least that the history, the records of calls and the flight recorder can be given. */
export const LOG_MIB = 1;

/** An hour is the least lifetime of a service's certificate. */
const SETTINGS = {
  raft_snapshot_threshold: 64,
  raft_trailing_logs: 32,
  history: { max_mb: LOG_MIB, max_age: '10m' },
  call_records: { max_mb: LOG_MIB },
  recorder: { max_mb: LOG_MIB },
  backup: { interval: '2m', max_age: '5m' },
  connect: { ca_config: { leaf_cert_ttl: '1h' } },
};
const GATEWAYS = 2;

export interface SoakedNode {
  readonly kind: 'hub' | 'spoke' | 'site';
  readonly name: string;
  readonly address: string;
  readonly host: Host;
  readonly program: Program;
}

/** The first node is the hub's first server. `folder` takes what the processes say of their heaps. */
export async function startNodes(hosts: Hosts, folder: string, sites: number) {
  const settings = join(folder, 'settings.json');
  writeFileSync(settings, JSON.stringify(SETTINGS));
  const variables = Object.entries(heapVariables(folder)).map((pair) => pair.join('='));
  const nodes: SoakedNode[] = [];
  const start = async (kind: SoakedNode['kind'], name: string, origin: string): Promise<Host> => {
    const host = hosts.host(name, ['env', ...variables]);
    const address = `${NETWORK}.${100 + nodes.length}.1`;
    const gateway = nodes.length < GATEWAYS ? ` -wan-address=${address}:8443` : '';
    const program = await host.start(
      `${origin} -node=${name} -address=${address} -config-file=${settings}${gateway}`,
    );
    nodes.push({ kind, name, address, host, program });
    return host;
  };
  const hub = await start('hub', 'hub-1', '-datacenter=hub -certificate-ttl=5m');
  const invite = async (kind: SoakedNode['kind'], flag: string, name: string) =>
    start(kind, name, `-join=${await hub.output(`federation invite ${flag} ${name}`)}`);
  for (const name of ['hub-2', 'hub-3']) await invite('hub', '-server', name);
  await invite('spoke', '-trusted', 'spoke');
  for (let number = 1; number <= sites; number++)
    await invite('site', '-untrusted', `shop-${number}`);
  return { hub, nodes };
}
