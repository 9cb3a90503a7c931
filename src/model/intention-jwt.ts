/** The providers of JWTs that intentions name. Only Consul's proxies check such tokens. */

import { decode, pointer, slice, str, struct } from '../wire/msgpack/schema.ts';
import type { ConfigEntryRow } from './config-entry.ts';

const JWT = pointer(struct({ Providers: slice(struct({ Name: str })) }));
const Requirements = struct({
  JWT,
  Sources: slice(struct({ Permissions: slice(struct({ JWT })) })),
});

/** `row` is an entry of the kind `service-intentions`. */
export function jwtProvidersOf(row: ConfigEntryRow): readonly string[] {
  const entry = decode(Requirements, row.body);
  const permissions = (entry.Sources ?? []).flatMap(({ Permissions }) => Permissions ?? []);
  return [entry, ...permissions].flatMap((one) => one.JWT?.Providers ?? []).map(({ Name }) => Name);
}
