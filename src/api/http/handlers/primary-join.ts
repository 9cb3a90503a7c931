/** `/v1/operator/primary-join`: GET lists what joining would delete, PUT confirms the join. */

import { bool, int, list, object, str } from '../../../model/json/output.ts';
import { PrimaryJoinRequest, type PrimaryJoinStatus } from '../../../model/primary-join.ts';
import {
  OPERATOR_PRIMARY_JOIN,
  OPERATOR_PRIMARY_JOIN_STATUS,
} from '../../../rpc/methods/primary-join.ts';
import type { HttpContext } from '../context.ts';
import {
  emptyAnswer,
  type HttpAnswer,
  type HttpRequest,
  jsonAnswer,
  prefixedBadRequest,
} from '../message.ts';
import type { Route } from '../router.ts';
import { writeFields } from './operator.ts';
import { plainRequest } from './status.ts';

export const PRIMARY_JOIN_ROUTES: readonly Route<HttpContext>[] = [
  { path: '/v1/operator/primary-join', methods: ['GET', 'PUT'], handler: primaryJoin },
];

const statusJson = object<PrimaryJoinStatus>({
  Primary: str,
  Joined: bool,
  Losses: list(object<{ readonly Kind: string; readonly Name: string }>({ Kind: str, Name: str })),
  ClusterID: str,
  Generation: int,
  CopiedIndex: int,
  Cause: str,
  Remedy: str,
});

async function primaryJoin(http: HttpRequest, context: HttpContext): Promise<HttpAnswer> {
  if (http.method === 'GET') {
    const request = plainRequest(http, context);
    const status = await context.rpc.call(OPERATOR_PRIMARY_JOIN_STATUS, request, http.signal);
    return jsonAnswer(statusJson.text(status));
  }
  const Primary = http.query.get('primary');
  if (Primary === '') throw prefixedBadRequest('Must specify ?primary with the datacenter to join');
  const request = PrimaryJoinRequest.of({ ...writeFields(http, context), Primary });
  await context.rpc.call(OPERATOR_PRIMARY_JOIN, request, http.signal);
  return emptyAnswer();
}
