// A site whose only way out is Debian's tinyproxy, with a password and an idle limit of 4 s.

import { writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { debianPeer, pathOr } from './peers/find.ts';
import { until } from './program.ts';
import { READY_MS } from './started-nodes.ts';
import type { Site, WideNetwork } from './wide-network.ts';

export const TINYPROXY = pathOr(
  'tunnels by an HTTP proxy',
  debianPeer('tinyproxy-bin', 'tinyproxy'),
);

export async function behindProxy(network: WideNetwork, name: string): Promise<Site> {
  if (TINYPROXY === null) {
    throw new Error("This test needs Debian's package tinyproxy-bin, which could not be fetched.");
  }
  const proxy = await network.site('proxy', { openPort: 3128 });
  const settings = 'Port 3128\nTimeout 4\nConnectPort 443\nBasicAuth plant open.sesame\n';
  writeFileSync(join(proxy.host.folder, 'proxy.conf'), settings);
  proxy.host.launch([TINYPROXY, '-d', '-c', 'proxy.conf']);
  await until('the proxy', READY_MS, () => proxy.shell('ss -ltn').includes(':3128'));
  const environment = ['HTTPS_PROXY=http://plant:open.sesame@proxy.example.com:3128', 'NO_PROXY='];
  const site = await network.site(name, { environment });
  site.shell(`nft add rule ip site out oifname eth0 ip daddr != ${proxy.address} drop`);
  return site;
}
