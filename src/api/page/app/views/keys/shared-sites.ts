/** Which untrusted sites get a key by a share. The list of keys does not ask the sites themselves. */

import type { ReplyOf } from '../../../../../wire/http/api.ts';

type Shares = ReplyOf<'GET /v1/operator/kv-shares'>['Shared'];

/** The states in which a replica has not taken a prefix. */
const NOT_TAKEN = ['own-keys', 'refused'];

/** The `sites` that get this key, or any key of this folder. */
export function sitesGetting(
  shares: Shares,
  sites: ReadonlySet<string>,
  key: string,
): readonly string[] {
  const names = (shares ?? [])
    .filter(({ Prefix }) => key.startsWith(Prefix) || (key.endsWith('/') && Prefix.startsWith(key)))
    .flatMap(({ Replicas }) => Replicas ?? [])
    .flatMap(({ Replica, State }) =>
      sites.has(Replica) && !NOT_TAKEN.includes(State) ? Replica : [],
    );
  return [...new Set(names)].sort();
}
