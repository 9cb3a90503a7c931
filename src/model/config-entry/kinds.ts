/** All kinds of config entries: their fields, normalization and validation. */

import { type MsgpackAny, MsgpackReader } from '../../wire/msgpack/reader.ts';
import { encode } from '../../wire/msgpack/schema.ts';
import * as api from '../api-gateway/entries.ts';
import {
  certificateViolation,
  gatewayViolation,
  normalizedCertificate,
  normalizedGateway,
  normalizedHttpRoute,
  routeViolation,
  withParents,
} from '../api-gateway/rules.ts';
import { providerViolation } from '../envoy/jwt-providers.ts';
import { ServiceIntentions } from '../intention/intention.ts';
import { requirementViolation } from '../intention/jwt.ts';
import { normalizedSources, sourcesViolation } from '../intention/rules.ts';
import { isDefaultTenancy } from '../json/default-tenancy.ts';
import { INTERNAL_FIELDS, isMap, laterPaths, saysNothing } from '../later-fields.ts';
import type { Limited } from '../limits/limit.ts';
import { type ConfigEntryRow, configEntryRow, EXPORTED_SERVICES, MESH } from './config-entry.ts';
import { decodedEntryBody, hasUnknownField } from './decoded.ts';
import { ProxyDefaultsEntry, ServiceDefaultsEntry } from './defaults.ts';
import { proxyDefaultsViolation, serviceDefaultsViolation } from './defaults-rules.ts';
import { EDGE_KINDS } from './edge.ts';
import { ExportedServicesEntry, exportsViolation } from './exported-services.ts';
import { IngressGatewayEntry, TerminatingGatewayEntry } from './gateway-entries.ts';
import {
  ingressViolation,
  normalizedIngress,
  terminatingViolation,
} from './gateway-entry-rules.ts';
import { JWT_PROVIDER, JwtProviderEntry, normalizedProvider } from './jwt-provider.ts';
import { MeshEntry, meshViolation } from './mesh.ts';
import { metaViolation } from './meta-rules.ts';
import { resolverViolation } from './resolver-rules.ts';
import { normalizedRouter, routerViolation } from './router-rules.ts';
import { ServiceResolverEntry, ServiceRouterEntry, ServiceSplitterEntry } from './routing.ts';
import { normalizedSplitter, splitterViolation } from './splitter-rules.ts';
import { normalizedUpstreams } from './upstream-settings.ts';

interface AnyEntry {
  readonly Kind: string;
  readonly Meta: Readonly<Record<string, string>> | null;
}

interface EntryKind {
  readonly record: Limited<unknown>;
  /** Returns the entry as it is stored, or the reason why it is refused. */
  readonly prepare: (body: Uint8Array) => PreparedEntry;
  /** Returns the settings of the entry that mobius does not support. */
  readonly unknown: (body: Uint8Array) => readonly string[];
}

export type PreparedEntry =
  | { readonly ok: true; readonly body: Uint8Array }
  | { readonly ok: false; readonly violation: string };

function kind<Entry extends AnyEntry>(
  Kind: string,
  codec: Limited<Entry>,
  normalized: (entry: Entry) => Entry,
  violationOf: (entry: Entry) => string | null | undefined,
): readonly [string, EntryKind] {
  const prepare = (body: Uint8Array): PreparedEntry => {
    const entry = { ...normalized(decodedEntryBody(codec, body)), Kind };
    const violation = violationOf(entry) ?? metaViolation(entry.Meta);
    if (violation !== null) return { ok: false, violation };
    return { ok: true, body: encode(codec, entry) };
  };
  const unknown = (body: Uint8Array): readonly string[] => {
    if (EDGE_KINDS.has(Kind)) return laterPaths(decodedEntryBody(codec, body));
    // Nearly every entry ends here. Finding the paths costs several times as much.
    if (!hasUnknownField(codec, body)) return [];
    const entry = decodedEntryBody(codec, body);
    const kept = Kind === 'service-intentions' ? laterPaths(entry) : [];
    const known = new MsgpackReader(encode(codec, entry)).any();
    return [...unknownSettings(new MsgpackReader(body).any(), known), ...kept];
  };
  return [Kind, { record: codec, prepare, unknown }];
}

const unchanged = <Entry>(entry: Entry): Entry => entry;

const KINDS: ReadonlyMap<string, EntryKind> = new Map([
  kind(
    'service-defaults',
    ServiceDefaultsEntry,
    (entry) => ({
      ...entry,
      Protocol: entry.Protocol.toLowerCase(),
      UpstreamConfig: normalizedUpstreams(entry.UpstreamConfig),
    }),
    serviceDefaultsViolation,
  ),
  kind(
    'proxy-defaults',
    ProxyDefaultsEntry,
    (entry) => ({ ...entry, Name: 'global' }),
    proxyDefaultsViolation,
  ),
  kind('service-router', ServiceRouterEntry, normalizedRouter, routerViolation),
  kind('service-splitter', ServiceSplitterEntry, normalizedSplitter, splitterViolation),
  kind('service-resolver', ServiceResolverEntry, unchanged, resolverViolation),
  kind('ingress-gateway', IngressGatewayEntry, normalizedIngress, ingressViolation),
  kind('terminating-gateway', TerminatingGatewayEntry, unchanged, terminatingViolation),
  kind(
    'service-intentions',
    ServiceIntentions,
    (entry) => ({
      ...entry,
      Sources: normalizedSources(entry.Name, entry.Sources ?? [], 'without IDs'),
    }),
    ({ Name, Sources, JWT }) =>
      sourcesViolation(Name, Sources ?? [], 'without IDs') ?? requirementViolation({ JWT }),
  ),
  kind(EXPORTED_SERVICES, ExportedServicesEntry, unchanged, exportsViolation),
  kind(MESH, MeshEntry, (entry) => ({ ...entry, Name: MESH }), meshViolation),
  kind(api.API_GATEWAY, api.ApiGatewayEntry, normalizedGateway, gatewayViolation),
  kind(api.HTTP_ROUTE, api.HttpRouteEntry, normalizedHttpRoute, routeViolation),
  kind(api.TCP_ROUTE, api.TcpRouteEntry, withParents, routeViolation),
  kind(api.INLINE_CERTIFICATE, api.CertificateEntry, normalizedCertificate, certificateViolation),
  kind(api.FILE_CERTIFICATE, api.CertificateEntry, unchanged, certificateViolation),
  kind(JWT_PROVIDER, JwtProviderEntry, normalizedProvider, providerViolation),
]);

/** The record of each kind that clients can write. */
export const ENTRY_RECORDS: ReadonlyMap<string, Limited<unknown>> = new Map(
  Array.from(KINDS, ([Kind, { record }]) => [Kind, record]),
);

/** A client's entry in the form in which it is stored, or the reason why it is refused. */
export function keptEntry(row: ConfigEntryRow): ConfigEntryRow | string {
  if (EDGE_KINDS.has(row.Kind) && row.Name === '') return 'Name is required';
  const entryKind = KINDS.get(row.Kind);
  if (entryKind === undefined) return `invalid config entry kind: ${row.Kind}`;
  const prepared = entryKind.prepare(row.body);
  return prepared.ok ? configEntryRow(prepared.body) : prepared.violation;
}

/**
 * Non-empty settings of a later version, by their paths: `Redirect.Partition`. They change the meaning
 * of an entry, so it must not be used as if they were not set.
 */
export function laterSettings({ Kind, body }: ConfigEntryRow): readonly string[] {
  return KINDS.get(Kind)?.unknown(body) ?? [];
}

function unknownSettings(given: MsgpackAny, known: MsgpackAny, path = ''): readonly string[] {
  if (Array.isArray(given)) {
    const places = Array.isArray(known) ? known : [];
    return given.flatMap((one, at) => unknownSettings(one, places[at] ?? null, `${path}[${at}]`));
  }
  if (!isMap(given) || !isMap(known)) return [];
  return Object.entries(given).flatMap(([key, value]) => {
    const at = path === '' ? key : `${path}.${key}`;
    if (Object.hasOwn(known, key)) return unknownSettings(value, known[key] ?? null, at);
    if (isDefaultTenancy(key, value, given['Name'])) return [];
    return INTERNAL_FIELDS.has(key) || saysNothing(value) ? [] : [at];
  });
}
