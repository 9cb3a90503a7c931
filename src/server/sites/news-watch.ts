/**
 * Lets a hub tell a quiet site what is new for it, without looking while nothing changes. Each review
 * compares the site's last answer with the present one, and then watches all that it has read.
 */

import type { SiteLink } from '../../federation/sites/link.ts';
import { type StoreReader, WatchingReader } from '../../state/store/view.ts';
import { WatchSet } from '../../state/store/watch.ts';
import type { EndDeps } from './end.ts';
import { askForReport, type HubEnd } from './hub-end.ts';

type Deps = Pick<EndDeps, 'store' | 'log'>;

export class NewsWatch {
  readonly #deps: Deps;
  readonly #end: HubEnd;
  readonly #needsReview: () => void;
  #unwatch = (): void => {};

  /** `needsReview` is called when the result of the last review may no longer hold. */
  constructor(deps: Deps, end: HubEnd, needsReview: () => void) {
    this.#deps = deps;
    this.#end = end;
    this.#needsReview = needsReview;
  }

  /** Asks the site for a report if it has missed something. The request is repeated until one comes. */
  review(link: SiteLink): void {
    const { store } = this.#deps;
    const watches = new WatchSet();
    this.stop();
    if (this.#hasNews(new WatchingReader(store.view(), watches))) {
      askForReport({ link });
      this.#needsReview();
      return;
    }
    try {
      this.#unwatch = store.watch(watches, this.#needsReview);
    } catch {
      // Blocking queries have taken all places for watches. The next review tries again.
      this.#needsReview();
    }
  }

  stop(): void {
    this.#unwatch();
  }

  /** If a record is damaged, the site's report gets that error, and is repeated until it is mended. */
  #hasNews(reader: StoreReader): boolean {
    try {
      return this.#end.hasNews(reader);
    } catch (error) {
      this.#deps.log.debug('cannot read the news for a site', { error });
      return true;
    }
  }
}
