/**
 * Defines the settings of the built-in sidecar, and parses them from its registration: its service,
 * where it listens, and the upstreams that it connects to.
 */

import * as z from 'zod/mini';
import type { Address } from '../../federation/gateway/instances.ts';
import { FROM } from '../../model/calls/addresses.ts';
import {
  EXPOSE_FROM_META,
  EXPOSE_OFFERS_META,
  EXPOSE_PROXY_META,
  UDP_META,
} from '../../model/catalog/own-sidecar.ts';
import { splitOffers } from '../../model/fleet/offers.ts';
import { ipFamily } from '../../model/ip.ts';
import { SLACK } from '../../wire/tunnel/pace.ts';
import { Settings } from '../xds/settings.ts';
import type { PortPages } from './browser-requests.ts';
import { envoySettings } from './needs-envoy.ts';

/** Consul's defaults. */
const LOCAL_CONNECT_TIMEOUT_MS = 1_000;
const HANDSHAKE_TIMEOUT_MS = 10_000;
export const UPSTREAM_CONNECT_TIMEOUT_MS = 10_000;
export const UPSTREAM_HOST = '127.0.0.1';
export const IPV6_LOOPBACK = '::1';
const ANY_ADDRESS = '0.0.0.0';

/** A built-in sidecar that dials waits longer on a full line. So does the other end, unless it was given a short limit. */
export function withSlack(handshakeTimeoutMs: number): number {
  return handshakeTimeoutMs + (handshakeTimeoutMs < HANDSHAKE_TIMEOUT_MS ? 0 : SLACK.maxMs);
}

/** The listener for other services, which must present a certificate. */
export interface InboundSettings {
  readonly kind: 'inbound';
  readonly at: Address;
  /** Address of the service that this proxy stands for. */
  readonly service: Address;
  /** A unix socket in place of that address. */
  readonly serviceSocket?: string;
  /** From where the service is dialed: `caller`, `host` or an IP address. Absent: as the system chooses. */
  readonly from?: string;
  /** Whether each call is a flow of datagrams to the service. */
  readonly isUdp?: boolean;
  /** For a device of the fleet's file: the only addresses that may be dialed. */
  readonly offers?: readonly string[];
  /** Whether each call begins with a PROXY header. */
  readonly proxyProtocol?: boolean;
  readonly connectTimeoutMs: number;
  readonly handshakeTimeoutMs: number;
}

/** A local listener whose connections lead to another service. */
export interface UpstreamSettings {
  readonly kind: 'upstream';
  readonly at: Address;
  /** A unix socket in place of `at`. `mode` is octal, or ''. */
  readonly socket?: { readonly path: string; readonly mode: string };
  /** A second host for the port of `at`. The listener does without it if that cannot be opened. */
  readonly alsoAt?: string;
  /** Whether the port is of UDP. The datagrams of each sender are one call. */
  readonly isUdp?: boolean;
  /** The web pages that may call. Absent: requests of browsers are not told from other bytes. */
  readonly pages?: PortPages;
  readonly by: 'service' | 'prepared query';
  /** `ALL_SERVICES` if each client names its own. */
  readonly name: string;
  /** The datacenter of the upstream; '' means that of the agent. */
  readonly datacenter: string;
  /** In place of `datacenter`: the nearest one that has a healthy instance. */
  readonly nearest?: boolean;
  readonly peer?: string;
  /** These replace the settings of the discovery chain. */
  readonly gatewayMode?: string;
  readonly protocol?: string;
  readonly connectTimeoutMs: number;
}

export type ListenerSettings = InboundSettings | UpstreamSettings;

export interface ProxySettings {
  /** Name of the service that this proxy stands for. */
  readonly service: string;
  readonly listeners: readonly ListenerSettings[];
  /** Why upstreams of the registration are left out, one text each. */
  readonly omitted: readonly string[];
  /** Parts of the registration that have no effect here. */
  readonly needsEnvoy?: readonly string[];
}

/** The settings of a port of `reach`, as they are for calls of this service. */
export function withCalledService(
  port: Omit<UpstreamSettings, 'name' | 'datacenter'>,
  called: {
    readonly Service: string;
    readonly Datacenter: string;
    readonly IsPeer?: boolean | undefined;
  },
): UpstreamSettings {
  const { Service: name, Datacenter: place, IsPeer } = called;
  return {
    ...port,
    name,
    datacenter: IsPeer ? '' : place,
    // Only the local gateway leads to a site, and hosts often cannot reach a peer's gateway themselves.
    ...(IsPeer && { peer: place, gatewayMode: 'local' }),
    nearest: place === '',
  };
}

/** The settings of an inbound listener, with defaults for what is absent. */
export function inboundSettings(
  at: Address,
  service: Address,
  timeouts: { readonly connectMs?: number; readonly handshakeMs?: number } = {},
): InboundSettings {
  return {
    kind: 'inbound',
    at: { host: at.host || ANY_ADDRESS, port: at.port },
    service: { host: service.host || UPSTREAM_HOST, port: service.port },
    connectTimeoutMs: timeouts.connectMs || LOCAL_CONNECT_TIMEOUT_MS,
    handshakeTimeoutMs: timeouts.handshakeMs || HANDSHAKE_TIMEOUT_MS,
  };
}

const upstream = z.object({
  DestinationType: z.optional(z.string()),
  DestinationName: z.string(),
  DestinationPeer: z.optional(z.string()),
  DestinationPartition: z.optional(z.string()),
  Datacenter: z.optional(z.string()),
  MeshGateway: z.nullish(z.object({ Mode: z.optional(z.string()) })),
  LocalBindAddress: z.optional(z.string()),
  LocalBindPort: z.optional(z.number()),
  LocalBindSocketPath: z.optional(z.string()),
  LocalBindSocketMode: z.optional(z.string()),
  Config: z.nullish(z.record(z.string(), z.unknown())),
});

const expose = z.object({
  Checks: z.optional(z.boolean()),
  Paths: z.nullish(z.array(z.object({ Path: z.optional(z.string()) }))),
});

const registration = z.object({
  Kind: z.optional(z.string()),
  Service: z.string(),
  Address: z.string(),
  Port: z.number(),
  Meta: z.nullish(z.record(z.string(), z.string())),
  Proxy: z.nullish(
    z.object({
      DestinationServiceName: z.string(),
      LocalServiceAddress: z.optional(z.string()),
      LocalServicePort: z.optional(z.number()),
      LocalServiceSocketPath: z.optional(z.string()),
      Mode: z.optional(z.string()),
      Expose: z.nullish(expose),
      Config: z.nullish(z.record(z.string(), z.unknown())),
      Upstreams: z.nullish(z.array(upstream)),
    }),
  ),
});

type Upstream = z.infer<typeof upstream>;

/** Parses `/v1/agent/service/<id>`. Throws if the service is not a sidecar proxy. */
export function parseProxySettings(body: unknown): ProxySettings {
  const { Kind, Service, Address, Port, Meta, Proxy: proxy } = registration.parse(body);
  if (Kind !== 'connect-proxy' || !proxy) throw new Error(`${Service} is not a connect proxy`);
  const own = { host: proxy.LocalServiceAddress ?? '', port: proxy.LocalServicePort ?? 0 };
  const config = new Settings(proxy.Config);
  const at = {
    host: config.text('bind_address') || Address,
    port: config.number('bind_port') || Port,
  };
  const serviceSocket = proxy.LocalServiceSocketPath;
  const inbound = inboundSettings(at, own, {
    connectMs: milliseconds(proxy.Config, 'local_connect_timeout_ms'),
    handshakeMs: milliseconds(proxy.Config, 'handshake_timeout_ms'),
  });
  const upstreams = (proxy.Upstreams ?? []).map((one) => ({ one, reason: reasonToOmit(one) }));
  return {
    service: proxy.DestinationServiceName,
    listeners: [
      ...(Port > 0
        ? [{ ...inbound, ...(serviceSocket && { serviceSocket }), ...readSource(Meta) }]
        : []),
      ...upstreams.filter(({ reason }) => reason === undefined).map(({ one }) => settingsOf(one)),
    ],
    omitted: upstreams.flatMap(({ one, reason }) =>
      reason === undefined ? [] : [`upstream ${one.DestinationName} ${reason}`],
    ),
    needsEnvoy: [
      ...envoySettings(proxy.Config, 'the proxy'),
      ...(proxy.Mode === 'transparent' ? ['the mode transparent'] : []),
      ...(proxy.Expose?.Checks ? ['the exposed checks'] : []),
      ...(proxy.Expose?.Paths ?? []).map(({ Path }) => `the exposed path ${Path}`),
      ...upstreams.flatMap(({ one }) =>
        envoySettings(one.Config, `upstream ${one.DestinationName}`),
      ),
    ],
  };
}

/** A choice that this release does not know counts as `caller`, which lends no trust. */
function readSource(meta: Readonly<Record<string, string>> | null | undefined) {
  const from = meta?.[EXPOSE_FROM_META] ?? FROM.unchosen;
  const isPlain = from === FROM.unchosen || from === FROM.agent;
  return {
    ...(!isPlain && { from: from === FROM.host || ipFamily(from) !== 0 ? from : FROM.caller }),
    ...(meta?.[EXPOSE_PROXY_META] !== undefined && { proxyProtocol: true }),
    ...(meta?.[UDP_META] !== undefined && { isUdp: true }),
    ...(meta?.[EXPOSE_OFFERS_META] !== undefined && {
      offers: splitOffers(meta[EXPOSE_OFFERS_META]),
    }),
  };
}

/**
 * Why an upstream is left out. One in an admin partition is, or its calls would reach a local
 * service of the same name.
 */
function reasonToOmit(one: Upstream): string | undefined {
  if (one.DestinationPartition && one.DestinationPartition !== 'default') {
    return `is in the partition ${one.DestinationPartition}, which needs an Envoy`;
  }
  return one.LocalBindPort || one.LocalBindSocketPath ? undefined : 'has no local_bind_port';
}

function settingsOf(one: Upstream): UpstreamSettings {
  const { LocalBindSocketPath: path, LocalBindSocketMode: mode = '' } = one;
  const protocol = one.Config?.['protocol'];
  return {
    kind: 'upstream',
    at: { host: one.LocalBindAddress || UPSTREAM_HOST, port: one.LocalBindPort ?? 0 },
    ...(path && { socket: { path, mode } }),
    by: one.DestinationType === 'prepared_query' ? 'prepared query' : 'service',
    name: one.DestinationName,
    datacenter: one.Datacenter ?? '',
    ...(one.DestinationPeer && { peer: one.DestinationPeer }),
    ...(one.MeshGateway?.Mode && { gatewayMode: one.MeshGateway.Mode }),
    ...(typeof protocol === 'string' && { protocol }),
    connectTimeoutMs: milliseconds(one.Config, 'connect_timeout_ms') || UPSTREAM_CONNECT_TIMEOUT_MS,
  };
}

/** Reads a setting in milliseconds. The value 0 counts as not set. */
function milliseconds(
  config: Readonly<Record<string, unknown>> | null | undefined,
  key: string,
): number {
  const value = config?.[key];
  return typeof value === 'number' && value > 0 ? value : 0;
}
