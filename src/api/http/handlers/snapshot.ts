/** `/v1/snapshot`: saves the state of a datacenter as an archive, and restores it. */

import { SNAPSHOT_RESTORE, SNAPSHOT_SAVE, SnapshotRequest } from '../../../model/operator.ts';
import { NO_ARCHIVE } from '../../../rpc/snapshots.ts';
import type { HttpContext } from '../context.ts';
import { emptyAnswer, type HttpAnswer, type HttpRequest } from '../message.ts';
import { metaHeaders, requestToken } from '../options.ts';
import type { Route } from '../router.ts';

export const SNAPSHOT_ROUTES: readonly Route<HttpContext>[] = [
  { path: '/v1/snapshot', methods: ['GET', 'PUT'], handler: snapshot },
];

async function snapshot(http: HttpRequest, context: HttpContext): Promise<HttpAnswer> {
  const request = SnapshotRequest.of({
    Datacenter: http.query.get('dc') || context.agent.own.datacenter,
    Token: requestToken(http) || context.agent.defaultToken(),
    AllowStale: http.query.has('stale'),
    Op: http.method === 'PUT' ? SNAPSHOT_RESTORE : SNAPSHOT_SAVE,
  });
  if (http.method === 'PUT') {
    await context.snapshots.exchange(request, http.chunks());
    return emptyAnswer();
  }
  const { response, archive } = await context.snapshots.exchange(request, NO_ARCHIVE);
  return {
    status: 200,
    headers: { ...metaHeaders(response), 'Content-Type': 'application/x-gzip' },
    body: null,
    chunks: archive,
  };
}
