/**
 * Answers a neighbour's `Lineage.Compare` with our stamp, and with what we have seen of that
 * neighbour. `compare.ts` is the caller's side.
 *
 * Nothing that the caller says about itself is stored. If it says that it has changed, this leader
 * first makes a call of its own to that neighbour, and stores the stamp from that answer.
 */

import { SECOND_MS } from '../../base/time.ts';
import { readNeighbour } from '../../federation/lineage/records.ts';
import { PLACE_KINDS } from '../../model/federation/place-kinds.ts';
import { RpcError, type ServedMethod, serve } from '../../rpc/method.ts';
import { LINEAGE_COMPARE } from '../../rpc/methods/lineage.ts';
import { POINTS_MAX } from '../../wire/lineage-stamp.ts';
import { compareWith, makeStampFor } from './compare.ts';
import { isOnProbation, type RoundDeps } from './rounds.ts';

/** A caller is called back at most this often, so that a site cannot make its hub write faster. */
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
      // If this fails, the caller sees its old stamp in our answer, and calls again.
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
