/**
 * Finds names such as `db.west` in an intention. `reach` and `troubleshoot call` use that spelling for
 * a service in a datacenter, but an intention takes it for the name of another service. Commands look
 * for it, and not the servers, since a service of Consul may have such a name in any datacenter.
 */

import { printable } from '../base/text/printable.ts';
import { namesPeople } from '../model/people/names.ts';
import type { AgentApi } from './agent-api.ts';
import { look } from './look.ts';

/** `default/db.west` does not match: that is how a user insists on the name. */
const DOTTED = /^(?<service>[^.@/]+)\.(?<place>[\w-]+)$/;

/** A sentence about the first of `names` that may have this mistake; empty if none does. */
export async function datacenterEndingNote(
  api: Pick<AgentApi, 'ask'> & Partial<Pick<AgentApi, 'datacenter'>>,
  names: readonly string[],
): Promise<string> {
  for (const name of names) {
    const { service, place } = DOTTED.exec(name)?.groups ?? {};
    if (service === undefined || place === undefined || namesPeople(name)) continue;
    // The place that is asked may be a site, which is not among the datacenters.
    const isAsked = place.toLowerCase() === api.datacenter?.toLowerCase();
    const known = isAsked ? [place.toLowerCase()] : await listAt(api, '/v1/catalog/datacenters');
    if (known?.includes(place.toLowerCase()) === false) continue;
    const instances = await listAt(api, `/v1/catalog/service/${encodeURIComponent(name)}`);
    if (instances !== null && instances.length > 0) continue;
    const doubt = known === null ? `The datacenters cannot be read, so ${place} may be one. ` : '';
    return printable(
      `${doubt}An intention for ${name} has no effect on ${service} in ${place}: intentions apply in all datacenters, so write ${service}. ` +
        `For a service whose own name is ${name}, write default/${name}.`,
    );
  }
  return '';
}

/** `null` if the read has failed. */
async function listAt(
  api: Pick<AgentApi, 'ask'>,
  path: string,
): Promise<readonly unknown[] | null> {
  const seen = await look(api, path);
  return 'found' in seen && Array.isArray(seen.found) ? seen.found : null;
}
