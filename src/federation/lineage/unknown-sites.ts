/**
 * Warns on a hub that seems to run on an image from before some of its sites joined, or were
 * invited again. The hub lacks the keys of those sites, so it refuses their links, and no stamps
 * are compared.
 *
 * A site therefore says in its handshake what it has seen of the hub's history. If the hub lacks
 * that, it has probably gone back. An unrelated caller knows none of the hub's epochs, and so cannot raise
 * this warning. The former host of a site does know them, and could lie. So these claims are kept
 * only in memory, make one warning together, and change nothing else.
 */

import { MINUTE_MS } from '../../base/time.ts';
import type { SeenHub } from '../../model/federation/site.ts';
import type { StoreReader, StoreView } from '../../state/store/view.ts';
import type { Stamp } from '../../wire/lineage-stamp.ts';
import type { Clock } from '../../world/world.ts';
import { nameViolation } from '../joining/invitation.ts';
import { firstFew } from '../problems/words.ts';
import { hubIn, siteNamed } from '../sites/records.ts';
import { type Warning, warning } from '../status/warnings.ts';
import { judgeHistory } from './judge.ts';
import { readNeighbour } from './records.ts';
import { readStamp, type StampOptions } from './stamp.ts';

/** The most epochs, and the most servers, in a claim. A hub reads only 512 bytes of a site's proof. */
const LISTED_MAX = 7;
/** The most sites whose claims are kept. Beyond it, the one that has been silent longest is dropped. */
const NAMES_MAX = 64;
/** A claim ends after this time unless it is repeated. A refused site dials once a minute. */
const REMEMBERED_MS = 2.5 * MINUTE_MS;

/** At a site: what it tells its hub in the handshake; `null` if it has never got a stamp. */
export function readSeenHub(reader: StoreReader, hub: string): SeenHub | null {
  const stamp = readNeighbour(reader, hub).seen?.stamp;
  if (stamp === undefined) return null;
  return {
    Epoch: stamp.epoch,
    Index: stamp.changeIndex,
    Earlier: stamp.earlier.slice(-LISTED_MAX).map(([epoch]) => epoch),
    Servers: stamp.servers.slice(0, LISTED_MAX),
  };
}

function expandToStamp({ Epoch, Index, Earlier, Servers }: SeenHub): Stamp {
  return {
    epoch: Epoch,
    changeIndex: Index,
    appliedIndex: Index,
    atMs: 0,
    earlier: Earlier.map((epoch) => [epoch, 0] as const),
    // `accept-revert` does not let the site in again, so it must not end the warning.
    chosenAtMs: Number.POSITIVE_INFINITY,
    servers: Servers,
  };
}

export interface UnknownSitesDeps {
  readonly clock: Pick<Clock, 'monotonic'>;
  readonly datacenter: string;
  readonly listServers: () => StampOptions['servers'];
}

interface NotedClaim {
  readonly atMs: number;
  /** The key that the hub had for that name. A restore or an invitation that changes it ends the claim. */
  readonly key: string | undefined;
}

export class UnknownSites {
  readonly #deps: UnknownSitesDeps;
  /** The last claim of each name, the latest last. */
  readonly #claims = new Map<string, NotedClaim>();

  constructor(deps: UnknownSitesDeps) {
    this.#deps = deps;
  }

  /** Remembers the claim of a site whose key the hub has just refused, if it shows lost changes. */
  noteClaim(view: StoreView, name: string, seen: SeenHub | null): void {
    if (seen === null || nameViolation('datacenter', name) !== undefined) return;
    const { clock, datacenter, listServers } = this.#deps;
    const asked = [seen.Epoch, ...seen.Earlier.slice(-LISTED_MAX)];
    const own = readStamp(view, { datacenter, servers: listServers(), atMs: 0, asked });
    if (!own || judgeHistory(expandToStamp(seen), own, 'current') !== 'went-back') return;
    this.#claims.delete(name);
    this.#claims.set(name, { atMs: clock.monotonic(), key: siteNamed(view, name)?.key });
    const [oldest = ''] = this.#claims.keys();
    if (this.#claims.size > NAMES_MAX) this.#claims.delete(oldest);
  }

  listWarnings(reader: StoreReader): readonly Warning[] {
    const { clock, datacenter } = this.#deps;
    const fromMs = clock.monotonic() - REMEMBERED_MS;
    const names = [...this.#claims]
      .filter(([name, { atMs, key }]) => atMs > fromMs && siteNamed(reader, name)?.key === key)
      .map(([name]) => name)
      .sort();
    if (names.length === 0 || hubIn(reader) !== null) return [];
    return [
      warning('lineage.went-back', {
        datacenter,
        place: datacenter,
        witnesses: firstFew(names),
        witnessCount: names.length,
        sign: 'unknown-site',
      }),
    ];
  }
}
