/** Compares the arguments of an `intention` command with the names in the catalog. */

import { printable } from '../base/text/printable.ts';
import {
  type Caller,
  callerText,
  consulCallerText,
  parseCaller,
} from '../model/intention/caller.ts';
import { misplacing, misspelling, type Side } from '../model/intention/misspellings.ts';
import { bareName, namesPeople } from '../model/people/names.ts';
import type { AgentApi } from './agent-api.ts';
import { datacenterEndingNote } from './datacenter-endings.ts';
import { look } from './look.ts';

/** With this before a name, a user insists on it. */
const INSISTING = 'default/';

type Api = Pick<AgentApi, 'ask'> & Partial<Pick<AgentApi, 'datacenter'>>;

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
  if (side === 'source' && namesPeople(Name)) return '';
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
      ? misplacing(Name, services, await datacentersOf(api, Name))
      : '');
  const otherwise = `If you do mean that name, write ${JSON.stringify(insisting)}.`;
  return mistake && printable(`${doubt}${mistake} ${otherwise}`);
}

interface Source {
  readonly Name: string;
  readonly Peer?: string;
  readonly Action?: string;
}

function lookAtSources(api: Api, destination: string) {
  const path = `/v1/config/service-intentions/${encodeURIComponent(destination)}`;
  return look<{ readonly Name: string; readonly Sources?: readonly Source[] }>(api, path);
}

/** A sentence if the intentions for `typed` are stored in another letter case; otherwise empty. */
export async function misspelledDestinationNote(api: Api, typed: string) {
  if (typed.includes('/')) return '';
  const seen = await lookAtSources(api, typed);
  const meant = ('found' in seen && seen.found?.Name) || typed;
  if (meant === typed) return '';
  return printable(
    `No intention is for ${typed}: letter case counts, so write ${meant}. If you do mean that name, write ${JSON.stringify(INSISTING + typed)}.`,
  );
}

/**
 * A sentence if an intention for `destination` has a caller that `typed` misspells, as `Web`, `till.shop` and `bob`
 * do for `web`, `till@shop` and `guest:bob`; otherwise empty. The catalog lacks most such callers.
 */
export async function misspelledCallerNote(api: Api, typed: string, destination: string) {
  if (typed.includes('/')) return '';
  const seen = await lookAtSources(api, destination);
  const spellingsOf = (caller: string): readonly string[] =>
    [caller, caller.replace('@', '.'), bareName(caller)].map((one) => one.toLowerCase());
  const meant = ('found' in seen ? (seen.found?.Sources ?? []) : [])
    .map(({ Name, Peer = '' }) => callerText({ Name, Peer }))
    .find((caller) => caller !== typed && spellingsOf(caller).includes(typed.toLowerCase()));
  if (meant === undefined) return '';
  const insisting = consulCallerText(parseCaller(typed));
  const otherwise = insisting.includes('/') ? insisting : INSISTING + typed;
  return printable(
    `No intention for ${destination} names ${typed}: write ${meant}. If you do mean that name, write ${JSON.stringify(otherwise)}.`,
  );
}

/**
 * Lines about the allowed callers that a denial or a deletion for `denied` was perhaps meant to stop: `till@shop`
 * after `till`, `shop` or `Till@shop`. The catalog lacks the callers of other places.
 */
export async function lookalikeWarnings(
  api: Api,
  denied: Caller,
  destination: string,
): Promise<string> {
  const seen = await lookAtSources(api, destination);
  if ('unknown' in seen) {
    return `Warning: whether a similar caller is still allowed is not known: ${printable(seen.unknown)}\nCheck the allowed callers with "mobius intention list".\n`;
  }
  const typed = callerText(denied);
  return (seen.found?.Sources ?? [])
    .filter(({ Action }) => Action !== 'deny')
    .flatMap(({ Name, Peer = '' }) => {
      const caller = callerText({ Name, Peer });
      const isAlike = [caller, Name, Peer].some((one) => one.toLowerCase() === typed.toLowerCase());
      const sentence = `${caller} is another caller than ${typed}, and its own intention for ${destination} still applies.`;
      return isAlike && caller !== typed ? [`Warning: ${printable(sentence)}\n`] : [];
    })
    .join('');
}

/** If the list cannot be read, what follows the `@` of `name` may be in it. */
async function datacentersOf(api: Api, name: string): Promise<readonly string[]> {
  const seen = await look<readonly string[]>(api, '/v1/catalog/datacenters');
  return 'found' in seen ? (seen.found ?? []) : name.toLowerCase().split('@').slice(-1);
}
