/**
 * Decides which requests from the public port reach the HTTP API. This is the boundary of trust for laptops.
 *
 * | A request with | Gets |
 * | --- | --- |
 * | no token | the routes of a login, as the anonymous token, and never as the agent's default one |
 * | the session of a person | the API, with the rights of that session |
 * | any other token | nothing, so a leaked token of a host or an operator is of no use from outside |
 */

import { ANONYMOUS_SECRET } from '../../../acl/builtin.ts';
import { ACL_NOT_FOUND, isRefusal, PERMISSION_DENIED } from '../../../acl/errors.ts';
import { textOf } from '../../../base/errors/text.ts';
import { NO_SESSION_HEADER } from '../../../federation/laptops/protocol.ts';
import type { OperationKey } from '../../../wire/http/api.ts';
import type { HttpAcls } from '../acls.ts';
import { type HttpAnswer, textAnswer } from '../message.ts';
import { hasTooManyParameters, parseQuery } from '../query.ts';
import type { RawRequest } from '../serve.ts';

/** All that is served without a session. */
const LOGIN_ROUTES: ReadonlySet<string> = new Set<OperationKey>([
  'GET /v1/internal/ui/oidc-auth-methods',
  'POST /v1/acl/oidc/auth-url',
  'POST /v1/acl/oidc/callback',
  'POST /v1/acl/oidc/device',
  'POST /v1/acl/oidc/device-token',
  'POST /v1/people/redeem',
]);

/** What a laptop needs to keep and to end its session. */
const SESSION_ROUTES: ReadonlySet<string> = new Set<OperationKey>([
  'POST /v1/people/certificate',
  'POST /v1/acl/logout',
]);

const LOGIN_BODY_BYTES_MAX = 16 * 1024;

const UNKNOWN_SESSION = 'This server does not know that session yet. Try again.';
const NO_SESSION = { refusal: textAnswer(403, ACL_NOT_FOUND, { [NO_SESSION_HEADER]: 'true' }) };

export type Admission =
  | { readonly refusal: HttpAnswer }
  | {
      readonly token: string;
      /** The accessor ID of the session; '' for a request of a login. */
      readonly session: string;
      /** Whether it only begins, keeps or ends a session. */
      readonly isAboutSession: boolean;
    };

interface Server {
  isUnfit(): Promise<boolean>;
}

/** Never rejects. */
export async function admitRequest(
  acls: HttpAcls | undefined,
  server: Server,
  { method, target, headers, contentLength }: RawRequest,
): Promise<Admission> {
  if (acls === undefined) return refuse(403, 'People can log in only where ACLs are enabled.');
  const [key, token = ''] = [`${method} ${target}`, headers['x-consul-token']];
  if (token === '') {
    if (!LOGIN_ROUTES.has(key)) return refuse(403, `${PERMISSION_DENIED}: log in first.`);
    if ((contentLength ?? 0) > LOGIN_BODY_BYTES_MAX)
      return refuse(413, `A request of a login may have ${LOGIN_BODY_BYTES_MAX} bytes.`);
    return { token: ANONYMOUS_SECRET, session: '', isAboutSession: true };
  }
  if (!target.startsWith('/v1/')) return refuse(404, 'This port serves only the API.');
  if (mayNameToken(target)) return refuse(400, 'This port takes a token only in X-Consul-Token.');
  const found = await findSession(acls, server, token);
  return 'refusal' in found ? found : { ...found, token, isAboutSession: SESSION_ROUTES.has(key) };
}

/** False also if this server cannot tell. Never rejects. */
export async function hasSessionEnded(acls: HttpAcls, server: Server, token: string) {
  return (await findSession(acls, server, token)) === NO_SESSION;
}

async function findSession(
  acls: HttpAcls,
  server: Server,
  token: string,
): Promise<{ readonly refusal: HttpAnswer } | { readonly session: string }> {
  try {
    await acls.resolve(token);
    const found = await acls.tokenOf?.(token);
    // The leader has confirmed a token that this server has not stored yet.
    if (!found) return refuse(503, UNKNOWN_SESSION);
    if (!found.Person) return NO_SESSION;
    return { session: found.AccessorID };
  } catch (error) {
    const text = textOf(error);
    // A laptop takes a refusal as final, and this server may have missed the login, or have a wrong clock.
    if (text === ACL_NOT_FOUND && (await server.isUnfit())) return refuse(503, UNKNOWN_SESSION);
    return isRefusal(text) ? NO_SESSION : refuse(503, text);
  }
}

/** The API would prefer such a token to the one that is checked here. */
function mayNameToken(target: string): boolean {
  const mark = target.indexOf('?');
  if (mark < 0) return false;
  const search = target.slice(mark + 1);
  return hasTooManyParameters(search) || parseQuery(search)?.has('token') !== false;
}

function refuse(status: number, text: string): { readonly refusal: HttpAnswer } {
  return { refusal: textAnswer(status, text) };
}
