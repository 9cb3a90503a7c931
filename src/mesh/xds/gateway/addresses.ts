/** The addresses at which a gateway listens. */

import type { TaggedAddress } from '../../../federation/gateway/instances.ts';
import type { GatewayOptions, GatewayProxy } from './options.ts';

/** In a fixed order, without duplicate addresses: the first name is used. */
export function addressesToBind(
  proxy: GatewayProxy,
  options: GatewayOptions,
): readonly (readonly [name: string, TaggedAddress])[] {
  const own = { Address: proxy.address || '0.0.0.0', Port: proxy.port };
  const wanted = [
    ...(options.noDefaultBind ? [] : [['default', own] as const]),
    ...(options.bindTaggedAddresses ? sorted(proxy.taggedAddresses) : []),
    ...sorted(options.bindAddresses),
  ];
  const byAddress = new Map<string, readonly [string, TaggedAddress]>();
  for (const entry of wanted) {
    const key = `${entry[1].Address} ${entry[1].Port}`;
    if (!byAddress.has(key)) byAddress.set(key, entry);
  }
  return [...byAddress.values()];
}

function sorted(
  addresses: Readonly<Record<string, TaggedAddress>>,
): readonly (readonly [string, TaggedAddress])[] {
  return Object.entries(addresses).sort(([a], [b]) => (a < b ? -1 : 1));
}
