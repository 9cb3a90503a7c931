/** Finds the groups and sites of `people invite` that give the guest nothing, since those are often mistyped. */

import { describeUnchecked } from '../base/look.ts';
import { printable } from '../base/text/printable.ts';
import { suggestName } from '../config/block-reader.ts';
import { GROUP } from '../model/people/names.ts';
import { matchesSite } from '../model/people/person.ts';
import type { AgentApi } from './agent-api.ts';
import type { Intention } from './intention-fields.ts';
import { look } from './look.ts';

interface Grants {
  readonly Groups: readonly string[];
  readonly Reads: readonly string[];
}

/** Resolves with a line for each doubt. */
export async function describeIdleGrants(api: AgentApi, { Groups, Reads }: Grants) {
  const atHub = Groups.length === 0 ? { found: [] } : await lookAtGroups(api, undefined);
  const unnamed = Groups.filter((group) => !('found' in atHub && atHub.found.includes(group)));
  if (unnamed.length + Reads.length === 0) return '';
  const seen = await look<readonly { Name: string }[]>(api, '/v1/operator/federation/sites');
  if ('unknown' in seen) return `${describeUnchecked('which sites there are', seen.unknown)}\n`;
  const sites = (seen.found ?? []).map(({ Name }) => Name);
  const doubts = Reads.filter((pattern) => !sites.some((site) => matchesSite(pattern, site))).map(
    (pattern) => `Warning: -read=${pattern} matches no site.${suggestName(pattern, sites)}`,
  );
  const inSites = unnamed.length === 0 ? [] : sites.map((site) => lookAtGroups(api, site));
  const looks = [atHub, ...(await Promise.all(inSites))];
  const known = looks.flatMap((one) => ('found' in one ? one.found : []));
  const failed = looks.find((one) => 'unknown' in one);
  for (const group of unnamed.filter((one) => !known.includes(one))) {
    const where = failed ? ' of the places that have answered' : '';
    doubts.push(
      `Warning: no intention${where} names ${GROUP}${group}.${suggestName(group, known)}`,
    );
    if (failed) doubts.push(describeUnchecked('whether the other places name it', failed.unknown));
  }
  return doubts.map((line) => `${printable(line)}\n`).join('');
}

/** The groups that the intentions of a place name. */
async function lookAtGroups(api: AgentApi, dc: string | undefined) {
  const query = { dc, filter: `SourceName matches "^${GROUP}"` };
  const seen = await look<readonly Intention[]>(api, '/v1/connect/intentions', { query });
  if ('unknown' in seen) return seen;
  return { found: (seen.found ?? []).map(({ SourceName }) => SourceName.slice(GROUP.length)) };
}
