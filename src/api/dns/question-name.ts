/** Parses the name of a question. Names are in lower case, with the final dot. */

import { TYPE } from '../../wire/dns/constants.ts';

export type QuestionName =
  | ServiceQuestion
  | { readonly kind: 'node'; readonly node: string; readonly datacenter: string }
  | { readonly kind: 'query'; readonly query: string; readonly datacenter: string }
  /** The name contains the address; `null` when its length fits no address. */
  | { readonly kind: 'address'; readonly address: Uint8Array | null }
  | { readonly kind: 'no such name' };

export interface ServiceQuestion {
  readonly kind: 'service';
  readonly service: string;
  /** `''` = any. */
  readonly tag: string;
  readonly datacenter: string;
  /** The instances of the service, those that accept mesh connections, or its ingress gateways. */
  readonly instances: 'plain' | 'connect' | 'ingress';
}

const NO_SUCH_NAME = { kind: 'no such name' } as const;
const KINDS = ['service', 'connect', 'ingress', 'node', 'query', 'addr'] as const;
type Kind = (typeof KINDS)[number];

export interface Zones {
  readonly domain: string;
  readonly altDomain: string | null;
}

/** The labels before our domain; `null` when the name does not end with one of our domains. */
export function labelsBelow({ domain, altDomain }: Zones, name: string): readonly string[] | null {
  const zones = altDomain === null ? [domain] : [domain, altDomain];
  const zone = zones
    .filter((one) => name === one || name.endsWith(`.${one}`))
    .sort((a, b) => b.length - a.length)[0];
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
  const [datacenter = ownDatacenter] = after;
  if (kind === 'addr')
    return before.length === 1 ? addressAsked(before[0] as string) : NO_SUCH_NAME;
  if (before.length === 0 || after.length > 1) return NO_SUCH_NAME;
  if (kind === 'node') return { kind, node: before.join('.'), datacenter };
  if (kind === 'query') return { kind, query: before.join('.'), datacenter };
  if (kind === 'service') return { ...serviceOf(before), kind, datacenter, instances: 'plain' };
  const service = before.at(-1) as string;
  return { kind: 'service', service, tag: '', datacenter, instances: kind };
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

/**
 * 8 hexadecimal digits are IPv4, 32 are IPv6. With one digit more, or other characters, there is no
 * such name; any other length gets an empty answer.
 */
function addressAsked(hex: string): QuestionName {
  const bytes = Math.trunc(hex.length / 2);
  if (bytes !== 4 && bytes !== 16) return { kind: 'address', address: null };
  if (hex.length % 2 !== 0 || !/^[0-9a-f]+$/.test(hex)) return NO_SUCH_NAME;
  return { kind: 'address', address: Buffer.from(hex, 'hex') };
}
