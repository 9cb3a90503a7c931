/** Joins the methods with which a hub asks a site's agent to that agent's HTTP API. */

import type { HttpContext } from '../../src/api/http/context.ts';
import { bodyOf } from '../../src/api/http/inner-read.ts';
import { serveOwnApi } from '../../src/api/http/own-api.ts';
import { HTTP_ROUTE_TABLE } from '../../src/api/http/routes.ts';
import { guardedAll } from '../../src/server/endpoints/index.ts';
import { agentCallEndpoints } from '../../src/server/sites/agent-calls.ts';
import type { ServerParts } from './server-parts.ts';

/** A hub has the methods too, because it passes on only those that it knows. */
export function serveAgentCalls({ endpoints, rpc }: ServerParts, context: HttpContext): void {
  const { store, clock, random, status } = endpoints;
  if (status === undefined) return;
  const { node, datacenter, servers, callServer } = status;
  const api = { table: HTTP_ROUTE_TABLE, context };
  const methods = agentCallEndpoints({
    ...{ store, clock, random, node, datacenter, servers, callServer },
    async askOwnApi({ Verb, Target, Token }, signal) {
      const request = { method: Verb === 'PUT' ? 'PUT' : 'GET', path: Target } as const;
      const answer = await serveOwnApi(api, request, Token, signal);
      return { status: answer.status, body: await bodyOf(answer, signal), stream: answer.stream };
    },
  });
  for (const method of guardedAll(endpoints, methods)) rpc.server.registry.add(method);
}
