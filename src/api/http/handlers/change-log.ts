/** `/v1/federation/changes` */

import { DCSpecificRequest } from '../../../model/blocks.ts';
import { Change } from '../../../model/federation/change-log.ts';
import { list } from '../../../model/json/output.ts';
import { jsonOf } from '../../../model/json/record-output.ts';
import { OPERATOR_CHANGES } from '../../../rpc/methods/change-log.ts';
import type { HttpContext } from '../context.ts';
import { type HttpAnswer, HttpError, type HttpRequest, jsonAnswer } from '../message.ts';
import { routesOf } from '../operation.ts';
import { ownOrOtherwise } from '../own-methods.ts';
import { READ } from '../parameters.ts';
import { answerRead } from '../read.ts';

const changesJson = list(jsonOf(Change));

export const CHANGE_LOG_ROUTES = routesOf({
  'GET /v1/federation/changes': {
    says: 'Lists what one server has observed since its start. `GET /v1/history` replaces it.',
    parameters: READ,
    rpc: OPERATOR_CHANGES,
    reply: changesJson,
    handler: changes,
  },
});

function changes(http: HttpRequest, context: HttpContext): Promise<HttpAnswer> {
  return ownOrOtherwise(context, {
    key: `${OPERATOR_CHANGES.name} ${http.query.get('dc')}`,
    own: () =>
      answerRead(http, context, {
        method: OPERATOR_CHANGES,
        // The changes are read from the memory of a server, and need no leader.
        request: ({ datacenter: Datacenter, options: { Token, MinQueryIndex, MaxQueryTime } }) =>
          DCSpecificRequest.of({
            Datacenter,
            Token,
            MinQueryIndex,
            MaxQueryTime,
            AllowStale: true,
          }),
        answer: ({ Changes }, headers) => jsonAnswer(changesJson.text(Changes), headers),
      }),
    otherwise: () => {
      throw new HttpError(501, 'these servers keep no changes: they are of Consul, or older');
    },
  });
}
