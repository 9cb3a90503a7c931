/** The DNS settings, with Consul's defaults. */

import { parseGoDurationMs } from '../base/go/duration.ts';
import { HOUR_MS } from '../base/time.ts';
import type { AddressReader } from './addresses.ts';
import type { DnsPlan } from './plan.ts';
import type { Settings } from './settings.ts';

export function dnsOf(settings: Settings, addresses: AddressReader): DnsPlan {
  const ttls = Object.entries(settings.map('dns_config.service_ttl'));
  return {
    recursors: addresses.list('recursors'),
    recursorTimeoutMs: settings.durationMs('dns_config.recursor_timeout') || 2_000,
    recursorStrategy: settings.string('dns_config.recursor_strategy') || 'sequential',
    allowStale: settings.bool('dns_config.allow_stale') ?? true,
    maxStaleMs: settings.durationMs('dns_config.max_stale') ?? 87_600 * HOUR_MS,
    useCache: settings.bool('dns_config.use_cache') ?? false,
    cacheMaxAgeMs: settings.durationMs('dns_config.cache_max_age') ?? 0,
    onlyPassing: settings.bool('dns_config.only_passing') ?? false,
    nodeTtlMs: settings.durationMs('dns_config.node_ttl') ?? 0,
    serviceTtlMs: Object.fromEntries(
      ttls.map(([name, ttl]) => [name, parseGoDurationMs(ttl) ?? 0]),
    ),
    udpAnswerLimit: settings.int('dns_config.udp_answer_limit') ?? 3,
    aRecordLimit: settings.int('dns_config.a_record_limit') ?? 0,
    enableTruncate: settings.bool('dns_config.enable_truncate') ?? false,
    disableCompression: settings.bool('dns_config.disable_compression') ?? false,
    nodeMetaTxt: settings.bool('dns_config.enable_additional_node_meta_txt') ?? true,
    soaRefresh: settings.int('dns_config.soa.refresh') ?? 3_600,
    soaRetry: settings.int('dns_config.soa.retry') ?? 600,
    soaExpire: settings.int('dns_config.soa.expire') ?? 86_400,
    soaMinTtl: settings.int('dns_config.soa.min_ttl') ?? 0,
  };
}
