/** Names the part of Consul that a kind or setting belongs to, where mobius lacks that part. */

import type { MsgpackAny } from '../../wire/msgpack/reader.ts';
import { any, struct } from '../../wire/msgpack/schema.ts';
import { saysNothing } from '../later-fields.ts';

const THROUGH_CONSUL = 'for proxies of Consul, write the entry through an agent of Consul';

/** The rest of the sentence `invalid config entry kind: KIND`. */
export function whyNoKind(kind: string): string {
  if (kind === 'bound-api-gateway') return '; the servers write it: write an api-gateway entry';
  return kind === 'sameness-group' ? '; sameness groups are a consul enterprise feature' : '';
}

/** By the last part of a path, in lower case and without `_`. */
const REASONS: ReadonlyMap<string, string> = new Map([
  ['partition', 'partitions are a consul enterprise feature'],
  ['samenessgroup', 'sameness groups are a consul enterprise feature'],
  ['ratelimits', 'rate limits of services are a consul enterprise feature'],
  ['regions', 'failover by region is a consul enterprise feature'],
  ['peer', "set it in the upstream of the proxy's registration"],
  ['jwt', 'JWTs are required in service-intentions, for the entry or for a permission'],
]);

export function invalidKey(path: string): string {
  const name = path.replace(/^.*\./s, '').replaceAll('_', '').toLowerCase();
  const reason = name.endsWith('namespace')
    ? 'namespaces are a consul enterprise feature'
    : REASONS.get(name);
  return `invalid config key ${JSON.stringify(path)}${reason === undefined ? '' : `, ${reason}`}`;
}

/** The fields of an entry that `lackedSettings` reads. */
export const LackedFields = struct({ EnvoyExtensions: any });

/** Why mobius does not write an entry with these fields itself, one text for each setting. */
export function lackedSettings(entry: Readonly<Record<string, MsgpackAny>>): readonly string[] {
  const { EnvoyExtensions = null } = entry;
  return [
    !saysNothing(EnvoyExtensions) &&
      `EnvoyExtensions cannot be set, mobius has no extensions of Envoy: ${THROUGH_CONSUL}`,
  ].filter((text) => text !== false);
}
