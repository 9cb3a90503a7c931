/** Says after `mobius apply` of which sites the hub has no backup yet, although the file asks for one. */

import { factsOf } from '../../federation/backups/names.ts';
import { KEPT } from '../../federation/backups/settings.ts';
import { describeSites } from '../../model/intention/access-text.ts';
import type { FleetRun } from './writes.ts';

export async function describeBackups({ api, fleet, live }: FleetRun): Promise<readonly string[]> {
  const asked = fleet.groups
    .flatMap(({ sites, backupRecipient }) => (backupRecipient === undefined ? [] : sites))
    .flatMap(({ text }) => (live.joined.has(text) ? text : []));
  if (asked.length === 0) return [];
  const stores = await api.read('GET /v1/operator/backups', { dc: fleet.hub.text });
  const kept = stores.filter(({ Store }) => Store === KEPT);
  const owners = new Set(
    kept.flatMap(({ Backups }) => Backups.map(({ Name }) => factsOf(Name)?.datacenter)),
  );
  const lacking = [...new Set(asked)].filter((site) => !owners.has(site));
  if (lacking.length === 0) return [];
  const failure = kept.find(({ Error: error }) => error !== '')?.Error;
  if (failure !== undefined) throw new Error(failure);
  return [
    `The hub has no backup of ${describeSites(lacking)} yet. A site that is online sends one within two minutes.`,
  ];
}
