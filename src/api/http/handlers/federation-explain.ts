/** `/v1/federation/explain`: walks the way between two datacenters now. */

import { textOf } from '../../../base/errors/text.ts';
import { sentRemedy } from '../../../base/shell/remedy.ts';
import { found } from '../../../federation/problems/found.ts';
import { DCSpecificRequest, QueryOptions } from '../../../model/blocks.ts';
import {
  ExplainRequest,
  Explanation,
  namesProblem,
} from '../../../model/federation/federation-explain.ts';
import type { SiteStatus } from '../../../model/federation/site.ts';
import { anyObject } from '../../../model/json/output.ts';
import { PEERING_STATE, type Peering } from '../../../model/peering/peering.ts';
import { isUnknownMethod } from '../../../rpc/errors.ts';
import {
  FEDERATION_EXPLAIN,
  FEDERATION_EXPLAIN_OWN,
} from '../../../rpc/methods/federation-explain.ts';
import { PEERING_READ } from '../../../rpc/methods/peering.ts';
import { SITE_LIST } from '../../../rpc/methods/sites.ts';
import type { HttpContext } from '../context.ts';
import {
  type HttpAnswer,
  HttpError,
  type HttpRequest,
  jsonAnswer,
  prefixedBadRequest,
} from '../message.ts';
import { routesOf } from '../operation.ts';
import { tokenOf } from '../options.ts';
import { text } from '../parameters.ts';

/** A walk ends earlier by itself, but the token may have to be resolved in another datacenter. */
const ANSWER_MS = 9_500;

const TOO_LATE =
  'No server has answered in time: none is reachable, or the token cannot be checked without the ' +
  'primary datacenter. Ask the agent of a server, with its recovery token (acl.tokens.agent_recovery).';

const NOT_OURS =
  'The server that answered runs Consul, which cannot explain. Ask the agent ' +
  'of a mobius server, in this datacenter or the other one.';

export const FEDERATION_EXPLAIN_ROUTES = routesOf({
  'GET /v1/federation/explain': {
    says: 'Finds the hop at which calls between two datacenters fail.',
    parameters: {
      from: text('The calling datacenter; that of the agent unless given.'),
      to: text('The called datacenter.'),
    },
    rpc: FEDERATION_EXPLAIN,
    reply: anyObject,
    handler: explain,
  },
});

async function explain(http: HttpRequest, context: HttpContext): Promise<HttpAnswer> {
  const { rpc, agent, acls, clock } = context;
  const From = http.query.get('from') || agent.own.datacenter;
  const To = http.query.get('to');
  const problem = namesProblem(From, To);
  if (problem !== undefined) throw prefixedBadRequest(problem);
  const Token = tokenOf(http, agent);
  const asked = { From, To, AllowStale: true };
  const answer =
    acls?.tokens.recovery(Token) === undefined
      ? rpc.call(FEDERATION_EXPLAIN, ExplainRequest.of({ ...asked, Token }), http.signal)
      : rpc.call(FEDERATION_EXPLAIN_OWN, ExplainRequest.of(asked), http.signal);
  const explanation = await new Promise<Explanation>((resolve, reject) => {
    const timer = clock.setTimeout(() => reject(new HttpError(504, TOO_LATE)), ANSWER_MS);
    answer.then(resolve, (error) => reject(worded(error))).finally(() => clock.clearTimeout(timer));
  });
  // Without the right to list them, or with servers of Consul, the name stays unknown.
  const listed = DCSpecificRequest.of({ Datacenter: agent.own.datacenter, Token });
  const isUnknown = explanation.id === 'datacenter.unknown';
  const sites = isUnknown ? await rpc.call(SITE_LIST, listed, http.signal).catch(() => []) : [];
  const names = [From, To].map((name) => name.toLowerCase());
  const meant = sites.filter(({ Name }) => names.includes(Name));
  if (meant.length > 0) return jsonAnswer(JSON.stringify(ofSites(names, meant)));
  const mayBePeer = explanation.id === 'datacenter.unknown' && From === agent.own.datacenter;
  const read = { ...QueryOptions.zero(), Name: To, Token };
  // Without the right to read peerings, the name stays unknown.
  const found = mayBePeer
    ? await rpc.call(PEERING_READ, read, http.signal).catch(() => null)
    : null;
  return jsonAnswer(
    JSON.stringify(found?.Peering ? ofPeering(explanation, found.Peering) : explanation),
  );
}

/** One link carries all that a site exchanges, in both directions. */
function ofSites(
  [from = '', to = '']: readonly string[],
  sites: readonly SiteStatus[],
): Explanation {
  const hops = sites.map(({ Name, Hub, State, Cause }) => {
    const status = State === 'online' && Cause === '' ? 'ok' : 'failed';
    return {
      from: Name,
      to: Hub,
      hop: 'call',
      status,
      text: `the link of the untrusted site is ${State}`,
    };
  });
  const failed = sites.find((_, at) => hops[at]?.status === 'failed');
  const [{ Name: site, Hub: hub }] = sites as [SiteStatus];
  const isOther = sites.length === 1 && ![from, to].includes(hub);
  if (failed === undefined && !isOther) return Explanation.of({ from, to, healthy: true, hops });
  const { id, cause, remedy } = failed
    ? found('site.link', { peer: failed.Name, hub: failed.Hub })
    : found('site.not-hub', { peer: site, hub });
  const { Remedy, RemedyParts } = failed?.Remedy ? failed : sentRemedy(remedy);
  return Explanation.of({
    ...{ from, to, hops, hop: 'call', datacenter: failed?.Name ?? site, id },
    cause: failed?.Cause || cause,
    remedy: Remedy,
    remedyParts: RemedyParts,
  });
}

/** The stream carries both directions, and the leader knows why it fails. */
function ofPeering({ from, to }: Explanation, peering: Peering): Explanation {
  const { Fault, Address = '' } = peering.StreamStatus ?? {};
  const healthy = peering.State === PEERING_STATE.ACTIVE && !Fault;
  const status = healthy ? 'ok' : 'failed';
  const text = healthy
    ? `the stream with the peer at ${Address} is open`
    : 'the peering does not work in full';
  const hops = [{ from, to, hop: 'call', status, text }];
  if (healthy) return Explanation.of({ from, to, healthy, hops });
  const inactive = found('peering.inactive', { peer: to });
  const { Remedy, RemedyParts } = sentRemedy(Fault ? [Fault.Remedy] : inactive.remedy);
  return Explanation.of({
    ...{ from, to, hops, hop: 'call', datacenter: from },
    id: Fault?.ID ?? inactive.id,
    cause: Fault?.Cause ?? inactive.cause,
    remedy: Remedy,
    remedyParts: RemedyParts,
  });
}

function worded(error: unknown): unknown {
  return isUnknownMethod(textOf(error)) ? new HttpError(501, NOT_OURS) : error;
}
