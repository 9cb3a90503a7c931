/** The links of a leader to its sites, or to its hub, as the actor `sites` publishes them. */

import type { SiteReport } from '../../model/federation/site.ts';
import type { LinkFault } from './faults.ts';
import type { SiteLink } from './link.ts';

/** What the chart of one link reports. */
export interface SiteLinkReport {
  readonly isOnline: boolean;
  /** The address of the other end of the open link, or of the last one. */
  readonly address: string;
  readonly fault: LinkFault | null;
  /**
   * At the hub: the last report of the site on the open link, cut to size, with its last `Details`. At
   * a site it has only the `Details` of the hub.
   */
  readonly told: SiteReport | null;
}

export interface SiteLinkEnd extends SiteLinkReport {
  /** When `isOnline` last changed, in Unix milliseconds. */
  readonly sinceMs: number;
  /** Present while a link is open, even if it is silent. */
  readonly link: SiteLink | undefined;
}

/** By the name of the other end. */
export type SiteLinksView = ReadonlyMap<string, SiteLinkEnd>;
