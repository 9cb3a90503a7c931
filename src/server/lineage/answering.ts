/** Answers `Lineage.Compare`. A caller that has news is first asked for its own stamp. */

import { SECOND_MS } from '../../base/time.ts';
import { readNeighbour } from '../../federation/lineage/records.ts';
import { PLACE_KINDS } from '../../model/federation/place-kinds.ts';
import { RpcError, type ServedMethod, serve } from '../../rpc/method.ts';
import { LINEAGE_COMPARE } from '../../rpc/methods/lineage.ts';
import { POINTS_MAX } from '../../wire/lineage-stamp.ts';
import { compareWith, makeStampFor } from './compare.ts';
import { isOnProbation, type RoundDeps } from './rounds.ts';

/** A caller is asked back at most this often, so that a site cannot make its hub write faster. */
const ASK_BACK_MS = 3 * SECOND_MS;

export function serveComparisons(deps: RoundDeps): ServedMethod {
  const { clock, store, log } = deps;
  const askedAtMs = new Map<string, number>();
  return serve(LINEAGE_COMPARE, async ({ From, Epochs, HasNews }, { site, signal }) => {
    const name = site ?? From;
    const place = deps.listPlaces().find((one) => one.name === name);
    if (place === undefined || !PLACE_KINDS[place.kind].isCompared) {
      throw new RpcError(`${deps.datacenter} does not know the caller yet`);
    }
    const isRested = clock.monotonic() - (askedAtMs.get(name) ?? -Infinity) >= ASK_BACK_MS;
    if (HasNews && isRested && deps.isEnabled() && !isOnProbation(deps, place)) {
      askedAtMs.set(name, clock.monotonic());
      // The caller sees in the answer that its news has not arrived, and calls again.
      await compareWith(deps, name, signal).catch((error: unknown) =>
        log.debug('cannot ask a neighbour for its news', { datacenter: name, error }),
      );
    }
    const stamp = await makeStampFor(deps, name, Epochs.slice(0, POINTS_MAX));
    const { seen } = readNeighbour(store.view(), name);
    return {
      Stamp: stamp === undefined ? '' : JSON.stringify(stamp),
      Seen: seen === undefined ? '' : JSON.stringify(seen),
    };
  });
}
