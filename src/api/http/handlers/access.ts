/** `/v1/internal/access`: returns the access rules, from which clients compute the effect of a change. */

import { isRefusal } from '../../../acl/errors.ts';
import { textOf } from '../../../base/errors/text.ts';
import { entriesAt } from '../../../federation/sites/peer-callers.ts';
import { DCSpecificRequest } from '../../../model/blocks.ts';
import {
  EXPORTS_NAME,
  ExportedServicesEntry,
} from '../../../model/config-entry/exported-services.ts';
import { EXPORTED_SERVICES } from '../../../model/config-entry/shared-kinds.ts';
import { StandingRequest } from '../../../model/federation/standing.ts';
import type { AccessRule, ServiceExport } from '../../../model/intention/access.ts';
import type { AccessReport } from '../../../model/intention/access-report.ts';
import { intentionsDefault } from '../../../model/intention/default.ts';
import {
  type Intention,
  IntentionListRequest,
  IntentionQueryRequest,
} from '../../../model/intention/intention.ts';
import { providersIn } from '../../../model/intention/jwt.ts';
import { list, object, str } from '../../../model/json/output.ts';
import { isUnknownMethod } from '../../../rpc/errors.ts';
import { CATALOG_LIST_DATACENTERS } from '../../../rpc/methods/catalog.ts';
import { STATUS_STANDING } from '../../../rpc/methods/federation-change.ts';
import { INTENTION_LIST, INTENTION_MATCH } from '../../../rpc/methods/intention.ts';
import { decode } from '../../../wire/msgpack/schema.ts';
import type { HttpContext } from '../context.ts';
import { type HttpRequest, jsonAnswer } from '../message.ts';
import { routesOf } from '../operation.ts';
import { written } from '../options.ts';
import { DC, text } from '../parameters.ts';

const reportJson = object<AccessReport>({
  Intentions: list(
    object<AccessRule>({ SourceName: str, SourcePeer: str, DestinationName: str, Action: str }),
  ),
  Exports: list(object<ServiceExport>({ Service: str, Peers: list(str) })),
  Default: str,
  Primary: str,
  Hidden: str,
});

export const ACCESS_ROUTES = routesOf({
  'GET /v1/internal/access': {
    says: 'Shows what decides on calls: the intentions of the primary, the exports, and the default.',
    parameters: { ...DC, service: text('The called service; all unless given.') },
    rpc: INTENTION_LIST,
    reply: reportJson,
    handler: async (http, context) => jsonAnswer(reportJson.text(await readAccess(http, context))),
  },
});

async function readAccess(http: HttpRequest, context: HttpContext): Promise<AccessReport> {
  const { Token } = written(http, context);
  const service = http.query.get('service') || '*';
  const may = await context.acls?.resolve(Token);
  // A secondary gets a write only some time after it has answered it.
  const primary = await findPrimary(http, context);
  const intentions = await readIntentions(http, context, primary, service);
  const exports = await readExports(http, context);
  const hidden = [
    service === '*' && may?.allows('service:read-all') === false && 'all services',
    exports === undefined && intentions.some(({ SourcePeer }) => SourcePeer) && 'the exports',
  ].filter(Boolean);
  return {
    Intentions: intentions.map(toRule),
    Exports: (exports ?? []).filter(
      ({ Service }) =>
        service === '*' || ['*', service.toLowerCase()].includes(Service.toLowerCase()),
    ),
    Default: intentionsDefault(context),
    Primary: may?.allows('operator:read') === false ? '' : primary,
    Hidden: hidden.length > 0 ? `the token may not read ${hidden.join(' and ')}` : '',
  };
}

function toRule(intention: Intention): AccessRule {
  const { SourceName, SourcePeer, DestinationName, Action } = intention;
  const needsToken = Action === 'allow' && providersIn(intention).length > 0;
  return { SourceName, SourcePeer, DestinationName, Action: needsToken ? '' : Action };
}

async function findPrimary(http: HttpRequest, context: HttpContext): Promise<string> {
  const { Datacenter } = written(http, context);
  try {
    // An untrusted site is its own primary, and must not choose another place that is asked.
    const known = await context.rpc.call(
      CATALOG_LIST_DATACENTERS,
      DCSpecificRequest.zero(),
      http.signal,
    );
    if (!known?.includes(Datacenter)) return Datacenter;
    const request = StandingRequest.of({ Datacenter });
    const standing = await context.rpc.call(STATUS_STANDING, request, http.signal);
    return standing.Primary || Datacenter;
  } catch (error) {
    if (!isUnknownMethod(textOf(error))) throw error;
    return String((await context.agent.self()).debugConfig['PrimaryDatacenter'] || Datacenter);
  }
}

async function readIntentions(
  http: HttpRequest,
  context: HttpContext,
  Datacenter: string,
  Name: string,
): Promise<readonly Intention[]> {
  const { Token } = written(http, context);
  if (Name === '*') {
    const request = IntentionListRequest.of({ Datacenter, Token });
    return [...((await context.rpc.call(INTENTION_LIST, request, http.signal)).Intentions ?? [])];
  }
  const Match = { Type: 'destination', Entries: [{ Namespace: 'default', Name }] };
  const request = IntentionQueryRequest.of({ Datacenter, Token, Match });
  return (await context.rpc.call(INTENTION_MATCH, request, http.signal)).Matches?.[0] ?? [];
}

/** Resolves with `undefined` if the token may not read them. */
async function readExports(http: HttpRequest, context: HttpContext) {
  const { Datacenter, Token } = written(http, context);
  try {
    const entries = entriesAt(context.rpc, Datacenter, Token);
    const row = await entries.read(EXPORTED_SERVICES, EXPORTS_NAME, 'copy');
    const services = row && decode(ExportedServicesEntry, row.body).Services;
    return (services ?? []).map(({ Name, Consumers }) => ({
      Service: Name,
      Peers: (Consumers ?? []).map(({ Peer }) => Peer),
    }));
  } catch (error) {
    if (isRefusal(textOf(error))) return undefined;
    // Servers before Consul 1.13 have no peers.
    if (textOf(error).includes('invalid config entry kind')) return [];
    throw error;
  }
}
