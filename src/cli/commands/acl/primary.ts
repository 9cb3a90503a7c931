/**
 * A secondary datacenter answers for policies, roles and global tokens from its replica. That may
 * lack an object for as long as the link is down, so only the primary can tell that there is none.
 */

import { type AgentApi, attempt } from '../../agent-api.ts';

/**
 * `api`, with `get`, `ask` and `delete` sent to the primary. `undefined` if `api` asks a datacenter
 * that has no replica.
 */
export async function atPrimary(api: AgentApi): Promise<AgentApi | undefined> {
  const { SourceDatacenter: dc } = await attempt('Error finding the primary datacenter', () =>
    api.read('GET /v1/acl/replication'),
  );
  if (!dc) return undefined;
  return {
    ...api,
    get: (path, query) => api.get(path, { ...query, dc }),
    ask: (request) => api.ask({ ...request, query: { ...request.query, dc } }),
    delete: (path, query) => api.delete(path, { ...query, dc }),
  };
}
