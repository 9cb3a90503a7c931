/**
 * Notices the callers that claim to be sites of which this hub has never heard, as those are that joined
 * after its image was taken. Nothing proves such a claim. So all of them together make one warning, are
 * kept only in memory, and change nothing else.
 */

import { MINUTE_MS } from '../../base/time.ts';
import type { StoreReader } from '../../state/store/view.ts';
import type { Clock } from '../../world/world.ts';
import { nameViolation } from '../joining/invitation.ts';
import { firstFew } from '../problems/words.ts';
import { hubIn, siteNamed } from '../sites/records.ts';
import { type Warning, warning } from '../status/warnings.ts';

/** Beyond it, the name that has not called for longest is forgotten. */
const NAMES_MAX = 64;
/** A refused site dials once a minute. */
const REMEMBERED_MS = 2.5 * MINUTE_MS;

export class UnknownSites {
  readonly #clock: Pick<Clock, 'monotonic'>;
  /** When each name was last claimed, the latest last. */
  readonly #claimedAtMs = new Map<string, number>();

  constructor(clock: Pick<Clock, 'monotonic'>) {
    this.#clock = clock;
  }

  noteClaim(name: string): void {
    if (nameViolation('datacenter', name) !== undefined) return;
    this.#claimedAtMs.delete(name);
    this.#claimedAtMs.set(name, this.#clock.monotonic());
    const [oldest = ''] = this.#claimedAtMs.keys();
    if (this.#claimedAtMs.size > NAMES_MAX) this.#claimedAtMs.delete(oldest);
  }

  listWarnings(reader: StoreReader, datacenter: string): readonly Warning[] {
    const fromMs = this.#clock.monotonic() - REMEMBERED_MS;
    const names = [...this.#claimedAtMs]
      .flatMap(([name, atMs]) => (atMs > fromMs && !siteNamed(reader, name) ? name : []))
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
