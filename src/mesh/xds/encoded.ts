/** Encoded resources: one encoding is shared by all proxies that get the same resource. */

import { createHash } from 'node:crypto';
import { Memo } from '../../base/memoize.ts';
import { encodeResource, unpooled } from './codec.ts';
import {
  CLUSTER_TYPE,
  ENDPOINT_TYPE,
  LISTENER_TYPE,
  type ProxyResources,
  ROUTE_TYPE,
  SECRET_TYPE,
} from './envoy.ts';

export interface EncodedResource {
  readonly name: string;
  /** Equal content has an equal version, even after a restart. */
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

const ENCODED = new Memo<object, EncodedResource>();

function encode(type: string, name: string, resource: object): EncodedResource {
  return ENCODED.from(resource, type, () => {
    const bytes = unpooled(encodeResource(type, resource));
    const digest = createHash('sha256').update(bytes).digest();
    const version = digest.toString('hex', 0, VERSION_BYTES);
    return {
      name,
      version,
      bytes,
      ...('isPlaceholder' in resource && { isPlaceholder: true }),
      ...('type' in resource && { discovery: String(resource.type) }),
    };
  });
}

/** Encodes all resources. Types that have not changed since `before` keep their map. */
export function encodeResources(
  { clusters, endpoints, listeners, routes, secrets }: ProxyResources,
  before: ResourceSet = new Map(),
): ResourceSet {
  const set: (readonly [string, readonly EncodedResource[]])[] = [
    [CLUSTER_TYPE, clusters.map((one) => encode(CLUSTER_TYPE, one.name, one))],
    [ENDPOINT_TYPE, endpoints.map((one) => encode(ENDPOINT_TYPE, one.clusterName, one))],
    [LISTENER_TYPE, listeners.map((one) => encode(LISTENER_TYPE, one.name, one))],
    [ROUTE_TYPE, routes.map((one) => encode(ROUTE_TYPE, one.name, one))],
  ];
  if (secrets !== undefined) {
    set.push([SECRET_TYPE, secrets.map((one) => encode(SECRET_TYPE, one.name, one))]);
  }
  return new Map(set.map(([type, list]) => [type, keepEqual(before.get(type), list)]));
}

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
