/** `/v1/openapi.json` */

import { anyObject } from '../../../model/json/output.ts';
import { ONLY_READS } from '../../../rpc/effect.ts';
import { jsonAnswer } from '../message.ts';
import { openApiDocument } from '../openapi/document.ts';
import { type ApiRoute, routesOf } from '../operation.ts';
import { NO_RIGHTS } from '../rights.ts';

/** `all` returns all routes, which include this one. */
export function openApiRoutes(all: () => readonly ApiRoute[]) {
  // As bytes, so that all responses that wait for slow clients share one copy.
  let json: Buffer | undefined;
  return routesOf({
    'GET /v1/openapi.json': {
      says: 'Describes this API as an OpenAPI 3.1 document.',
      effect: ONLY_READS,
      rights: NO_RIGHTS,
      reply: anyObject,
      handler() {
        json ??= Buffer.from(JSON.stringify(openApiDocument(all())));
        return jsonAnswer(json);
      },
    },
  });
}
