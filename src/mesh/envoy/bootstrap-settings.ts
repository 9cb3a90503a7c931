/** The `envoy_*` settings of a proxy's `Config` that belong into its bootstrap. */

import { textOf } from '../../base/errors/text.ts';
import { parseGoDurationMs } from '../../base/go/duration.ts';
import { splitHostPort } from '../../base/text/host-port.ts';
import { ipFamily } from '../../model/ip.ts';
import { type OpaqueSettings, Settings } from '../xds/settings.ts';
import type { BootstrapRequest, IpAndPort, Place } from './bootstrap-request.ts';
import type { StatsTag } from './stats-tags.ts';

export type Json = Readonly<Record<string, unknown>>;

/** `null` and empty lists: not set. */
export interface BootstrapSettings {
  readonly statsd: Place | null;
  readonly dogstatsd: Place | null;
  readonly tags: readonly StatsTag[];
  readonly prometheusAt: IpAndPort | null;
  readonly statsAt: IpAndPort | null;
  /** In seconds, as Envoy reads it: `0.5s`. */
  readonly flushInterval: string | null;
  readonly sinks: readonly Json[];
  readonly clusters: readonly Json[];
  readonly listeners: readonly Json[];
  /** Replaces all tags. */
  readonly statsConfig: Json | null;
  readonly tracing: Json | null;
  /** Replaces the whole bootstrap. */
  readonly template: string | null;
}

const KEYS = {
  statsd: 'envoy_statsd_url',
  dogstatsd: 'envoy_dogstatsd_url',
  tags: 'envoy_stats_tags',
  prometheusAt: 'envoy_prometheus_bind_addr',
  statsAt: 'envoy_stats_bind_addr',
  flushInterval: 'envoy_stats_flush_interval',
  sinks: 'envoy_extra_stats_sinks_json',
  clusters: 'envoy_extra_static_clusters_json',
  listeners: 'envoy_extra_static_listeners_json',
  statsConfig: 'envoy_stats_config_json',
  tracing: 'envoy_tracing_json',
  template: 'envoy_bootstrap_json_tpl',
} as const satisfies Record<keyof BootstrapSettings, string>;

/** The keys that the agent reads, for the resources that it sends. */
const AGENT_KEYS =
  /^envoy_((public_listener|local_cluster|listener_tracing)_json|dns_discovery_type|gateway_trusted_hops|(mesh_)?gateway_(no_default_bind|bind_(tagged_)?addresses|remote_tcp_(enable_keepalive|keepalive_(time|interval|probes))))$/;

/** The `envoy_*` keys that neither the bootstrap nor the agent uses. */
export function idleKeys(config: OpaqueSettings): readonly string[] {
  const known: readonly string[] = Object.values(KEYS);
  return Object.keys(config).filter((given) => {
    const key = given.toLowerCase();
    return key.startsWith('envoy_') && !known.includes(key) && !AGENT_KEYS.test(key);
  });
}

/** Throws an error that names the key of an invalid value. */
export function readBootstrapSettings({
  config,
  environment,
}: Pick<BootstrapRequest, 'config' | 'environment'>): BootstrapSettings {
  const settings = new Settings(config);
  const read = <Value>(key: string, parse: (value: unknown) => Value): Value | null => {
    const value = settings.value(key) ?? '';
    try {
      return value === '' ? null : parse(value);
    } catch (cause) {
      throw new Error(`invalid ${key}: ${textOf(cause)}`, { cause });
    }
  };
  const sink = (value: unknown): Place => sinkOf(expanded(text(value), environment));
  return {
    statsd: read(KEYS.statsd, sink),
    dogstatsd: read(KEYS.dogstatsd, sink),
    tags: read(KEYS.tags, (value) => [value].flat().map(tagOf)) ?? [],
    prometheusAt: read(KEYS.prometheusAt, bindAddress),
    statsAt: read(KEYS.statsAt, bindAddress),
    flushInterval: read(KEYS.flushInterval, seconds),
    sinks: read(KEYS.sinks, objects) ?? [],
    clusters: read(KEYS.clusters, objects) ?? [],
    listeners: read(KEYS.listeners, objects) ?? [],
    statsConfig: read(KEYS.statsConfig, object),
    tracing: read(KEYS.tracing, object),
    template: read(KEYS.template, text),
  };
}

function text(value: unknown): string {
  if (typeof value === 'string') return value.trim();
  throw new Error(`${JSON.stringify(value)} must be a string`);
}

/** JSON objects with commas between them, with or without the brackets of a list. */
function objects(value: unknown): readonly Json[] {
  const list: readonly unknown[] = JSON.parse(`[${text(value)}]`);
  return list.flat().map((one) => {
    if (typeof one === 'object' && one !== null && !Array.isArray(one)) return { ...one };
    throw new Error(`${JSON.stringify(one)} is no JSON object`);
  });
}

function object(value: unknown): Json {
  const [first, ...more] = objects(value);
  if (first === undefined || more.length > 0) throw new Error('it must be one JSON object');
  return first;
}

function seconds(value: unknown): string {
  const ms = parseGoDurationMs(text(value)) ?? 0;
  if (ms < 1 || ms >= 300_000) throw new Error('it must be a duration from "1ms" to below "5m"');
  return `${Math.round(ms) / 1000}s`;
}

/** `name=value`; a name alone has the value 1. */
function tagOf(value: unknown): StatsTag {
  const [name = '', ...rest] = text(value).split('=');
  return { tag_name: name.toLowerCase(), fixed_value: rest.length === 0 ? '1' : rest.join('=') };
}

function bindAddress(value: unknown): IpAndPort {
  return ipAndPort(text(value).replace(/^:(?=\d+$)/, '0.0.0.0:'));
}

function ipAndPort(given: string): IpAndPort {
  const { host, port } = /:\d+$/.test(given) ? splitHostPort(given) : { host: '', port: 0 };
  if (ipFamily(host) !== 0) return { address: host, port };
  throw new Error(`${JSON.stringify(given)} must be an IP address with a port`);
}

/**
 * The whole address may be a variable. Inside it only `HOST_IP` is replaced, as in Consul: central
 * settings must not send parts of the environment anywhere.
 */
function expanded(url: string, environment: BootstrapRequest['environment']): string {
  const variable = (name: string): string => {
    const value = environment[name];
    if (!value) throw new Error(`the environment variable ${name} is not set`);
    return value;
  };
  const [, whole] = /^\$\{?(\w+)\}?$/.exec(url) ?? [];
  if (whole !== undefined) return variable(whole);
  return url.replace(/\$\{HOST_IP\}|\$HOST_IP\b/g, () => variable('HOST_IP'));
}

function sinkOf(url: string): Place {
  const [, scheme = '', rest = ''] = /^(\w+):\/\/(.+)$/.exec(url) ?? [];
  if (scheme.toLowerCase() === 'unix') return { path: rest };
  if (scheme.toLowerCase() === 'udp') return ipAndPort(rest.replace(/\/$/, ''));
  throw new Error('it must have the form udp://ip:port or unix:///path');
}
