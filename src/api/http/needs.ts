/**
 * The rights for routes that the agent answers itself, as data. All other routes call servers,
 * which check the rights for their methods. The agent does not start if a route below `/v1/agent/`
 * has no entry here.
 */

import type { Authorizer } from '../../acl/authorizer.ts';
import { PERMISSION_DENIED } from '../../acl/errors.ts';
import { refusalText } from '../../acl/refusal.ts';
import type { IntentionQueryRequest } from '../../model/intention.ts';
import { RpcError } from '../../rpc/method.ts';
import { INTENTION_MATCH } from '../../rpc/methods/intention.ts';
import type { Demand } from '../../rpc/needs.ts';
import type { HttpContext } from './context.ts';
import { checkedStream, mayHaveWaited, withoutWaiting } from './lasting-rights.ts';
import { guardedLocal, LocalRefusal, visibleLocal } from './local-guard.ts';
import { HttpError, type HttpRequest } from './message.ts';
import { requestToken } from './options.ts';
import type { Route } from './router.ts';

interface RouteNeeds {
  /** The request needs all of these rights. `name`: the part of the path after the route. */
  readonly rights?: (context: HttpContext, name: string) => readonly Demand[];
  /** Limits the context to what the caller may see and change. */
  readonly seen?: (context: HttpContext, may: Authorizer) => Partial<HttpContext>;
}

const READS_AGENT: RouteNeeds = { rights: ({ agent }) => [['agent:read', agent.own.node]] };
const READS_ACLS: RouteNeeds = { rights: () => [['acl:read']] };
const WRITES_AGENT: RouteNeeds = { rights: ({ agent }) => [['agent:write', agent.own.node]] };
const WRITES_LOCAL: RouteNeeds = {
  seen: ({ local, agent }, may) => ({ local: guardedLocal(local, may, agent.own.node) }),
};
const SEES_LOCAL: RouteNeeds = {
  seen: ({ local, agent }, may) => ({ local: visibleLocal(local, may, agent.own.node) }),
};
/** No right is needed for an unknown service: any client may learn that it does not exist. */
const READS_SERVICE: RouteNeeds = {
  rights: ({ local }, name) => {
    const service = local.view().services.get(name)?.service;
    return service === undefined ? [] : [['service:read', service.Service]];
  },
};
const NOTHING: RouteNeeds = {};

const NEEDS: Readonly<Record<string, RouteNeeds>> = {
  '/v1/agent/self': READS_AGENT,
  '/v1/agent/metrics': READS_AGENT,
  '/v1/agent/metrics/stream': READS_AGENT,
  '/v1/agent/monitor': READS_AGENT,
  '/v1/agent/host': { rights: () => [['operator:read']] },
  '/v1/agent/version': NOTHING,
  '/v1/agent/reload': WRITES_AGENT,
  '/v1/agent/join/': WRITES_AGENT,
  '/v1/agent/leave': WRITES_AGENT,
  '/v1/agent/token/': WRITES_AGENT,
  '/v1/agent/force-leave/': { rights: () => [['operator:write']] },
  '/v1/agent/members': {
    seen: ({ agent }, may) => ({
      agent: {
        ...agent,
        members: (pool) => agent.members(pool).filter(({ name }) => may.allows('node:read', name)),
      },
    }),
  },
  '/v1/agent/maintenance': { rights: ({ agent }) => [['node:write', agent.own.node]] },
  '/v1/agent/services': SEES_LOCAL,
  '/v1/agent/checks': SEES_LOCAL,
  '/v1/agent/service/': READS_SERVICE,
  '/v1/agent/health/service/id/': READS_SERVICE,
  '/v1/agent/health/service/name/': { rights: (_, name) => [['service:read', name]] },
  '/v1/agent/service/register': WRITES_LOCAL,
  '/v1/agent/service/deregister/': WRITES_LOCAL,
  '/v1/agent/service/maintenance/': {
    rights: ({ local }, name) => {
      const service = local.view().services.get(name)?.service;
      return service === undefined ? [] : [['service:write', service.Service]];
    },
  },
  '/v1/agent/check/register': WRITES_LOCAL,
  '/v1/agent/check/deregister/': WRITES_LOCAL,
  '/v1/agent/check/pass/': WRITES_LOCAL,
  '/v1/agent/check/warn/': WRITES_LOCAL,
  '/v1/agent/check/fail/': WRITES_LOCAL,
  '/v1/agent/check/update/': WRITES_LOCAL,
  '/v1/agent/connect/ca/roots': NOTHING,
  // Checked before any cache is read, because the response contains a private key.
  '/v1/agent/connect/ca/leaf/': { rights: (_, name) => [['service:write', name]] },
  '/v1/agent/connect/authorize': { seen: authorizesOwnTarget },
  '/v1/acl/rules/translate': READS_ACLS,
  '/v1/acl/templated-policies': READS_ACLS,
  '/v1/acl/templated-policy/name/': READS_ACLS,
  '/v1/acl/templated-policy/preview/': READS_ACLS,
  '/v1/event/list': {
    seen: ({ agent }, may) => ({
      agent: {
        ...agent,
        events: () => agent.events().filter(({ name }) => may.allows('event:read', name)),
      },
    }),
  },
  '/v1/operator/usage': { rights: () => [['operator:read']] },
  '/v1/internal/ui/metrics-proxy/': { rights: () => [['node:read-all'], ['service:read-all']] },
  '/debug/pprof/': { rights: () => [['operator:read']] },
};

/** Requires a right for the target, whose name is known only when its intentions are read. */
function authorizesOwnTarget({ rpc }: HttpContext, may: Authorizer): Partial<HttpContext> {
  return {
    rpc: {
      call: async (method, request, signal) => {
        if (method.name === INTENTION_MATCH.name) {
          const { Match } = request as unknown as IntentionQueryRequest;
          const targets = (Match?.Entries ?? []).map(({ Name }) => Name);
          if (!targets.every((name) => may.allows('service:write', name))) {
            throw new RpcError(PERMISSION_DENIED);
          }
        }
        return rpc.call(method, request, signal);
      },
    },
  };
}

/** The rights that a request needs besides those that servers check; empty for most routes. */
export function routeRights(path: string, context: HttpContext, name: string): readonly Demand[] {
  const needs = Object.hasOwn(NEEDS, path) ? NEEDS[path] : undefined;
  return needs?.rights?.(context, name) ?? [];
}

/** The routes with checks of the caller's rights. Throws for an agent route without an entry. */
export function withNeeds(routes: readonly Route<HttpContext>[]): readonly Route<HttpContext>[] {
  return routes.map((route) => {
    const needs = Object.hasOwn(NEEDS, route.path) ? NEEDS[route.path] : undefined;
    if (needs !== undefined) return guarded(route, needs);
    if (!route.path.startsWith('/v1/agent/')) return route;
    throw new Error(`the route ${route.path} does not say what it needs`);
  });
}

function guarded(route: Route<HttpContext>, needs: RouteNeeds): Route<HttpContext> {
  if (needs === NOTHING) return route;
  return {
    ...route,
    async handler(http, context) {
      const { acls } = context;
      if (acls === undefined) return route.handler(http, context);
      const token = requestToken(http) || context.agent.defaultToken();
      const refusal = async (lacked: Demand): Promise<HttpError> => {
        // Profiling returns no text.
        if (route.path === '/debug/pprof/') return new HttpError(403, '');
        return new HttpError(403, refusalText((await acls.accessorOf?.(token)) ?? '', ...lacked));
      };
      const permitted = async (): Promise<Authorizer> => {
        const may = await acls.resolve(token);
        const rights = needs.rights?.(context, http.path.slice(route.path.length)) ?? [];
        const lacked = rights.find(([right, name]) => !may.allows(right, name));
        if (lacked === undefined) return may;
        throw await refusal(lacked);
      };
      const handle = async (request: HttpRequest, may: Authorizer) => {
        try {
          return await route.handler(request, { ...context, ...needs.seen?.(context, may) });
        } catch (error) {
          throw error instanceof LocalRefusal ? await refusal(error.lacked) : error;
        }
      };
      const may = await permitted();
      const answer = await handle(http, may);
      if (answer.stream !== undefined) {
        return { ...answer, stream: checkedStream(answer.stream, permitted) };
      }
      if (!mayHaveWaited(http)) return answer;
      const still = await permitted();
      return still === may || needs.seen === undefined
        ? answer
        : handle(withoutWaiting(http), still);
    },
  };
}
