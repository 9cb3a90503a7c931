/**
 * Decides who may have a large body decoded. The rights for a request depend on what its body says, and
 * decoding it is one piece of work that the fair queue cannot interrupt. So the caller must be known first.
 */

import { isRefusal, PERMISSION_DENIED } from '../../acl/errors.ts';
import { isKnownCaller } from '../../acl/known-caller.ts';
import { textOf } from '../../base/errors/text.ts';
import { ACLTokenGetRequest } from '../../model/acl/rpc.ts';
import { ACL_TOKEN_READ } from '../../rpc/methods/acl.ts';
import type { HttpContext } from './context.ts';
import { HttpError, type HttpRequest, LARGE_BODY_BYTES } from './message.ts';
import { datacenterOf, requestToken, tokenOf } from './options.ts';

const NEEDS_TOKEN = `${PERMISSION_DENIED}: a body of ${LARGE_BODY_BYTES / 1024} KiB or more is read only for a known caller; send a token with the request`;

/** Rejects, unless the request has a valid token, or callers without one may change something. */
export async function admitLargeBody(http: HttpRequest, context: HttpContext): Promise<void> {
  const { acls, agent } = context;
  if (acls === undefined) return;
  const token = tokenOf(http, agent);
  try {
    const rights = await acls.resolve(token);
    if (isKnownCaller(requestToken(http), rights) || rights.writesNothing?.() !== true) return;
  } catch (error) {
    if (isRefusal(textOf(error)) && (await isTokenOfOtherDatacenter(token, http, context))) return;
    throw error;
  }
  throw new HttpError(403, NEEDS_TOKEN);
}

/** A local token is known only where the request goes: in the named datacenter, or in the primary. */
async function isTokenOfOtherDatacenter(
  token: string,
  http: HttpRequest,
  { agent, rpc }: HttpContext,
): Promise<boolean> {
  const primary = String((await agent.self()).debugConfig['PrimaryDatacenter'] ?? '');
  for (const Datacenter of new Set([datacenterOf(http, agent), primary])) {
    if (Datacenter === '' || Datacenter === agent.own.datacenter) continue;
    const question = { Datacenter, Token: token, TokenID: token, TokenIDType: 'secret' };
    try {
      const reply = await rpc.call(ACL_TOKEN_READ, ACLTokenGetRequest.of(question), http.signal);
      if (reply.Token !== null) return true;
    } catch (error) {
      if (!isRefusal(textOf(error))) throw error;
    }
  }
  return false;
}
