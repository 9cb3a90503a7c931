/** The initial addresses for retry-join. */

import { toError } from '../base/errors/text.ts';
import { joinHostPort } from '../base/text/host-port.ts';
import type { RpcServerEntry } from '../rpc/router-view.ts';
import { isDiscovery } from './gateway-address.ts';

/**
 * A placeholder that is never dialed (TEST-NET-1, RFC 5737): gateways route by name only. Consul
 * uses the same address.
 */
const PLACEHOLDER_ADDRESS = '192.0.2.2';

/** The join address for any server of a datacenter through gateways, whatever its name is. */
export function anyServerOf(datacenter: string): string {
  return `*.${datacenter}/${PLACEHOLDER_ADDRESS}`;
}

/** The same for a call. */
export function anyServerEntry(datacenter: string): RpcServerEntry {
  return { node: '*', datacenter, address: { address: PLACEHOLDER_ADDRESS, port: 0 } };
}

/** Describes the joined peer for the log. */
export function joinTargetText(peer: {
  readonly name: string;
  readonly address: string;
  readonly port: number;
}): string {
  if (peer.address === PLACEHOLDER_ADDRESS) return `${peer.name} through a mesh gateway`;
  return joinHostPort(peer.address, peer.port);
}

/** Resolves a `provider=… key=…` entry to addresses. Rejects with a reason for the operator. */
export interface Discovery {
  /** Names of the supported methods; may be empty. */
  readonly methods: readonly string[];
  discover(entry: string): Promise<readonly string[]>;
}

/** Supports no provider: rejects every entry with the name of its provider and an alternative. */
export const noDiscovery: Discovery = {
  methods: [],
  discover: (entry) => {
    const provider = /(?:^|\s)provider=(\S+)/.exec(entry)?.[1] ?? '';
    return Promise.reject(
      new Error(`discover: unknown provider ${provider}: write addresses or host names instead`),
    );
  },
};

export interface Resolved {
  readonly addresses: readonly string[];
  readonly failures: readonly { readonly address: string; readonly error: Error }[];
}

/** Resolves the discovery entries and keeps all others unchanged. */
export async function resolveEntries(
  entries: readonly string[],
  discovery: Discovery,
): Promise<Resolved> {
  const addresses: string[] = [];
  const failures: { address: string; error: Error }[] = [];
  for (const entry of entries) {
    if (!isDiscovery(entry)) {
      addresses.push(entry);
      continue;
    }
    try {
      addresses.push(...(await discovery.discover(entry)));
    } catch (cause) {
      const error = toError(cause);
      failures.push({ address: entry, error });
    }
  }
  return { addresses, failures };
}
