/**
 * Notices the sites that joined, or were invited again, after the image of their hub was taken. The hub
 * does not know their keys, so each site says in its handshake what it has seen of the hub's history.
 * A stranger knows nothing of that history, and the former host of a site has seen nothing that is missing.
 * That host could lie, though. So all claims make one warning, stay in memory, and change nothing else.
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

/** A claim has so many earlier epochs, and so many servers, since a hub reads only 512 bytes of a proof. */
const LISTED_MAX = 7;
/** Beyond it, the name that has not called for longest is forgotten. */
const NAMES_MAX = 64;
/** A refused site dials once a minute. */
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
    // The site stays locked out after a consent, so none may end the warning.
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

  /** For a caller whose key was refused. */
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
