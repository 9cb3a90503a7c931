/** DNS. */

import {
  atStart,
  bool,
  duration,
  ENTERPRISE,
  int,
  list,
  live,
  map,
  since,
  text,
} from './description.ts';
import { notNegative } from './rules.ts';

const SETTINGS = 'src/api/dns/settings.ts';

export const DNS_KEYS = {
  domain: text('consul', atStart(SETTINGS, 'last part of names in DNS and in certificates'), {
    defaultIf: 'empty',
  }),
  alt_domain: text('', atStart(SETTINGS, 'a second domain that DNS answers for')),
  recursors: list(live(SETTINGS, 'DNS servers that are asked for names outside `domain`')),
  'dns_config.allow_stale': bool(
    true,
    live(SETTINGS, 'any server may answer, not only the leader'),
    { plan: 'dns.allowStale', debug: 'DNSAllowStale' },
  ),
  'dns_config.a_record_limit': int(
    0,
    live(SETTINGS, 'most addresses in an answer; 0 is no limit'),
    { plan: 'dns.aRecordLimit', debug: 'DNSARecordLimit', rule: notNegative },
  ),
  'dns_config.cache_max_age': duration(
    '0s',
    live(SETTINGS, 'oldest cached answer that `use_cache` may give; 0: no limit'),
    { plan: 'dns.cacheMaxAgeMs', debug: 'DNSCacheMaxAge' },
  ),
  'dns_config.disable_compression': bool(
    false,
    live(SETTINGS, 'names in DNS answers are not compressed'),
    { plan: 'dns.disableCompression', debug: 'DNSDisableCompression' },
  ),
  'dns_config.enable_additional_node_meta_txt': bool(
    true,
    live(SETTINGS, 'adds the metadata of nodes to answers, as TXT records'),
    { plan: 'dns.nodeMetaTxt', debug: 'DNSNodeMetaTXT' },
  ),
  'dns_config.enable_truncate': bool(
    false,
    live(SETTINGS, 'marks shortened UDP answers as truncated, so that clients ask again over TCP'),
    { plan: 'dns.enableTruncate', debug: 'DNSEnableTruncate' },
  ),
  'dns_config.max_stale': duration(
    '87600h',
    live(SETTINGS, 'the leader is asked if the answering server lags by more than this time'),
    { plan: 'dns.maxStaleMs', debug: 'DNSMaxStale' },
  ),
  'dns_config.node_ttl': duration('0s', live(SETTINGS, 'TTL of DNS records of nodes'), {
    plan: 'dns.nodeTtlMs',
    debug: 'DNSNodeTTL',
  }),
  'dns_config.only_passing': bool(
    false,
    live(SETTINGS, 'instances with a warning are left out of answers, like critical ones'),
    { plan: 'dns.onlyPassing', debug: 'DNSOnlyPassing' },
  ),
  'dns_config.prefer_namespace': bool(false, ENTERPRISE),
  'dns_config.recursor_timeout': duration(
    '2s',
    live(SETTINGS, 'how long to wait for each recursor'),
    { plan: 'dns.recursorTimeoutMs', debug: 'DNSRecursorTimeout', defaultIf: 'zero' },
  ),
  'dns_config.service_ttl': map(
    live(SETTINGS, 'TTL of DNS records by service name; `web*` and `*` are allowed'),
  ),
  'dns_config.soa.expire': int(
    86_400,
    live(SETTINGS, 'expire time in the SOA record, in seconds'),
    { plan: 'dns.soaExpire', debug: 'DNSSOA.Expire' },
  ),
  'dns_config.soa.min_ttl': int(
    0,
    live(SETTINGS, 'seconds for which clients may cache that a name does not exist'),
    { plan: 'dns.soaMinTtl', debug: 'DNSSOA.Minttl' },
  ),
  'dns_config.soa.refresh': int(
    3600,
    live(SETTINGS, 'refresh interval in the SOA record, in seconds'),
    { plan: 'dns.soaRefresh', debug: 'DNSSOA.Refresh' },
  ),
  'dns_config.soa.retry': int(600, live(SETTINGS, 'retry interval in the SOA record, in seconds'), {
    plan: 'dns.soaRetry',
    debug: 'DNSSOA.Retry',
  }),
  'dns_config.udp_answer_limit': int(
    3,
    live(SETTINGS, 'most answers in a datagram of 512 bytes, up to 8'),
    { plan: 'dns.udpAnswerLimit', debug: 'DNSUDPAnswerLimit', rule: notNegative },
  ),
  'dns_config.use_cache': bool(false, live(SETTINGS, 'answers come from the cache of the agent'), {
    plan: 'dns.useCache',
    debug: 'DNSUseCache',
  }),
  ...since('1.11', {
    'dns_config.recursor_strategy': text(
      'sequential',
      live(SETTINGS, 'order in which recursors are asked: `sequential` or `random`'),
      { plan: 'dns.recursorStrategy', defaultIf: 'empty' },
    ),
  }),
};
