/**
 * The kinds of place that a datacenter can know, and what it can do with each. The web page loads this
 * file, so it imports nothing. `src/federation/sites/places.ts` lists the places themselves.
 */

interface Abilities {
  /** What users call it. */
  readonly word: string;
  /**
   * How its services are reached: as part of this federation, where a caller has no `@PLACE`; over the
   * link between a site and its hub; or by a peering that an operator has established.
   */
  readonly way: 'federation' | 'link' | 'peering';
  /** Whether this datacenter can share keys with it. */
  readonly getsShares: boolean;
  /** Whether it can keep the backups of this datacenter. */
  readonly keepsBackups: boolean;
}

export const PLACE_KINDS = {
  datacenter: { word: 'datacenter', way: 'federation', getsShares: true, keepsBackups: true },
  /** A datacenter that only dials out. */
  spoke: { word: 'datacenter', way: 'federation', getsShares: true, keepsBackups: true },
  /** An untrusted site of this hub. */
  site: { word: 'site', way: 'link', getsShares: true, keepsBackups: false },
  /** In a site: its hub. */
  hub: { word: 'hub', way: 'link', getsShares: false, keepsBackups: true },
  /** In a site: another site of its hub, with which it exchanges services. */
  partner: { word: 'site', way: 'link', getsShares: false, keepsBackups: false },
  peer: { word: 'peer', way: 'peering', getsShares: false, keepsBackups: false },
} as const satisfies Record<string, Abilities>;

export type PlaceKind = keyof typeof PLACE_KINDS;
