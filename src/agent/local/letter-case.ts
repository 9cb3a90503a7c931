/**
 * An agent tells the IDs `Web` and `web` apart, but the catalog ignores letter case, as Consul's
 * does. Two such services or checks would take turns in one row of it.
 */

import { deriveGroups, listChangedKeys } from '../../base/derived-maps.ts';
import { LayeredMap } from '../../base/layered-map.ts';
import { shortName } from '../../base/text/short-name.ts';
import { isMaintenance } from '../../model/catalog/maintenance.ts';
import { nameKey } from '../../state/store/table.ts';
import type { LocalView } from './definitions.ts';
import {
  type LocalState,
  localView,
  selectUnwrittenChecks,
  selectUnwrittenServices,
  withRetry,
} from './state.ts';

const KINDS = [
  ['service', 'services'],
  ['check', 'checks'],
] as const;

const groupByCatalogId = deriveGroups<unknown>((_, id) => nameKey(id));

/** The IDs of the entries that the catalog takes for this ID. */
export function listSpellings(entries: ReadonlyMap<string, unknown>, id: string): string[] {
  return [...(groupByCatalogId(entries).get(nameKey(id)) ?? [])];
}

/** The refusal of a change that adds a second spelling of an ID; `null` if it adds none. */
export function spellingRefusal(before: LocalView, after: LocalView): Error | null {
  for (const [kind, field] of KINDS) {
    for (const id of listChangedKeys<unknown>(before[field], after[field])) {
      // A maintenance only repeats the clash of its service, and must always be possible.
      if (before[field].has(id) || (kind === 'check' && isMaintenance(id))) continue;
      const spellings = listSpellings(after[field], id);
      if (spellings.length > 1) return new Error(describeClash(kind, spellings));
    }
  }
  return null;
}

/** Describes the clashes that no refusal keeps out: those of configuration files and of stored data. */
export function listClashes(view: LocalView): readonly string[] {
  return KINDS.flatMap(([kind, field]) =>
    [...groupByCatalogId(view[field]).values()]
      .filter((spellings) => spellings.size > 1)
      .map((spellings) => describeClash(kind, [...spellings])),
  );
}

/**
 * The services and checks whose rows the catalog deletes with the removal of another spelling, which
 * is `removedId`. That removal must be written first, and they again after it.
 */
export function listSurvivors(state: LocalState) {
  const view = localView(state);
  const unwritten = {
    services: selectUnwrittenServices(state.services),
    checks: selectUnwrittenChecks(state.checks),
  };
  return KINDS.flatMap(([kind, field]) =>
    [...unwritten[field]]
      .filter(([, { sync }]) => sync === 'removed')
      .flatMap(([removedId]) =>
        listSpellings(view[field], removedId).map((id) => ({ kind, id, removedId })),
      ),
  );
}

/**
 * Prepares a write to the catalog: each survivor is written again. A check that is respelled and keeps
 * its owner simply takes over its row. A removal would lose that row if the catalog refused the write.
 */
export function withSurvivors(state: LocalState): LocalState {
  const survivors = listSurvivors(state);
  if (survivors.length === 0) return state;
  const checks = LayeredMap.over(state.checks);
  for (const { kind, id, removedId } of survivors) {
    if (kind !== 'check') continue;
    const owner = state.checks.get(id)?.local?.definition.serviceId;
    if (state.checks.get(removedId)?.formerOwner === owner) checks.delete(removedId);
  }
  return withRetry({ ...state, checks }, survivors);
}

function describeClash(kind: string, spellings: readonly string[]): string {
  const [one, other] = spellings.toSorted().map((id) => JSON.stringify(shortName(id)));
  return `the ${kind} IDs ${one} and ${other} differ only in letter case, and the catalog can hold only one of them. Remove one, or give it another ID.`;
}
