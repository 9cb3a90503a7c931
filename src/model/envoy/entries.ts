/**
 * Refuses config entries that are valid by Consul's rules, but from which Envoy would get a
 * configuration that it rejects.
 */

import { textOf } from '../../base/errors/text.ts';
import type { AccessLogs } from '../config-entry/access-logs.ts';
import type { ConfigEntryRow } from '../config-entry/config-entry.ts';
import { decodedEntryBody } from '../config-entry/decoded.ts';
import { ProxyDefaultsEntry, ServiceDefaultsEntry } from '../config-entry/defaults.ts';
import {
  IngressGatewayEntry,
  type IngressService,
  type LinkedService,
  TerminatingGatewayEntry,
} from '../config-entry/gateway-entries.ts';
import { keptEntry } from '../config-entry/kinds.ts';
import {
  ServiceResolverEntry,
  ServiceRouterEntry,
  ServiceSplitterEntry,
} from '../config-entry/routing.ts';
import { CHECK_SERVICE_NODE_FIELDS } from '../filter/fields.ts';
import { compileFilter } from '../filter/filter.ts';
import { ServiceIntentions } from '../intention/intention.ts';
import { checkWithinBudget } from '../pattern-budget.ts';
import { destinationsViolation } from '../peering/peer-destinations.ts';
import { formatViolation } from './format.ts';
import {
  balancerViolation,
  headersViolation,
  permissionViolation,
  routeViolation,
} from './requests.ts';
import {
  about,
  aboutEach,
  lineViolation,
  nameViolation,
  portViolation,
  serverNameViolation,
  shown,
  type Violation,
  wildcardViolation,
} from './values.ts';

/**
 * Checks a config entry for values that Envoy would reject. Returns a message that names the field
 * and its fault; `null` if there is none.
 */
export function entryViolation({ Kind, body }: ConfigEntryRow): Violation {
  switch (Kind) {
    case 'service-intentions':
      return aboutEach(
        'Sources',
        decodedEntryBody(ServiceIntentions, body).Sources,
        ({ Permissions }) => aboutEach('.Permissions', Permissions, permissionViolation),
      );
    case 'service-router':
      return aboutEach(
        'Routes',
        decodedEntryBody(ServiceRouterEntry, body).Routes,
        (route) =>
          routeViolation(route) ?? about('.Destination', targetViolation(route.Destination)),
      );
    case 'service-splitter':
      return aboutEach(
        'Splits',
        decodedEntryBody(ServiceSplitterEntry, body).Splits,
        (split) => headersViolation(split) ?? targetViolation(split),
      );
    case 'service-resolver':
      return resolverViolation(decodedEntryBody(ServiceResolverEntry, body));
    case 'service-defaults':
      return about(
        'ExternalSNI',
        serverNameViolation(decodedEntryBody(ServiceDefaultsEntry, body).ExternalSNI),
      );
    case 'proxy-defaults': {
      const { AccessLogs: logs, Config } = decodedEntryBody(ProxyDefaultsEntry, body);
      return logFormatViolation(logs) ?? destinationsViolation(Config);
    }
    case 'ingress-gateway':
      return aboutEach(
        'Listeners',
        decodedEntryBody(IngressGatewayEntry, body).Listeners,
        ({ Port, Services }) =>
          about('.Port', portViolation(Port)) ??
          aboutEach('.Services', Services, publishedViolation),
      );
    case 'terminating-gateway':
      return aboutEach(
        'Services',
        decodedEntryBody(TerminatingGatewayEntry, body).Services,
        linkViolation,
      );
    default:
      return null;
  }
}

function targetViolation(
  target: { readonly Service: string; readonly Datacenter?: string } | null,
): Violation {
  return (
    about('.Service', nameViolation(target?.Service ?? '')) ??
    about('.Datacenter', nameViolation(target?.Datacenter ?? ''))
  );
}

function resolverViolation(entry: ServiceResolverEntry): Violation {
  const subsets = Object.entries(entry.Subsets ?? {}).map(([name, { Filter }]) =>
    about(`Subsets[${shown(name)}].Filter`, filterViolation(Filter)),
  );
  const failovers = Object.entries(entry.Failover ?? {}).map(([name, failover]) =>
    about(
      `Failover[${shown(name)}]`,
      targetViolation(failover) ??
        aboutEach('.Datacenters', failover.Datacenters, nameViolation) ??
        aboutEach('.Targets', failover.Targets, targetViolation),
    ),
  );
  return (
    [...subsets, ...failovers].find((violation) => violation !== null) ??
    about('Redirect', targetViolation(entry.Redirect)) ??
    about('LoadBalancer', balancerViolation(entry.LoadBalancer))
  );
}

/** What Envoy would refuse in the filter of a resolver's subset. */
export function filterViolation(filter: string): Violation {
  try {
    if (filter !== '') compileFilter(filter, CHECK_SERVICE_NODE_FIELDS);
    return null;
  } catch (error) {
    return ` ${shown(filter)} is invalid: ${textOf(error)}`;
  }
}

/** What Envoy would refuse in a service of an ingress gateway. */
export function publishedViolation(service: IngressService): Violation {
  return (
    about('.Name', nameViolation(service.Name)) ??
    aboutEach('.Hosts', service.Hosts, (host) => lineViolation(host)) ??
    headersViolation(service)
  );
}

/** What Envoy would refuse in a service of a terminating gateway. */
export function linkViolation({ Name, SNI }: LinkedService): Violation {
  const name = nameViolation(Name) ?? (Name === '*' ? null : wildcardViolation(Name));
  return about('.Name', name) ?? about('.SNI', serverNameViolation(SNI));
}

/**
 * A CEL expression in the format of access logs. Any expression is allowed there, because only
 * operators can write that format.
 */
const CEL = /%(?:TYPED_)?CEL\(.*?\)(?::\d+)?%/g;

export function logFormatViolation(logs: AccessLogs | null): Violation {
  if (!logs?.Enabled) return null;
  const violationOf = (format: string) => formatViolation(format.replace(CEL, ''));
  const inJson = textsIn(JSON.parse(logs.JSONFormat || '{}')).map(violationOf);
  return (
    about('AccessLogs.TextFormat', violationOf(logs.TextFormat)) ??
    about('AccessLogs.JSONFormat', inJson.find((violation) => violation !== null) ?? null)
  );
}

function textsIn(value: unknown): readonly string[] {
  if (typeof value === 'string') return [value];
  return value !== null && typeof value === 'object' ? Object.values(value).flatMap(textsIn) : [];
}

interface CheckedEntry {
  /** The result of `keptEntry`. */
  readonly kept: ConfigEntryRow | string;
  /** What Envoy would refuse in it. */
  readonly violation: Violation;
}

/** On a server, the handler of a request and the leader's endpoint ask about the same row. */
const CHECKED = new WeakMap<ConfigEntryRow, CheckedEntry>();

/** Prepares and checks the entry of a request, once. */
export function checkedEntry(row: ConfigEntryRow): CheckedEntry {
  const known = CHECKED.get(row);
  if (known !== undefined) return known;
  const kept = keptEntry(row);
  const checked = {
    kept,
    violation: typeof kept === 'string' ? null : checkWithinBudget(() => entryViolation(kept)),
  };
  CHECKED.set(row, checked);
  return checked;
}
