/** What Envoy would refuse in a config entry that is valid by Consul's rules. */

import { textOf } from '../../base/errors/text.ts';
import { decode } from '../../wire/msgpack/schema.ts';
import type { AccessLogs } from '../access-logs.ts';
import type { ConfigEntryRow } from '../config-entry.ts';
import { ProxyDefaultsEntry, ServiceDefaultsEntry } from '../config-entry-defaults.ts';
import {
  ServiceResolverEntry,
  ServiceRouterEntry,
  ServiceSplitterEntry,
} from '../config-entry-routing.ts';
import { CHECK_SERVICE_NODE_FIELDS } from '../filter/fields.ts';
import { compileFilter } from '../filter/filter.ts';
import {
  IngressGatewayEntry,
  type IngressService,
  type LinkedService,
  TerminatingGatewayEntry,
} from '../gateway-entries.ts';
import { ServiceIntentions } from '../intention.ts';
import { formatComplaint } from './format.ts';
import {
  balancerComplaint,
  headersComplaint,
  permissionComplaint,
  routeComplaint,
} from './requests.ts';
import {
  about,
  aboutEach,
  type Complaint,
  lineComplaint,
  nameComplaint,
  portComplaint,
  serverNameComplaint,
  shown,
  wildcardComplaint,
} from './values.ts';

/** Returns the field with its fault; `null` for an entry that proxies accept. */
export function entryComplaint({ Kind, body }: ConfigEntryRow): Complaint {
  switch (Kind) {
    case 'service-intentions':
      return aboutEach('Sources', decode(ServiceIntentions, body).Sources, ({ Permissions }) =>
        aboutEach('.Permissions', Permissions, permissionComplaint),
      );
    case 'service-router':
      return aboutEach(
        'Routes',
        decode(ServiceRouterEntry, body).Routes,
        (route) =>
          routeComplaint(route) ?? about('.Destination', targetComplaint(route.Destination)),
      );
    case 'service-splitter':
      return aboutEach(
        'Splits',
        decode(ServiceSplitterEntry, body).Splits,
        (split) => headersComplaint(split) ?? targetComplaint(split),
      );
    case 'service-resolver':
      return resolverComplaint(decode(ServiceResolverEntry, body));
    case 'service-defaults':
      return about(
        'ExternalSNI',
        serverNameComplaint(decode(ServiceDefaultsEntry, body).ExternalSNI),
      );
    case 'proxy-defaults':
      return logFormatComplaint(decode(ProxyDefaultsEntry, body).AccessLogs);
    case 'ingress-gateway':
      return aboutEach(
        'Listeners',
        decode(IngressGatewayEntry, body).Listeners,
        ({ Port, Services }) =>
          about('.Port', portComplaint(Port)) ??
          aboutEach('.Services', Services, publishedComplaint),
      );
    case 'terminating-gateway':
      return aboutEach('Services', decode(TerminatingGatewayEntry, body).Services, linkComplaint);
    default:
      return null;
  }
}

function targetComplaint(
  target: { readonly Service: string; readonly Datacenter?: string } | null,
): Complaint {
  return (
    about('.Service', nameComplaint(target?.Service ?? '')) ??
    about('.Datacenter', nameComplaint(target?.Datacenter ?? ''))
  );
}

function resolverComplaint(entry: ServiceResolverEntry): Complaint {
  const subsets = Object.entries(entry.Subsets ?? {}).map(([name, { Filter }]) =>
    about(`Subsets[${shown(name)}].Filter`, filterComplaint(Filter)),
  );
  const failovers = Object.entries(entry.Failover ?? {}).map(([name, failover]) =>
    about(
      `Failover[${shown(name)}]`,
      targetComplaint(failover) ??
        aboutEach('.Datacenters', failover.Datacenters, nameComplaint) ??
        aboutEach('.Targets', failover.Targets, targetComplaint),
    ),
  );
  return (
    [...subsets, ...failovers].find((complaint) => complaint !== null) ??
    about('Redirect', targetComplaint(entry.Redirect)) ??
    about('LoadBalancer', balancerComplaint(entry.LoadBalancer))
  );
}

/** For the filter of a subset. */
export function filterComplaint(filter: string): Complaint {
  try {
    if (filter !== '') compileFilter(filter, CHECK_SERVICE_NODE_FIELDS);
    return null;
  } catch (error) {
    return ` ${shown(filter)} is invalid: ${textOf(error)}`;
  }
}

/** For a service of an ingress gateway. */
export function publishedComplaint(service: IngressService): Complaint {
  return (
    about('.Name', nameComplaint(service.Name)) ??
    aboutEach('.Hosts', service.Hosts, (host) => lineComplaint(host)) ??
    headersComplaint(service)
  );
}

/** For a service of a terminating gateway. */
export function linkComplaint({ Name, SNI }: LinkedService): Complaint {
  const name = nameComplaint(Name) ?? (Name === '*' ? null : wildcardComplaint(Name));
  return about('.Name', name) ?? about('.SNI', serverNameComplaint(SNI));
}

/** Operators may use any expression of CEL: their logs belong to no single service. */
const CEL = /%(?:TYPED_)?CEL\(.*?\)(?::\d+)?%/g;

export function logFormatComplaint(logs: AccessLogs | null): Complaint {
  if (!logs?.Enabled) return null;
  const complaintOf = (format: string) => formatComplaint(format.replace(CEL, ''));
  const inJson = textsIn(JSON.parse(logs.JSONFormat || '{}')).map(complaintOf);
  return (
    about('AccessLogs.TextFormat', complaintOf(logs.TextFormat)) ??
    about('AccessLogs.JSONFormat', inJson.find((complaint) => complaint !== null) ?? null)
  );
}

function textsIn(value: unknown): readonly string[] {
  if (typeof value === 'string') return [value];
  return value !== null && typeof value === 'object' ? Object.values(value).flatMap(textsIn) : [];
}
