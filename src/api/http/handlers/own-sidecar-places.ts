/** Checks the names of datacenters, sites and peers in the requests of `expose` and `reach`. */

import { remedyText } from '../../../base/shell/remedy.ts';
import { lookUpPeer } from '../../../mesh/own/access.ts';
import { missingPlaceRemedy } from '../../../mesh/troubleshoot/site-remedies.ts';
import { DCSpecificRequest } from '../../../model/blocks.ts';
import type { OwnSidecar } from '../../../model/catalog/own-sidecar.ts';
import { callerText, parseCaller } from '../../../model/intention/caller.ts';
import { peerNameViolation } from '../../../model/peering/peering.ts';
import { CATALOG_LIST_DATACENTERS, CATALOG_SERVICE_NODES } from '../../../rpc/methods/catalog.ts';
import type { PeerAnswer } from '../../../rpc/methods/sites.ts';
import type { HttpContext } from '../context.ts';
import { badRequest, type HttpError } from '../message.ts';

/** `peer` is set unless the name is that of a datacenter of this federation, or empty. */
export async function placeNamed(
  context: HttpContext,
  token: string,
  named: string,
): Promise<{ readonly Datacenter: string; readonly peer?: PeerAnswer }> {
  const Datacenter = named.toLowerCase();
  if (named === '') return { Datacenter };
  const known = (await context.rpc.call(CATALOG_LIST_DATACENTERS, DCSpecificRequest.zero())) ?? [];
  if (known.includes(Datacenter)) return { Datacenter };
  const isName = peerNameViolation(Datacenter) === null;
  const peer = isName ? await lookUpPeer(context, token, Datacenter) : undefined;
  if (peer?.IsPeer) return { Datacenter, peer };
  throw badRequest(
    peer?.Refusal ||
      `there is no datacenter ${named}; known are ${known.join(', ')}. No site or peer has that name either`,
  );
}

/** The hub, if this agent runs in an untrusted site; empty if it does not, or if no server can say. */
export async function ownHub(context: HttpContext): Promise<string> {
  const token = context.acls?.tokens.secret('agent');
  if (token === undefined) return '';
  // The answer only improves a remedy, so a failure must not end the request that asks.
  const answer = await lookUpPeer(context, token, context.agent.own.datacenter).catch(
    () => undefined,
  );
  return answer?.Hub ?? '';
}

/** In a site, what to do for a call without a place to a service that the site does not have; else empty. */
export async function missingPlaceNotes(
  context: HttpContext,
  Token: string,
  call: { readonly As: string; readonly Service: string },
): Promise<readonly string[]> {
  const hub = await ownHub(context);
  if (hub === '') return [];
  const { datacenter: site } = context.agent.own;
  const request = {
    ...CATALOG_SERVICE_NODES.request.zero(),
    Datacenter: site,
    Token,
    ServiceName: call.Service,
  };
  const own = await context.rpc.call(CATALOG_SERVICE_NODES, request).catch(() => undefined);
  return own?.ServiceNodes?.length ? [] : [remedyText(missingPlaceRemedy(call, site, hub))];
}

/** A port that gets another destination gets a new sidecar. */
export function redirectionNotes(
  known: OwnSidecar,
  wanted: Pick<OwnSidecar, 'Datacenter' | 'IsPeer'>,
) {
  if (known.Datacenter === wanted.Datacenter && known.IsPeer === wanted.IsPeer) return [];
  const before = known.Datacenter || 'the nearest datacenter';
  return [`It led to ${before} before. Any connections that were open through it have been ended.`];
}

export function notesOf({ Note, LinkFault }: PeerAnswer): readonly string[] {
  return [Note, LinkFault].filter((text) => text !== '');
}

/**
 * In the site `shop`, reads `till@shop` as its own `till`, so that one file serves all sites. In a
 * federation that would allow the callers of all its datacenters, so there it stays a mistake.
 */
export async function withOwnSiteLocal(
  context: HttpContext,
  callers: readonly string[],
): Promise<readonly string[]> {
  const isOwn = (text: string): boolean => parseCaller(text).Peer === context.agent.own.datacenter;
  if (!callers.some(isOwn) || (await ownHub(context)) === '') return callers;
  const local = (text: string): string => callerText({ Name: parseCaller(text).Name, Peer: '' });
  return [...new Set(callers.map((text) => (isOwn(text) ? local(text) : text)))];
}

/** Refuses a caller `NAME@PEER` whose peer cannot call here, and says what others still lack. */
export async function peerCallerNotes(
  context: HttpContext,
  token: string,
  callers: readonly string[],
) {
  const notes = new Set<string>();
  for (const name of new Set(callers.flatMap((one) => parseCaller(one).Peer || []))) {
    const { peer } = await placeNamed(context, token, name);
    if (peer === undefined) {
      throw callerInDatacenter(name);
    }
    for (const note of notesOf(peer)) notes.add(note);
  }
  return [...notes];
}

export function callerInDatacenter(name: string): HttpError {
  return badRequest(
    `${name} is a datacenter of this federation, and an intention applies to callers in all of them: leave out @${name}`,
  );
}
