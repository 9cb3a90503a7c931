/** Follows the shape of the federation for a proxy: no call may pass between datacenters that are apart. */

import { sameValue } from '../../base/same-value.ts';
import { shapeAmong } from '../../federation/paths/stored.ts';
import { type ApartRule, apartRules } from '../../model/federation/shape.ts';
import { CONFIG_ENTRY_LIST_ALL } from '../../rpc/methods/config-entry.ts';
import { WITHDRAWAL_BARS } from '../../rpc/methods/withdrawals.ts';
import type { Follow } from './gathered-reads.ts';
import { meshWideRequest } from './mesh-entry.ts';
import { localRead, type WatchDeps } from './watch.ts';

/**
 * The datacenters that are apart from that of the proxy, and those that were removed. Equal answers are not
 * passed on. The first one does not wait for the removed ones, which servers of Consul do not list.
 */
export function apartFrom(deps: WatchDeps): Follow<readonly ApartRule[]> {
  return (changed) => {
    let byShape: readonly ApartRule[] | undefined;
    let removed: readonly ApartRule[] = [];
    let latest: readonly ApartRule[] | undefined;
    const report = (): void => {
      const rules = byShape && [...byShape, ...removed];
      if (rules === undefined || (latest !== undefined && sameValue(latest, rules))) return;
      latest = rules;
      changed(rules);
    };
    const ends = [
      deps.reads.follow(WITHDRAWAL_BARS, localRead(deps), ({ Bars }) => {
        removed = Bars.Removed.map((pattern) => ({ pattern, except: [] }));
        report();
      }),
      deps.reads.follow(CONFIG_ENTRY_LIST_ALL, meshWideRequest(deps), ({ Entries }) => {
        byShape = apartRules(shapeAmong(Entries), deps.datacenter);
        report();
      }),
    ];
    return () => {
      for (const end of ends) end();
    };
  };
}
