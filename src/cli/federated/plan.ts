/**
 * Loads the configuration of a node of a federation from its own settings, then `-config-file`,
 * then the flags. It refuses files that change a setting which `start` manages.
 */

import { type Fragment, mergeFragments } from '../../config/fragment.ts';
import { type LoadedPlan, loadPlan } from '../../config/load.ts';
import { parseSource } from '../../config/sources.ts';
import { FIXED_KEYS, type Settings } from '../../federation/joining/settings.ts';
import type { HostAddress, World } from '../../world/world.ts';
import { refusalText } from '../settings-table.ts';

export interface PlanSources {
  readonly paths: readonly string[];
  /** Settings that the configuration files may override. */
  readonly defaults: Fragment;
  readonly flags: Fragment;
  /** Part of the names of gauges. A caller that runs no agent needs none. */
  readonly hostname?: string;
}

/**
 * Loads the plan at the start and for each reload. The caller passes the same `settings` each time,
 * so that a reload finds no change in them.
 */
export async function loadNodePlan(
  settings: Settings,
  sources: PlanSources,
  world: World,
): Promise<LoadedPlan> {
  const own = parseSource('start', JSON.stringify(settings), 'json').fragment;
  const request = {
    mode: 'normal',
    paths: sources.paths,
    format: undefined,
    lists: mergeFragments([own, sources.defaults]),
    others: sources.flags,
    pieces: [],
  } as const;
  const loaded = await loadPlan(request, world, sources.hostname ?? '');
  if (!loaded.ok) return loaded;
  const changed = FIXED_KEYS.filter(
    (key) => own.has(key) && loaded.settings.get(key) !== own.get(key),
  );
  if (changed.length === 0) return loaded;
  const text =
    `-config-file may not change ${changed.join(', ')}: "start" manages these settings. ` +
    'To manage them yourself, run "agent" with the output of "start -print-config".';
  return { ok: false, text, places: [], warnings: loaded.warnings, issues: [] };
}

/**
 * The error text for a configuration that is refused. It is that of `mobius agent`, unless that
 * names a flag which `start` does not have.
 */
export function planRefusal(
  loaded: Extract<LoadedPlan, { readonly ok: false }>,
  interfaces: readonly HostAddress[],
): string {
  if (!loaded.issues.some(({ id }) => id === 'advertise.none')) return refusalText(loaded);
  const [cause] = loaded.text.split('. ');
  const own = interfaces
    .filter(({ internal, address }) => !internal && !address.startsWith('fe80:'))
    .map(({ address }) => address);
  return (
    `${cause}. Name the address at which the other nodes of this datacenter reach this host with ` +
    `-address${own.length === 0 ? '' : `. This host has ${own.join(', ')}`}.`
  );
}
