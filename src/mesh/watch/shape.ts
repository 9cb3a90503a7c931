/** Follows the shape of the federation for a proxy: no call may pass between datacenters that are apart. */

import { sameValue } from '../../base/same-value.ts';
import { shapeAmong } from '../../federation/paths/stored.ts';
import { type ApartRule, apartRules } from '../../model/federation/shape.ts';
import { CONFIG_ENTRY_LIST_ALL } from '../../rpc/methods/config-entry.ts';
import type { Follow } from './gathered-reads.ts';
import { meshWideRequest } from './mesh-entry.ts';
import type { WatchDeps } from './watch.ts';

/** The datacenters that are apart from that of the proxy. Equal answers are not passed on. */
export function apartFrom(deps: WatchDeps): Follow<readonly ApartRule[]> {
  return (changed) => {
    let latest: readonly ApartRule[] | undefined;
    return deps.reads.follow(CONFIG_ENTRY_LIST_ALL, meshWideRequest(deps), ({ Entries }) => {
      const rules = apartRules(shapeAmong(Entries), deps.datacenter);
      if (latest !== undefined && sameValue(latest, rules)) return;
      latest = rules;
      changed(rules);
    });
  };
}
