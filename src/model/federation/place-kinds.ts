/**
 * The kinds of place that a datacenter can know, and what it can do with each. The web page loads this
 * file, so it imports nothing. Servers list the places themselves with `placesIn` of
 * `src/federation/sites/places.ts`; commands and the page with `placesOfClient`.
 */

interface Abilities {
  /** What users call it. */
  readonly word: string;
  /**
   * How its services are reached: as part of this federation, where a caller has no `@PLACE`; over the
   * link between a site and its hub; or by a peering that an operator has established.
   */
  readonly way: 'federation' | 'link' | 'peering';
  /** Whether operators here can read and write there, as with `-datacenter=NAME`. */
  readonly isOperated: boolean;
  /** Whether this datacenter can share keys with it. */
  readonly getsShares: boolean;
  /** Whether it can keep the backups of this datacenter. */
  readonly keepsBackups: boolean;
  /** Whether the two compare their lineages, to notice that one has gone back in time. */
  readonly isCompared: boolean;
  /** Whether what it says about this datacenter may have more effect than a warning. */
  readonly isTrusted: boolean;
  /** Whether it is reached only through a tunnel that it opens, and that a gateway refuses to a copy. */
  readonly hasTunnel: boolean;
}

export const PLACE_KINDS = {
  datacenter: {
    word: 'datacenter',
    way: 'federation',
    isOperated: true,
    getsShares: true,
    keepsBackups: true,
    isCompared: true,
    isTrusted: true,
    hasTunnel: false,
  },
  /** A datacenter that only dials out. */
  spoke: {
    word: 'datacenter',
    way: 'federation',
    isOperated: true,
    getsShares: true,
    keepsBackups: true,
    isCompared: true,
    isTrusted: true,
    hasTunnel: true,
  },
  /** An untrusted site of this hub. */
  site: {
    word: 'site',
    way: 'link',
    isOperated: true,
    getsShares: true,
    keepsBackups: false,
    isCompared: true,
    isTrusted: false,
    hasTunnel: false,
  },
  /** In a site: its hub. */
  hub: {
    word: 'hub',
    way: 'link',
    isOperated: false,
    getsShares: false,
    keepsBackups: true,
    isCompared: true,
    isTrusted: true,
    hasTunnel: false,
  },
  /** In a site: another site of its hub, with which it exchanges services. */
  partner: {
    word: 'site',
    way: 'link',
    isOperated: false,
    getsShares: false,
    keepsBackups: false,
    isCompared: false,
    isTrusted: false,
    hasTunnel: false,
  },
  peer: {
    word: 'peer',
    way: 'peering',
    isOperated: false,
    getsShares: false,
    keepsBackups: false,
    isCompared: false,
    isTrusted: false,
    hasTunnel: false,
  },
} as const satisfies Record<string, Abilities>;

export type PlaceKind = keyof typeof PLACE_KINDS;

export interface Place {
  readonly name: string;
  readonly kind: PlaceKind;
}

export type Ability = Exclude<keyof Abilities, 'word' | 'way'>;

export function namesOfAble(places: readonly Place[], ability: Ability): readonly string[] {
  return places.flatMap(({ name, kind }) => (PLACE_KINDS[kind][ability] ? name : []));
}

/**
 * The datacenters and untrusted sites of a federation, from the two lists of the HTTP API. A site lists
 * itself in both, and is then the one datacenter. Clients need not tell spokes from other datacenters.
 */
export function placesOfClient(
  datacenters: readonly string[],
  sites: readonly string[],
): readonly Place[] {
  return [
    ...datacenters.map((name): Place => ({ name, kind: 'datacenter' })),
    ...sites.flatMap((name): Place[] =>
      datacenters.includes(name) ? [] : [{ name, kind: 'site' }],
    ),
  ];
}
