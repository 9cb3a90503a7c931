/** Compares the arguments of an `intention` command with the names in the catalog. */

import { printable } from '../base/text/printable.ts';
import { consulCallerText, parseCaller } from '../model/intention/caller.ts';
import { misplacing, misspelling, type Side } from '../model/intention/misspellings.ts';
import type { AgentApi } from './agent-api.ts';
import { datacenterEndingNote } from './datacenter-endings.ts';
import { look } from './look.ts';

/** With this before a name, a user insists on it. */
const INSISTING = 'default/';

type Api = Pick<AgentApi, 'ask'>;

/** Why an intention for these two arguments would match no call; empty if no reason is known. */
export async function mistakeIn(api: Api, names: readonly string[]): Promise<string> {
  const [source = '', destination = ''] = names;
  return (
    (await datacenterEndingNote(api, names)) ||
    (await misspellingNote(api, 'source', source)) ||
    misspellingNote(api, 'destination', destination)
  );
}

async function misspellingNote(api: Api, side: Side, typed: string): Promise<string> {
  const { Name, Peer } = side === 'source' ? parseCaller(typed) : { Name: typed, Peer: '' };
  const insisting = Peer === '' ? `${INSISTING}${Name}` : consulCallerText({ Name, Peer });
  // Most names need no look at the catalog, which may be large.
  const isSuspect =
    Name !== Name.toLowerCase() || Name.includes('@') || misspelling(side, Name, []) !== '';
  if (!isSuspect || typed === insisting || typed.startsWith(INSISTING)) return '';
  const seen = Peer === '' ? await look(api, '/v1/catalog/services') : { found: {} };
  const doubt = 'unknown' in seen ? 'The catalog cannot be read. ' : '';
  // A catalog that cannot be read may have the name without its capitals.
  const services =
    'found' in seen
      ? Object.keys(seen.found ?? {})
      : [Name.toLowerCase()].filter((one) => one !== Name);
  const mistake =
    misspelling(side, Name, services) ||
    (side === 'destination' && Name.includes('@')
      ? misplacing(Name, services, await datacentersOf(api))
      : '');
  const otherwise = `If you do mean that name, write ${JSON.stringify(insisting)}.`;
  return mistake && printable(`${doubt}${mistake} ${otherwise}`);
}

async function datacentersOf(api: Api): Promise<readonly string[]> {
  const seen = await look<readonly string[]>(api, '/v1/catalog/datacenters');
  return 'found' in seen ? (seen.found ?? []) : [];
}
