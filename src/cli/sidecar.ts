/** Finds the sidecar proxy of a service among the services of an agent. */

import { refusal } from './gateway-flags.ts';

export interface SidecarCandidate {
  readonly Kind?: string;
  readonly ID: string;
  readonly Proxy?: { readonly DestinationServiceID?: string };
}

/**
 * The ID of the proxy. As in Consul, the case of `id` does not matter. Throws Consul's texts if
 * there is none, or more than one.
 */
export function sidecarOf(id: string, services: readonly SidecarCandidate[]): string {
  const wanted = id.toLowerCase();
  const found = services.filter(
    ({ Kind, Proxy: proxy }) =>
      Kind === 'connect-proxy' && proxy?.DestinationServiceID?.toLowerCase() === wanted,
  );
  const [one] = found;
  if (one === undefined) {
    const hint =
      '\n    The agent lists no service at all. With ACLs, give a token that may read it.';
    throw refusal(`No sidecar proxy registered for ${id}${services.length === 0 ? hint : ''}`);
  }
  if (found.length === 1) return one.ID;
  throw refusal(
    `More than one sidecar proxy registered for ${id}.\n` +
      '    Start proxy with -proxy-id and one of the following IDs: ' +
      found.map(({ ID }) => ID).join(', '),
  );
}
