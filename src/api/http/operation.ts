/**
 * The one description of an operation of the HTTP API. Its route, the checks of its parameters and
 * rights, the OpenAPI document, the manual's reference and the types of clients follow from it.
 */

import type { JsonInput } from '../../model/json/input.ts';
import type { JsonOutput } from '../../model/json/output.ts';
import { clientPath, setCallerPath } from '../../rpc/caller-path.ts';
import type { EffectKind } from '../../rpc/effect.ts';
import type { MethodName } from '../../rpc/method.ts';
import type { HttpContext } from './context.ts';
import { admitLargeBody } from './large-body.ts';
import { badRequest, type HttpAnswer, type HttpRequest } from './message.ts';
import { EVERYWHERE, type Parameters } from './parameters.ts';
import type { ServedRelay } from './relay.ts';
import { type Effectful, kindOfOperation } from './request-trace.ts';
import { guarded, type Rights } from './rights.ts';
import type { Method, Route, RouteTable } from './router.ts';
import { refuseSite } from './site-scope.ts';

/** `name`: what the path has in place of its `{…}`. */
export type OperationHandler = (
  http: HttpRequest,
  context: HttpContext,
  name: string,
) => HttpAnswer | Promise<HttpAnswer>;

/** JSON, or the media type of another body. */
export type Content = Pick<JsonOutput<never>, 'schema'> | string;

export interface Description extends Pick<Route<HttpContext>, (typeof OF_ROUTE)[number]> {
  /** One sentence for users. */
  readonly says: string;
  /** The URL parameters that have an effect. */
  readonly parameters?: Parameters;
  /** Takes all others too, for another route, which checks them. */
  readonly passesParameters?: true;
  /** What the agent checks itself. Servers check the rights for their RPC methods. */
  readonly rights?: Rights;
  /** Runs after the check of rights; throws an HttpError. */
  readonly check?: (http: HttpRequest, context: HttpContext) => void;
  /** The text of the 400 for a path without a name. Absent: the name may be empty. */
  readonly unnamed?: string;
  /** The method that it usually calls on a server. The operation has the effect of that call. */
  readonly rpc?: MethodName & { readonly effect: { readonly does: EffectKind } };
  /** The responses whose bodies a client agent leaves to its server. */
  readonly relays?: readonly ServedRelay[];
  /** JSON, or the media type of another body. */
  readonly body?: JsonInput<unknown> | string;
  /** A list has the alternatives. Absent: the answer is empty. */
  readonly reply?: Content | readonly Content[];
  /** The meaning of each status other than 200 that also comes with a `reply`. */
  readonly statuses?: Readonly<Record<number, string>>;
  /** Set for what sidecars and gateways send all day. The audit stream has it only if it is refused. */
  readonly isReport?: true;
  /** Set for a route that only refuses: documents leave it out. */
  readonly lacking?: true;
}

/** One without `rpc` declares an `effect` of its own. */
export type Operation = Description & Effectful & { readonly handler: OperationHandler };

export type PlacedOperation = Operation & {
  readonly verb: Method;
  /** Such as `/v1/query/{query}/execute`. A name may contain slashes. */
  readonly template: string;
};

export interface ApiRoute extends Route<HttpContext> {
  readonly operations: readonly PlacedOperation[];
  /** The operation that answers such a request, and the name in its path. */
  choose(verb: string, path: string): Chosen;
}

interface Chosen {
  readonly operation: PlacedOperation;
  readonly name: string;
}

/** `undefined` if no operation takes such a request. */
export function operationAt(table: RouteTable<HttpContext>, verb: string, path: string) {
  const match = table.match(path);
  const chosen =
    match.kind === 'route' ? (match.route as Partial<ApiRoute>).choose?.(verb, path) : undefined;
  return chosen?.operation.verb === verb ? chosen : undefined;
}

const OF_ROUTE = ['methodsAt', 'writes', 'meansOddName'] as const;

/** The routes for operations, by verb and path. `common` applies to each that does not differ. */
export function routesOf(
  operations: { readonly [key: `${Method} /${string}`]: Operation },
  common: Partial<Description> = {},
): readonly ApiRoute[] {
  const byPath = new Map<string, PlacedOperation[]>();
  for (const [key, operation] of Object.entries(operations)) {
    const [verb, template] = key.split(' ') as [Method, string];
    const [path = ''] = template.split('{');
    if (path.startsWith('/v1/agent/') && (operation.rights ?? common.rights) === undefined) {
      throw new Error(`${key} does not say what rights it needs`);
    }
    const placed = Object.assign({ verb, template }, common, operation);
    byPath.set(path, [...(byPath.get(path) ?? []), placed]);
  }
  return Array.from(byPath, ([path, placed]) => routeOf(path, placed));
}

function routeOf(path: string, operations: readonly PlacedOperation[]): ApiRoute {
  const parameters = new Map<string, ReadonlySet<string>>();
  for (const { verb, parameters: own = {}, passesParameters } of operations) {
    if (passesParameters) continue;
    parameters.set(verb, new Set([...(parameters.get(verb) ?? EVERYWHERE), ...Object.keys(own)]));
  }
  const choices = operations
    .map((one) => ({ one, verb: one.verb, end: endOf(one.template), handler: handlerOf(one) }))
    .sort((a, b) => b.end.length - a.end.length);
  type Choice = (typeof choices)[number];
  const choiceOf = (verb: string, asked: string): Choice => {
    for (const one of choices) if (one.verb === verb && asked.endsWith(one.end)) return one;
    // Paths outside `/v1/` come here with any verb.
    return choices[0] as Choice;
  };
  const nameIn = (asked: string, { end }: Choice) =>
    asked.slice(path.length, asked.length - end.length);
  const handler: ApiRoute['handler'] = (http, context) => {
    const chosen = choiceOf(http.method, http.path);
    return chosen.handler(http, context, nameIn(http.path, chosen));
  };
  const choose: ApiRoute['choose'] = (verb, asked) => {
    const chosen = choiceOf(verb, asked);
    return { operation: chosen.one, name: nameIn(asked, chosen) };
  };
  const methods = [...new Set(operations.map(({ verb }) => verb))];
  // Such a body is not decoded, so it costs next to nothing before the rights are checked.
  const takesBytes = operations.some(({ body }) => body === 'application/octet-stream');
  const route = {
    path,
    methods,
    parameters,
    operations,
    handler,
    choose,
    admitLargeBody: takesBytes ? undefined : admitLargeBody,
  };
  for (const key of OF_ROUTE) {
    const value = operations.find((one) => one[key] !== undefined)?.[key];
    if (value !== undefined) Object.assign(route, { [key]: value });
  }
  return route;
}

/** What follows the last name. */
function endOf(template: string): string {
  return template.includes('}') ? template.slice(template.lastIndexOf('}') + 1) : '';
}

/** Whether the operation acts on the local servers, whichever datacenter a request names. */
function ignoresDatacenter({ rpc, parameters = {}, template }: PlacedOperation): boolean {
  const isOfAgent = template.startsWith('/v1/agent/') || template.endsWith('/datacenters');
  return rpc !== undefined && !('dc' in parameters) && !isOfAgent;
}

function handlerOf(operation: PlacedOperation): OperationHandler {
  const { handler, check, unnamed, rights } = operation;
  const isLocal = ignoresDatacenter(operation);
  const checked: OperationHandler = (http, context, name) => {
    check?.(http, context);
    if (unnamed !== undefined && name === '') throw badRequest(unnamed);
    const named = isLocal ? http.query.get('dc') : '';
    if (named === '' || named === context.agent.own.datacenter) return handler(http, context, name);
    return refuseSite(http, context).then(() => handler(http, context, name));
  };
  const whole = rights === undefined ? checked : guarded(checked, rights);
  return kindOfOperation(operation) === 'read' ? whole : traced(whole, operation);
}

/** Wraps a handler so that the audit streams of agent and servers record its caller and its effect. */
function traced(handler: OperationHandler, { effect, verb }: PlacedOperation): OperationHandler {
  return (http, context, name) => {
    // The signal of any other request has its path already.
    if (verb === 'GET') setCallerPath(http.signal, clientPath(http.remoteAddress));
    const { trace } = http;
    if (trace === undefined || typeof effect === 'object') return handler(http, context, name);
    return handler(http, { ...context, rpc: trace.watching(context.rpc) }, name);
  };
}
