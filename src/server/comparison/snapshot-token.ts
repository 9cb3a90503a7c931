/**
 * Chooses the token with which a server fetches the snapshot of another one unasked. The store has
 * the tokens of all operators too, but the audit stream would then name them for the server's request.
 */

import { versionRank } from '../../model/cluster/consul-version.ts';
import { ROWS } from '../../state/rows/table.ts';
import { systemMetadata } from '../../state/store/read/small-tables.ts';
import type { GroupServer } from './servers.ts';
import type { ComparisonDeps } from './states.ts';

/** From this version on, Consul's servers share a token for their own calls. */
const SERVER_TOKEN_SINCE = '1.14.0';

export async function findSnapshotToken(
  deps: ComparisonDeps,
  server: GroupServer,
): Promise<string> {
  if (!deps.acls) return '';
  if (versionRank(server.consulVersion ?? '') >= versionRank(SERVER_TOKEN_SINCE)) {
    const shared = systemMetadata(deps.fsm.store.view(), ROWS.serverToken.name).result;
    if (shared !== null) return shared.Value;
  }
  for (const token of deps.ownTokens()) {
    try {
      if ((await deps.acls.resolve(token)).allows('acl:write')) return token;
    } catch {
      // A token of the configuration may have been deleted since.
    }
  }
  throw new Error(`${deps.node} has no token with acl:write, which a snapshot needs`);
}
