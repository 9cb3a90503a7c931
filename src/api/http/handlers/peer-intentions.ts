/**
 * The routes `/v1/connect/intentions/exact` and `/check` for a caller in an untrusted site or a peer.
 * The methods `Intention.*` name only local callers, and servers would take
 * `till@shop` for one. So the agent works on the intentions of the destination as a whole.
 */

import { entriesAt, setPeerIntention } from '../../../federation/sites/peer-callers.ts';
import { DCSpecificRequest } from '../../../model/blocks.ts';
import {
  type Caller,
  callerOf,
  callerText,
  consulCallerText,
  isSameCaller,
  parseCaller,
} from '../../../model/intention/caller.ts';
import { intentionsDefault } from '../../../model/intention/default.ts';
import { admitsCaller } from '../../../model/intention/enforced.ts';
import {
  type IndexedIntentionMatches,
  type Intention,
  IntentionQueryRequest,
  SourceIntention,
} from '../../../model/intention/intention.ts';
import { CATALOG_LIST_DATACENTERS, CATALOG_SERVICE_NODES } from '../../../rpc/methods/catalog.ts';
import { INTENTION_MATCH } from '../../../rpc/methods/intention.ts';
import type { HttpContext } from '../context.ts';
import { badRequest, type HttpRequest } from '../message.ts';
import { written } from '../options.ts';
import { callerInDatacenter } from './own-sidecar-places.ts';

export interface PeerCall {
  readonly caller: Caller;
  readonly destination: string;
}

/** The caller that `?source=` names; `undefined` for a local one. A name with two meanings is refused. */
export async function peerCallerIn(
  http: HttpRequest,
  context: HttpContext,
): Promise<Caller | undefined> {
  const text = http.query.get('source');
  const caller = parseCaller(text);
  if (caller.Peer === '') return undefined;
  if (text.startsWith('peer:')) return caller;
  const request = {
    ...CATALOG_SERVICE_NODES.request.zero(),
    ...written(http, context),
    ServiceName: text,
  };
  const { ServiceNodes } = await context.rpc.call(CATALOG_SERVICE_NODES, request, http.signal);
  if ((ServiceNodes ?? []).length === 0) return caller;
  const local = callerText({ Name: text, Peer: '' });
  throw badRequest(
    `${text} is also the name of a local service: write ${local} for that service, or ${consulCallerText(caller)} for the caller in ${caller.Peer}`,
  );
}

export function matchOf({ destination }: PeerCall): Pick<IntentionQueryRequest, 'Match'> {
  return { Match: { Type: 'destination', Entries: [{ Namespace: 'default', Name: destination }] } };
}

export function exactAmong(
  { Matches }: IndexedIntentionMatches,
  { caller, destination }: PeerCall,
): Intention | undefined {
  return Matches?.[0]?.find(
    (one) => one.DestinationName === destination && isSameCaller(callerOf(one), caller),
  );
}

/** The intentions to the destination. Rejects for a caller `NAME@DATACENTER`, which none can name. */
export async function intentionsTo(http: HttpRequest, context: HttpContext, call: PeerCall) {
  const { rpc } = context;
  const { Peer } = call.caller;
  const request = IntentionQueryRequest.of({ ...written(http, context), ...matchOf(call) });
  const all = (await rpc.call(INTENTION_MATCH, request, http.signal)).Matches?.[0] ?? [];
  // A peer may have the name of a datacenter, and so may the hub of the site that `?dc=` names.
  if (Peer === '' || all.some(({ SourcePeer }) => SourcePeer.toLowerCase() === Peer)) return all;
  if (Peer === request.Datacenter.toLowerCase()) throw callerInDatacenter(Peer);
  const datacenters = await rpc.call(CATALOG_LIST_DATACENTERS, DCSpecificRequest.zero());
  if (datacenters?.includes(Peer) && datacenters.includes(request.Datacenter)) {
    throw callerInDatacenter(Peer);
  }
  return all;
}

export async function isPeerCallAllowed(http: HttpRequest, context: HttpContext, call: PeerCall) {
  const terms = { byDefault: intentionsDefault(context), nowMs: context.clock.now() };
  return admitsCaller(await intentionsTo(http, context, call), call.caller, terms);
}

export async function writePeerIntention(
  http: HttpRequest,
  context: HttpContext,
  call: PeerCall,
  {
    Action = '',
    Description = '',
    Permissions = null,
    ExpiresAt = '',
    Meta,
    SourceType,
  }: Partial<Intention>,
): Promise<void> {
  if (Object.keys(Meta ?? {}).length > 0) {
    throw badRequest(`the intention of ${callerText(call.caller)} cannot have Meta: leave it out`);
  }
  if (call.caller.Peer !== '') await intentionsTo(http, context, call);
  const { Datacenter, Token } = written(http, context);
  const rule = { Action, Description, Permissions, ExpiresAt, Type: SourceType || 'consul' };
  const source = SourceIntention.of({ ...call.caller, ...rule });
  await setPeerIntention(entriesAt(context.rpc, Datacenter, Token), call.destination, source);
}
