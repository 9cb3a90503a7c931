/** Compares the arguments of an `intention` command with the names in the catalog. */

import { printable } from '../base/text/printable.ts';
import { parseCaller } from '../model/intention/caller.ts';
import { misspelling } from '../model/intention/misspellings.ts';
import type { AgentApi } from './agent-api.ts';
import { look } from './look.ts';

/** With this before a name, a user insists on it. */
const INSISTING = 'default/';

/** Two sentences about the first argument that is misspelled; empty if none is. */
export async function misspellingNote(
  api: Pick<AgentApi, 'ask'>,
  [source = '', destination = '']: readonly string[],
): Promise<string> {
  const { Name, Peer } = parseCaller(source);
  const named = [
    ['source', source, Name],
    ['destination', destination, destination],
  ] as const;
  for (const [side, typed, name] of named) {
    // Most names need no look at the catalog, which may be large.
    const isSuspect = name !== name.toLowerCase() || misspelling(side, name, []) !== '';
    if (!isSuspect || typed.startsWith(INSISTING)) continue;
    const isLocal = side === 'destination' || Peer === '';
    const seen = isLocal ? await look(api, '/v1/catalog/services') : { found: {} };
    const mistake = misspelling(side, name, 'found' in seen ? Object.keys(seen.found ?? {}) : []);
    const insisting = isLocal ? `${INSISTING}${name}` : `peer:${Peer}/${name}`;
    if (mistake !== '' && typed !== insisting) {
      return printable(`${mistake} If you do mean that name, write ${JSON.stringify(insisting)}.`);
    }
  }
  return '';
}
