/** The settings of a proxy, from the current `service-defaults` and `proxy-defaults`. */

import type { QueryMeta } from '../../../model/blocks.ts';
import type { ConfigEntryRow } from '../../../model/config-entry/config-entry.ts';
import { DefaultsEntry, extensionsOf } from '../../../model/config-entry/defaults.ts';
import type {
  ServiceConfigRequest,
  ServiceConfigResponse,
} from '../../../model/config-entry/rpc.ts';
import { asUpstreamConfig } from '../../../model/config-entry/upstream-settings.ts';
import { type OpaqueMap, withSetting } from '../../../model/opaque.ts';
import { decode } from '../../../wire/msgpack/schema.ts';
import type { Indexed } from '../blocking-query.ts';
import type { StoreReader } from '../view.ts';
import { configEntry } from './small-tables.ts';
import { namedUpstreamConfigs } from './upstream-config.ts';

export type ResolvedServiceConfig = Omit<ServiceConfigResponse, keyof QueryMeta>;

export function resolvedServiceConfig(
  reader: StoreReader,
  request: ServiceConfigRequest,
): Indexed<ResolvedServiceConfig> {
  const { index, result } = configEntry(reader, 'service-defaults', request.Name);
  const own = defaultsOf(result);
  const all = defaultsOf(configEntry(reader, 'proxy-defaults', 'global').result);
  const ids = request.UpstreamIDs ?? [];
  const names = ids.length > 0 ? ids.map(({ ID }) => ID) : (request.Upstreams ?? []);
  const proxyMode = request.MeshGateway?.Mode ?? '';
  const upstreams = [...new Set(names)].flatMap((name) => {
    const config = upstreamConfig(reader, name, { own, all, proxyMode });
    return Object.keys(config).length === 0 ? [] : [[name, config] as const];
  });
  const found = upstreams.length > 0;
  const modes = modesOf(own, all);
  const named = namedUpstreamConfigs(
    { ...request, Mode: request.Mode || modes.Mode },
    { own, all },
    (name) => defaultsOf(configEntry(reader, 'service-defaults', name).result),
  );
  return {
    index,
    result: {
      ProxyConfig: proxyConfig(own, all),
      MeshGateway: own.MeshGateway.Mode === '' ? all.MeshGateway : own.MeshGateway,
      Expose: {
        Checks: own.Expose.Checks || all.Expose.Checks,
        Paths: (own.Expose.Paths ?? []).length > 0 ? own.Expose.Paths : all.Expose.Paths,
      },
      AccessLogs: all.AccessLogs,
      ...modes,
      Destination: own.Destination,
      EnvoyExtensions: extensionsOf(own, all),
      Meta: own.Meta,
      UpstreamConfigs: named ?? (found && ids.length === 0 ? Object.fromEntries(upstreams) : null),
      UpstreamIDConfigs:
        found && ids.length > 0
          ? upstreams.map(([ID, Config]) => ({ Upstream: { ID }, Config }))
          : null,
    },
  };
}

function modesOf(
  own: DefaultsEntry,
  all: DefaultsEntry,
): Pick<DefaultsEntry, 'Mode' | 'TransparentProxy' | 'MutualTLSMode'> {
  const [first, second] = [own.TransparentProxy, all.TransparentProxy];
  return {
    Mode: own.Mode || all.Mode,
    TransparentProxy: (first ?? second) && {
      OutboundListenerPort: first?.OutboundListenerPort || (second?.OutboundListenerPort ?? 0),
      DialedDirectly: first?.DialedDirectly || (second?.DialedDirectly ?? false),
    },
    MutualTLSMode: own.MutualTLSMode || all.MutualTLSMode,
  };
}

function proxyConfig(own: DefaultsEntry, all: DefaultsEntry): OpaqueMap | null {
  const settings = {
    protocol: own.Protocol,
    balance_inbound_connections: own.BalanceInboundConnections,
    max_inbound_connections: own.MaxInboundConnections,
    local_connect_timeout_ms: own.LocalConnectTimeoutMs,
    local_request_timeout_ms: own.LocalRequestTimeoutMs,
    max_request_headers_kb: own.MaxRequestHeadersKB ?? 0,
  };
  let config = all.Config;
  for (const [key, value] of Object.entries(settings)) {
    if (value !== '' && value !== 0) config = withSetting(config, key, value);
  }
  return config;
}

/**
 * Settings of one upstream, where later ones take precedence: the protocol of the upstream or of
 * all proxies, the caller's settings for all its upstreams, and the caller's settings for this one.
 */
function upstreamConfig(
  reader: StoreReader,
  name: string,
  { own, all, proxyMode }: Readonly<Record<'own' | 'all', DefaultsEntry>> & { proxyMode: string },
): OpaqueMap {
  const { Protocol } = defaultsOf(configEntry(reader, 'service-defaults', name).result);
  const protocol = Protocol || all.Config?.['protocol'];
  const { Defaults = null, Overrides = null } = own.UpstreamConfig ?? {};
  const override = Overrides?.find(({ Name }) => Name === name) ?? null;
  return {
    ...(protocol !== undefined && { protocol }),
    ...(Defaults !== null && asUpstreamConfig(Defaults)),
    ...(proxyMode !== '' && Defaults?.MeshGateway.Mode && { mesh_gateway: { Mode: proxyMode } }),
    ...(override !== null && asUpstreamConfig(override)),
  };
}

/**
 * A write wakes the reads of all proxies of a service at once, and they share one decoded entry. It is
 * held weakly, because the quota of the store counts only the row.
 */
const DECODED = new WeakMap<ConfigEntryRow, WeakRef<DefaultsEntry>>();

/** Decodes an entry of either kind; null gives empty defaults. */
function defaultsOf(row: ConfigEntryRow | null): DefaultsEntry {
  if (row === null) return DefaultsEntry.zero();
  const known = DECODED.get(row)?.deref();
  if (known !== undefined) return known;
  const entry = decode(DefaultsEntry, row.body);
  DECODED.set(row, new WeakRef(entry));
  return entry;
}
