/**
 * Guards the operations that act on servers and have no parameter `dc`, such as those of the keyring
 * and of peerings. As in Consul, they ignore the name of a datacenter. The name of an untrusted site
 * is refused: the caller means another federation, and must not read or change this one by mistake.
 */

import { isRefusal } from '../../acl/errors.ts';
import { textOf } from '../../base/errors/text.ts';
import { DCSpecificRequest } from '../../model/blocks.ts';
import { isUnknownMethod } from '../../rpc/errors.ts';
import { CATALOG_LIST_DATACENTERS } from '../../rpc/methods/catalog.ts';
import { SITE_LOOKUP } from '../../rpc/methods/sites.ts';
import type { HttpContext } from './context.ts';
import { type HttpRequest, prefixedBadRequest } from './message.ts';

/** Whether the name is that of a site, or in a site that of any other datacenter. */
export async function isBeyondLink(
  http: HttpRequest,
  { acls, agent, rpc }: HttpContext,
  Name: string,
): Promise<boolean> {
  // Only a federation of `start` has sites, and that has ACLs.
  if (acls === undefined) return false;
  const known = await rpc.call(CATALOG_LIST_DATACENTERS, DCSpecificRequest.zero(), http.signal);
  if (known?.includes(Name)) return false;
  const own = { Node: agent.own.node, Token: acls.tokens.secret('agent'), AllowStale: true };
  const found = await rpc.call(SITE_LOOKUP, { Name, ...own }, http.signal).catch((error) => {
    // These servers are of Consul or older, or this agent was not set up by `start`.
    if (isUnknownMethod(textOf(error)) || isRefusal(textOf(error))) return undefined;
    throw error;
  });
  return Boolean(found?.IsLinked || found?.Refusal);
}

/** Throws an HttpError (400) if `dc` names a site, or in a site any other datacenter. */
export async function refuseSite(http: HttpRequest, context: HttpContext) {
  const Name = http.query.get('dc').toLowerCase();
  if (!(await isBeyondLink(http, context, Name))) return;
  throw prefixedBadRequest(
    `this operation does not pass between an untrusted site and its hub, and would act on ${context.agent.own.datacenter}: run it on a host of ${JSON.stringify(Name)}`,
  );
}
