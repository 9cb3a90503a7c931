/** What the routes of all ACL objects have in common. */

import { ACL_DISABLED, ACL_NOT_FOUND } from '../../../acl/errors.ts';
import { JsonDecodeError } from '../../../base/json/parse.ts';
import { decodeJson, type JsonInput } from '../../../model/json/input.ts';
import type { JsonOutput } from '../../../model/json/output.ts';
import type { HttpContext } from '../context.ts';
import {
  emptyAnswer,
  type HttpAnswer,
  HttpError,
  type HttpRequest,
  jsonAnswer,
  prefixedBadRequest,
  textAnswer,
} from '../message.ts';
import { requestToken } from '../options.ts';
import type { Handler, Method, Route } from '../router.ts';
import { rest } from './path.ts';

export const ACL_READ = { failedMeta: 'sent', consistency: 'none', cached: 'none' } as const;

export type AclRoute = readonly [
  path: string,
  handlers: Partial<Record<Method, Handler<HttpContext>>>,
];

/** A route that answers only where ACLs are enabled. */
export function aclRoute([path, handlers]: AclRoute): Route<HttpContext> {
  return {
    path,
    methods: Object.keys(handlers) as Method[],
    async handler(http, context) {
      if (context.acls === undefined) throw new HttpError(401, ACL_DISABLED);
      const handler = handlers[http.method as Method];
      return handler === undefined ? emptyAnswer(405) : handler(http, context);
    },
  };
}

/** The response for one object. If it does not exist, tokens get 403, others 404. */
export function oneOrNone<Reply, T>(
  output: JsonOutput<T>,
  of: (reply: Reply) => T | null,
  none: 'forbidden' | 'no policy' | 'not found',
) {
  return (reply: Reply, headers: Readonly<Record<string, string>>): HttpAnswer => {
    const found = of(reply);
    if (found !== null) return jsonAnswer(output.text(found), headers);
    if (none === 'no policy') {
      return textAnswer(404, `Requested policy does not exist: ${ACL_NOT_FOUND}`, headers);
    }
    return none === 'forbidden' ? textAnswer(403, ACL_NOT_FOUND, headers) : emptyAnswer(404);
  };
}

/** The fields that all writes have in common. */
export function written(http: HttpRequest, { agent }: HttpContext) {
  return {
    Datacenter: http.query.get('dc') || agent.own.datacenter,
    Token: requestToken(http) || agent.defaultToken(),
  };
}

export async function decoded<T>(http: HttpRequest, input: JsonInput<T>, what: string): Promise<T> {
  const body = (await http.body()).toString('utf8');
  try {
    return decodeJson(input, body);
  } catch (error) {
    if (!(error instanceof JsonDecodeError)) throw error;
    throw prefixedBadRequest(`${what} decoding failed: ${error.message}`);
  }
}

export function named(http: HttpRequest, path: string, what: string): string {
  const name = rest(http.path, path);
  if (name === '') throw prefixedBadRequest(`Missing ${what}`);
  return name;
}

/** The ID of the written object, as given in the path; `''` for a new one. */
export function idOf(http: HttpRequest, path: string, given: string, kind: string): string {
  const inPath = http.path.startsWith(path) ? rest(http.path, path) : '';
  if (given === '' || given === inPath) return inPath;
  if (inPath === '' && kind === 'Policy') {
    throw prefixedBadRequest('Cannot specify the ID when creating a new policy');
  }
  throw prefixedBadRequest(`${kind} ID in URL and payload do not match`);
}
