/** `/v1/federation/status` */

import { textOf } from '../../../base/errors/text.ts';
import { Memo } from '../../../base/memoize.ts';
import { DCSpecificRequest } from '../../../model/blocks.ts';
import { FederationStatus } from '../../../model/federation/federation-status.ts';
import { jsonOf } from '../../../model/json/record-output.ts';
import { isUnknownMethod } from '../../../rpc/errors.ts';
import {
  OPERATOR_FEDERATION_STATUS,
  OPERATOR_OWN_STATUS,
} from '../../../rpc/methods/federation-status.ts';
import type { HttpContext } from '../context.ts';
import { type HttpAnswer, HttpError, type HttpRequest, jsonAnswer } from '../message.ts';
import { routesOf } from '../operation.ts';
import { tokenOf } from '../options.ts';
import { READ } from '../parameters.ts';
import { answerRead } from '../read.ts';

const NOT_OURS =
  'All servers of that datacenter run Consul, which reports no status: ask a datacenter that has a mobius server.';

const statusJson = jsonOf(FederationStatus);
/** All clients that a change wakes get the same object. */
const TEXTS = new Memo<FederationStatus, string>();

export const FEDERATION_STATUS_ROUTES = routesOf({
  'GET /v1/federation/status': {
    says: 'Shows links, gateways, replication and certificates of all datacenters.',
    parameters: READ,
    rpc: OPERATOR_FEDERATION_STATUS,
    reply: statusJson,
    handler: status,
  },
});

async function status(http: HttpRequest, context: HttpContext): Promise<HttpAnswer> {
  const token = tokenOf(http, context.agent);
  const recovers = context.acls?.tokens.recovery(token) !== undefined;
  const answer = answerRead(http, context, {
    method: recovers ? OPERATOR_OWN_STATUS : OPERATOR_FEDERATION_STATUS,
    // The status is read from the memory of servers, and needs no leader.
    request: ({ datacenter, options: { Token, MinQueryIndex, MaxQueryTime } }) =>
      DCSpecificRequest.of({
        Datacenter: datacenter,
        Token,
        MinQueryIndex,
        MaxQueryTime,
        AllowStale: true,
      }),
    answer: (reply, headers) =>
      jsonAnswer(
        TEXTS.from(reply.Status, '', () => statusJson.text(reply.Status)),
        headers,
      ),
  });
  return Promise.resolve(answer).catch((error: unknown) => {
    throw isUnknownMethod(textOf(error)) ? new HttpError(501, NOT_OURS) : error;
  });
}
