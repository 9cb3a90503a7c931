/** `/v1/snapshot`: saves the state of a datacenter as an archive, and restores it. */

import {
  SNAPSHOT_PLAN,
  SNAPSHOT_RESTORE,
  SNAPSHOT_SAVE,
  SnapshotRequest,
} from '../../../model/cluster/operator.ts';
import { RestorePlan } from '../../../model/federation/restore-plan.ts';
import { jsonOf } from '../../../model/json/record-output.ts';
import { ONLY_READS } from '../../../rpc/effect.ts';
import { OwnCall } from '../../../rpc/method.ts';
import { RESTORES_SNAPSHOT, SAVES_SNAPSHOT } from '../../../rpc/snapshot-effects.ts';
import { NO_ARCHIVE } from '../../../rpc/snapshots.ts';
import type { HttpContext } from '../context.ts';
import { emptyAnswer, type HttpAnswer, type HttpRequest, jsonAnswer } from '../message.ts';
import { routesOf } from '../operation.ts';
import { metaHeaders, written } from '../options.ts';
import { ASK, DC, text } from '../parameters.ts';

const RESTORE = {
  ...DC,
  revive: text('The later withdrawals to take back, with commas between them, or `all`.'),
};

export const SNAPSHOT_ROUTES = routesOf({
  'GET /v1/snapshot': {
    says: 'Saves the state of a datacenter as an archive.',
    effect: SAVES_SNAPSHOT.effect,
    parameters: { ...DC, stale: ASK.stale },
    reply: 'application/x-gzip',
    handler: save,
  },
  'PUT /v1/snapshot': {
    says: 'Replaces the state of a datacenter by that of an archive. If rights stay withdrawn, the answer lists them in `Withdrawn`.',
    effect: RESTORES_SNAPSHOT.effect,
    parameters: RESTORE,
    body: 'application/octet-stream',
    handler: (http, context) => upload(SNAPSHOT_RESTORE, http, context),
  },
  // Not a parameter of the restore, which Consul would ignore.
  'PUT /v1/snapshot/plan': {
    says: 'Shows what a restore of the archive would change.',
    effect: ONLY_READS,
    parameters: RESTORE,
    body: 'application/octet-stream',
    reply: jsonOf(RestorePlan),
    handler: (http, context) => upload(SNAPSHOT_PLAN, http, context),
  },
});

/** Hands the archive of the request to the servers, and answers with their JSON, if they send any. */
async function upload(Op: number, http: HttpRequest, context: HttpContext): Promise<HttpAnswer> {
  const request = SnapshotRequest.of({
    ...written(http, context),
    AllowStale: Op === SNAPSHOT_RESTORE && http.query.has('stale'),
    Op,
    Revive: http.query.get('revive').split(',').filter(Boolean),
  });
  const { archive } = await context.snapshots.exchange(request, http.chunks(), new OwnCall(http));
  const pieces: Uint8Array[] = [];
  for await (const piece of archive) pieces.push(piece);
  return pieces.length === 0 ? emptyAnswer() : jsonAnswer(Buffer.concat(pieces).toString('utf8'));
}

async function save(http: HttpRequest, context: HttpContext): Promise<HttpAnswer> {
  const request = SnapshotRequest.of({
    ...written(http, context),
    AllowStale: http.query.has('stale'),
    Op: SNAPSHOT_SAVE,
  });
  const { response, archive } = await context.snapshots.exchange(
    request,
    NO_ARCHIVE,
    new OwnCall(http),
  );
  return {
    status: 200,
    headers: { ...metaHeaders(response), 'Content-Type': 'application/x-gzip' },
    body: null,
    chunks: archive,
  };
}
