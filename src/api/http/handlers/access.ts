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
import { toAccessRule } from '../../../model/intention/access-rule.ts';
import { intentionsDefault } from '../../../model/intention/default.ts';
import {
  type Intention,
  IntentionListRequest,
  IntentionQueryRequest,
} from '../../../model/intention/intention.ts';
import { list, object, str } from '../../../model/json/output.ts';
import { isUnknownMethod } from '../../../rpc/errors.ts';
import { CATALOG_LIST_DATACENTERS } from '../../../rpc/methods/catalog.ts';
import { STATUS_STANDING } from '../../../rpc/methods/federation-change.ts';
import { INTENTION_LIST, INTENTION_MATCH } from '../../../rpc/methods/intention.ts';
import { SITE_LIST } from '../../../rpc/methods/sites.ts';
import { decode } from '../../../wire/msgpack/schema.ts';
import type { HttpContext } from '../context.ts';
import { type HttpRequest, jsonAnswer } from '../message.ts';
import { routesOf } from '../operation.ts';
import { written } from '../options.ts';
import { DC, text } from '../parameters.ts';

type Report = Required<Omit<AccessReport, 'Ended' | 'Suspended'>>;

const exportsJson = list(object<ServiceExport>({ Service: str, Peers: list(str) }));
const reportJson = object<Report>({
  Intentions: list(
    object<AccessRule>({ SourceName: str, SourcePeer: str, DestinationName: str, Action: str }),
  ),
  Exports: exportsJson,
  Default: str,
  Primary: str,
  Hidden: str,
  Elsewhere: exportsJson,
  Unchecked: str,
});

export const ACCESS_ROUTES = routesOf({
  'GET /v1/internal/access': {
    says: 'Shows what decides on calls: the intentions of the primary, the exports, and the default.',
    parameters: {
      ...DC,
      service: text('The called service; all unless given. With it, other hubs are asked too.'),
    },
    rpc: INTENTION_LIST,
    reply: reportJson,
    handler: async (http, context) => jsonAnswer(reportJson.text(await readAccess(http, context))),
  },
});

async function readAccess(http: HttpRequest, context: HttpContext): Promise<Report> {
  const { Datacenter, Token } = written(http, context);
  const service = http.query.get('service') || '*';
  const may = await context.acls?.resolve(Token);
  const known = await context.rpc.call(
    CATALOG_LIST_DATACENTERS,
    DCSpecificRequest.zero(),
    http.signal,
  );
  // An untrusted site is its own primary, and must not choose another place that is asked.
  const isFederated = known?.includes(Datacenter);
  // A secondary gets a write only some time after it has answered it.
  const primary = isFederated ? await findPrimary(http, context) : Datacenter;
  const intentions = await readIntentions(http, context, primary, service);
  const exports = await readExports(context, Datacenter, Token);
  const concerns = ({ Service }: ServiceExport) =>
    service === '*' || ['*', service.toLowerCase()].includes(Service.toLowerCase());
  // Only a place that has a rule and gets no export here can depend on another hub.
  const offered = new Set(exports?.filter(concerns).flatMap(({ Peers }) => Peers));
  const isOpen = intentions.some(({ SourcePeer }) => SourcePeer && !offered.has(SourcePeer));
  const mayHaveOtherHubs = isFederated && known !== null && known.length > 1;
  const others =
    http.query.has('service') && isOpen && mayHaveOtherHubs
      ? await readOtherHubs(http, context)
      : undefined;
  const hidden = [
    service === '*' && may?.allows('service:read-all') === false && 'all services',
    exports === undefined && intentions.some(({ SourcePeer }) => SourcePeer) && 'the exports',
  ].filter(Boolean);
  return {
    Intentions: intentions.map(toAccessRule),
    Exports: (exports ?? []).filter(concerns),
    Default: intentionsDefault(context),
    Primary: may?.allows('operator:read') === false ? '' : primary,
    Hidden: hidden.length > 0 ? `the token may not read ${hidden.join(' and ')}` : '',
    Elsewhere: others?.exports.filter(concerns) ?? [],
    Unchecked: others?.unchecked ?? '',
  };
}

/** The exports of the other hubs to their own sites. */
async function readOtherHubs(http: HttpRequest, context: HttpContext) {
  const { Datacenter, Token } = written(http, context);
  const exports: ServiceExport[] = [];
  const failures: string[] = [];
  const hubs = new Map<string, string>();
  try {
    const request = DCSpecificRequest.of({ Datacenter, Token });
    const sites = await context.rpc.call(SITE_LIST, request, http.signal);
    for (const { Name, Hub } of sites ?? []) hubs.set(Name, Hub);
  } catch (error) {
    if (!isUnknownMethod(textOf(error))) failures.push(`the sites are not known: ${textOf(error)}`);
  }
  const read = async (hub: string) => {
    const found = await readExports(context, hub, Token);
    if (found === undefined) failures.push(`the token may not read the exports of ${hub}`);
    for (const { Service, Peers } of found ?? [])
      exports.push({ Service, Peers: Peers.filter((site) => hubs.get(site) === hub) });
  };
  const others = [...new Set(hubs.values())].filter((hub) => hub !== Datacenter);
  await Promise.all(
    others.map((hub) =>
      read(hub).catch((error: unknown) => failures.push(`${hub}: ${textOf(error)}`)),
    ),
  );
  return { exports, unchecked: failures.sort().join('; ') };
}

async function findPrimary(http: HttpRequest, context: HttpContext): Promise<string> {
  const { Datacenter } = written(http, context);
  try {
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
async function readExports(context: HttpContext, Datacenter: string, Token: string) {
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
