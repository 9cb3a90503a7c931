/** `/v1/acl/create` and others: tokens by the API before Consul 1.4, which old clients use. */

import { PERMISSION_DENIED } from '../../../acl/errors.ts';
import { JsonDecodeError } from '../../../base/json/parse.ts';
import { LegacyACL } from '../../../model/acl-legacy.ts';
import { DCSpecificRequest } from '../../../model/blocks.ts';
import { decodeJson } from '../../../model/json/input.ts';
import * as method from '../../../rpc/methods/acl-legacy.ts';
import type { HttpContext } from '../context.ts';
import { legaciesJson, legacyIdJson, legacyInput } from '../json/acl-legacy.ts';
import { type HttpAnswer, HttpError, type HttpRequest, jsonAnswer } from '../message.ts';
import { answerRead, shown } from '../read.ts';
import type { Route } from '../router.ts';
import { ACL_READ, type AclRoute, aclRoute, written } from './acl-common.ts';
import { rest } from './path.ts';

const ROUTES: readonly AclRoute[] = [
  ['/v1/acl/create', { PUT: create }],
  ['/v1/acl/update', { PUT: update }],
  ['/v1/acl/destroy/', { PUT: destroy }],
  ['/v1/acl/info/', { GET: info }],
  ['/v1/acl/clone/', { PUT: clone }],
  ['/v1/acl/list', { GET: list }],
];

export const ACL_LEGACY_ROUTES: readonly Route<HttpContext>[] = ROUTES.map(aclRoute);

async function create(http: HttpRequest, context: HttpContext): Promise<HttpAnswer> {
  return set(http, context, await given(http));
}

async function update(http: HttpRequest, context: HttpContext): Promise<HttpAnswer> {
  const token = await given(http);
  if (token.ID === '') throw new HttpError(400, 'ACL ID must be set');
  return set(http, context, token);
}

/** The token in the body, which may be missing. */
async function given(http: HttpRequest): Promise<LegacyACL> {
  const body = (await http.body()).toString('utf8');
  try {
    const token = body === '' ? LegacyACL.of({}) : decodeJson(legacyInput, body);
    return { ...token, Type: token.Type || 'client' };
  } catch (cause) {
    if (!(cause instanceof JsonDecodeError)) throw cause;
    throw new HttpError(400, `Request decode failed: ${cause.message}`);
  }
}

async function set(http: HttpRequest, context: HttpContext, ACL: LegacyACL): Promise<HttpAnswer> {
  const request = { ...written(http, context), Op: 'set', ACL };
  const ID = await context.rpc.call(method.ACL_APPLY, request, http.signal);
  return jsonAnswer(legacyIdJson.text({ ID }));
}

async function destroy(http: HttpRequest, context: HttpContext): Promise<HttpAnswer> {
  const ACL = LegacyACL.of({ ID: secretIn(http, '/v1/acl/destroy/') });
  const request = { ...written(http, context), Op: 'delete', ACL };
  await context.rpc.call(method.ACL_APPLY, request, http.signal);
  return jsonAnswer('true');
}

function secretIn(http: HttpRequest, path: string): string {
  const secret = rest(http.path, path);
  if (secret === '') throw new HttpError(400, 'Missing ACL');
  return secret;
}

async function info(http: HttpRequest, context: HttpContext): Promise<HttpAnswer> {
  const ACL = secretIn(http, '/v1/acl/info/');
  return answerRead(http, context, {
    ...ACL_READ,
    method: method.ACL_GET,
    request: ({ datacenter: Datacenter, options }) => ({ ...options, Datacenter, ACL }),
    answer: shown(legaciesJson, ({ ACLs }) => ACLs),
  });
}

async function clone(http: HttpRequest, context: HttpContext): Promise<HttpAnswer> {
  const ACL = secretIn(http, '/v1/acl/clone/');
  return answerRead(http, context, {
    ...ACL_READ,
    method: method.ACL_GET,
    request: ({ datacenter: Datacenter, options }) => ({ ...options, Datacenter, ACL }),
    answer: async ({ ACLs }) => {
      const source = ACLs?.[0];
      if (source === undefined) throw new HttpError(403, PERMISSION_DENIED);
      return set(http, context, { ...source, ID: '' });
    },
  });
}

async function list(http: HttpRequest, context: HttpContext): Promise<HttpAnswer> {
  return answerRead(http, context, {
    ...ACL_READ,
    method: method.ACL_LIST,
    request: ({ datacenter: Datacenter, options }) =>
      DCSpecificRequest.of({ ...options, Datacenter }),
    answer: shown(legaciesJson, ({ ACLs }) => ACLs),
  });
}
