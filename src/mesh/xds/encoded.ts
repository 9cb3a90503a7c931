/** Encoded resources: one encoding is shared by all proxies that get the same resource. */

import { createHash } from 'node:crypto';
import { Memo } from '../../base/memoize.ts';
import { bytesText } from '../../base/text/bytes.ts';
import type { Steps } from '../../world/turns.ts';
import { ACCESS_MARK } from './access-version.ts';
import { encodeResource, unpooled } from './codec.ts';
import {
  CLUSTER_TYPE,
  ENDPOINT_TYPE,
  LISTENER_TYPE,
  type ProxyResources,
  ROUTE_TYPE,
  SECRET_TYPE,
} from './envoy.ts';
import { recordOf } from './settings.ts';

export interface EncodedResource {
  readonly name: string;
  /** Equal content has an equal version, even after a restart. See also `accessVersionOf`. */
  readonly version: string;
  readonly bytes: Uint8Array;
  /** It does not replace another version that the proxy has. */
  readonly isPlaceholder?: boolean;
  /** How a cluster finds its endpoints, such as `EDS` or `STRICT_DNS`. */
  readonly discovery?: string;
}

/** Resources of one type by name. The same map means the same content. */
export type ResourcesOfType = ReadonlyMap<string, EncodedResource>;

/** All resources of a proxy, by type. */
export type ResourceSet = ReadonlyMap<string, ResourcesOfType>;

/** Half of a SHA-256 hash, which is enough to distinguish any two contents. */
const VERSION_BYTES = 16;

/** The most bytes of all resources of one proxy. Its agent holds them three times while it sends them. */
const CONFIGURATION_BYTES_MAX = 64 * 1024 * 1024;

const ENCODED = new Memo<object, EncodedResource>();

function hashOf(content: Uint8Array | string): string {
  return createHash('sha256').update(content).digest().toString('hex', 0, VERSION_BYTES);
}

/** The filters of a listener that enforce intentions, for connections and for requests. */
function accessRulesIn(part: unknown): readonly unknown[] {
  if (Array.isArray(part)) return part.flatMap(accessRulesIn);
  const { name, filterChains, filters, typedConfig, httpFilters } = recordOf(part);
  if (typeof name === 'string' && name.endsWith('.rbac')) return [typedConfig];
  return [filterChains, filters, typedConfig, httpFilters].filter(Boolean).flatMap(accessRulesIn);
}

function encode(type: string, name: string, resource: object): EncodedResource {
  return ENCODED.from(resource, type, () => {
    const bytes = unpooled(encodeResource(type, resource));
    const rules = type === LISTENER_TYPE ? accessRulesIn(resource) : [];
    const access = rules.length === 0 ? '' : `${ACCESS_MARK}${hashOf(JSON.stringify(rules))}`;
    const version = hashOf(bytes) + access;
    return {
      name,
      version,
      bytes,
      ...('isPlaceholder' in resource && { isPlaceholder: true }),
      ...('type' in resource && { discovery: String(resource.type) }),
    };
  });
}

/**
 * Encodes all resources, each new one in a step. Types that have not changed since `before` keep their
 * map. Throws if the resources are too large together.
 */
export function* encodeResources(
  { clusters, endpoints, listeners, routes, secrets }: ProxyResources,
  before: ResourceSet = new Map(),
  bytesMax = CONFIGURATION_BYTES_MAX,
): Steps<ResourceSet> {
  const types: (readonly [string, readonly Named[] | undefined])[] = [
    [CLUSTER_TYPE, clusters],
    [ENDPOINT_TYPE, endpoints],
    [LISTENER_TYPE, listeners],
    [ROUTE_TYPE, routes],
    [SECRET_TYPE, secrets],
  ];
  const set = new Map<string, ResourcesOfType>();
  let bytes = 0;
  for (const [type, resources] of types) {
    if (resources === undefined) continue;
    const list: EncodedResource[] = [];
    for (const one of resources) {
      const known = ENCODED.get(one, type);
      const encoded = known ?? encode(type, 'clusterName' in one ? one.clusterName : one.name, one);
      list.push(encoded);
      bytes += encoded.bytes.length;
      if (bytes > bytesMax) {
        throw new Error(
          `its resources have more than ${bytesText(bytesMax)} together: give it fewer upstreams, or make their routers smaller`,
        );
      }
      if (known === undefined) yield;
    }
    set.set(type, keepEqual(before.get(type), list));
  }
  return set;
}

type Named = { readonly name: string } | { readonly clusterName: string };

function keepEqual(
  before: ResourcesOfType | undefined,
  list: readonly EncodedResource[],
): ResourcesOfType {
  const now = new Map(list.map((one) => [one.name, one]));
  const same =
    before?.size === now.size &&
    list.every(({ name, version, isPlaceholder }) => {
      const known = before.get(name);
      return known?.version === version && known.isPlaceholder === isPlaceholder;
    });
  return same ? before : now;
}
