/** Parses the name of a question. Names are in lower case, with the final dot. */

import { TYPE } from '../../wire/dns/constants.ts';

export type QuestionName =
  | ServiceQuestion
  | {
      readonly kind: 'node';
      readonly node: string;
      readonly datacenter: string;
      readonly peer?: string;
    }
  | { readonly kind: 'query'; readonly query: string; readonly datacenter: string }
  /** `cluster`: `other` for a remote datacenter, whose addresses mean nothing here. */
  | {
      readonly kind: 'virtual';
      readonly service: string;
      readonly cluster: 'own' | 'other';
      readonly peer?: string;
    }
  /** The name contains the address. */
  | { readonly kind: 'address'; readonly address: Uint8Array }
  | { readonly kind: 'no such name' };

export interface ServiceQuestion {
  readonly kind: 'service';
  readonly service: string;
  /** `''` = any. */
  readonly tag: string;
  readonly datacenter: string;
  /** Set for an imported service. */
  readonly peer?: string;
  /** The name of one of the instances' `Ports`; absent: the default port. */
  readonly port?: string | undefined;
  /** The instances of the service, those that accept mesh connections, or its ingress gateways. */
  readonly instances: 'plain' | 'connect' | 'ingress';
}

const NO_SUCH_NAME = { kind: 'no such name' } as const;
const KINDS = ['service', 'connect', 'ingress', 'node', 'query', 'addr', 'virtual'] as const;
type Kind = (typeof KINDS)[number];

export interface Zones {
  readonly domain: string;
  readonly altDomain: string | null;
}

/** The longer of our domains that the name ends with. */
export function zoneOf({ domain, altDomain }: Zones, name: string): string | undefined {
  return (altDomain === null ? [domain] : [domain, altDomain])
    .filter((one) => name === one || name.endsWith(`.${one}`))
    .sort((a, b) => b.length - a.length)[0];
}

/** The labels before our domain; `null` when the name does not end with one of our domains. */
export function labelsBelow(zones: Zones, name: string): readonly string[] | null {
  const zone = zoneOf(zones, name);
  if (zone === undefined) return null;
  const below = name.slice(0, -zone.length - 1);
  return below === '' ? [] : splitLabels(below);
}

/** An escaped dot is part of its label. */
function splitLabels(text: string): readonly string[] {
  return text.match(/(?:\\.|[^.\\])+/g) ?? [];
}

/** `labels` are those before the domain. A name without a datacenter means `ownDatacenter`. */
export function parseQuestionName(
  labels: readonly string[],
  type: number,
  ownDatacenter: string,
): QuestionName {
  const found = kindIn(labels, type);
  if (found === null) return NO_SUCH_NAME;
  const { kind, before, after } = found;
  if (kind === 'addr')
    return before.length === 1 ? addressAsked(before[0] as string) : NO_SUCH_NAME;
  const place = placeIn(after);
  const last = before.at(-1);
  if (last === undefined || place === null) return NO_SUCH_NAME;
  const { dc: datacenter = ownDatacenter, port } = place;
  if (kind === 'virtual') {
    // A single label after this kind is the name of a peer.
    const peer = after.length === 1 ? datacenter : place.peer;
    const isOwn = after.length === 1 || datacenter === ownDatacenter;
    return { kind, service: last, cluster: isOwn ? 'own' : 'other', ...(peer && { peer }) };
  }
  const imported = place.peer === undefined ? undefined : { peer: place.peer };
  if (imported && place.dc !== undefined) return NO_SUCH_NAME;
  if (kind === 'service')
    return { kind, ...serviceOf(before), datacenter, port, instances: 'plain', ...imported };
  if (port !== undefined) return NO_SUCH_NAME;
  if (kind === 'node') return { kind, node: before.join('.'), datacenter, ...imported };
  if (imported) return NO_SUCH_NAME;
  if (kind === 'query') return { kind, query: queryOf(before), datacenter };
  return { kind: 'service', service: last, tag: '', datacenter, instances: kind };
}

const PLACE_LABELS = ['dc', 'port', 'peer'] as const;
type Place = Partial<Record<(typeof PLACE_LABELS)[number], string>>;

/** The labels after the kind: a datacenter alone, or pairs such as `dc2.dc` and `http.port`. */
function placeIn(labels: readonly string[]): Place | null {
  if (labels.length === 1) return { dc: labels[0] as string };
  const place: Place = {};
  for (let at = 0; at < labels.length; at += 2) {
    const label = PLACE_LABELS.find((one) => one === labels[at + 1]);
    if (label === undefined) return null;
    place[label] = labels[at] as string;
  }
  return place;
}

/** The name of a query may contain dots, or have the form `_name._tcp` of RFC 2782. */
function queryOf(labels: readonly string[]): string {
  const isUnderscored =
    labels[0]?.startsWith('_') && labels.length > 1 && labels.at(-1)?.startsWith('_');
  return isUnderscored ? labels.slice(0, -1).join('.').slice(1) : labels.join('.');
}

interface KindPlace {
  readonly kind: Kind;
  readonly before: readonly string[];
  readonly after: readonly string[];
}

/** Finds the last label that names a kind. `_web._tcp.consul` omits `service`, for SRV only. */
function kindIn(labels: readonly string[], type: number): KindPlace | null {
  for (let at = labels.length - 1; at >= 0; at -= 1) {
    const label = labels[at] as string;
    const kind = KINDS.find((one) => one === label);
    if (kind !== undefined)
      return { kind, before: labels.slice(0, at), after: labels.slice(at + 1) };
    if (type === TYPE.SRV && label.startsWith('_')) {
      return { kind: 'service', before: labels.slice(0, at + 1), after: labels.slice(at + 1) };
    }
  }
  return null;
}

/** `tag.web`, where the tag may contain dots, or `_web._tag` (RFC 2782); `_tcp` means no tag. */
function serviceOf(labels: readonly string[]): { readonly service: string; readonly tag: string } {
  const [first = '', second = ''] = labels;
  if (labels.length === 2 && first.startsWith('_') && second.startsWith('_')) {
    return { service: first.slice(1), tag: second === '_tcp' ? '' : second.slice(1) };
  }
  return { service: labels.at(-1) as string, tag: labels.slice(0, -1).join('.') };
}

/** 8 hexadecimal digits are IPv4, 32 are IPv6. */
function addressAsked(hex: string): QuestionName {
  if (!/^([0-9a-f]{8}|[0-9a-f]{32})$/.test(hex)) return NO_SUCH_NAME;
  return { kind: 'address', address: Buffer.from(hex, 'hex') };
}
