/** DNS. */

import {
  atStart,
  bool,
  duration,
  ENTERPRISE,
  int,
  type KeyTable,
  list,
  live,
  map,
  since,
  text,
} from './description.ts';

const SETTINGS = 'src/api/dns/settings.ts';

export const DNS_KEYS: KeyTable = {
  domain: text('consul', atStart(SETTINGS, 'last part of names in DNS and in certificates')),
  alt_domain: text('', atStart(SETTINGS, 'a second domain that DNS answers for')),
  recursors: list('', live(SETTINGS, 'servers that are asked for all other names')),
  'dns_config.allow_stale': bool(
    'true',
    live(SETTINGS, 'any server may answer, not only the leader'),
  ),
  'dns_config.a_record_limit': int(
    '0',
    live(SETTINGS, 'most addresses in an answer; 0 is no limit'),
  ),
  'dns_config.cache_max_age': duration(
    '0s',
    live(SETTINGS, 'how old what `use_cache` answers may be; 0 is any age'),
  ),
  'dns_config.disable_compression': bool(
    'false',
    live(SETTINGS, 'names are written out each time'),
  ),
  'dns_config.enable_additional_node_meta_txt': bool(
    'true',
    live(SETTINGS, 'metadata of nodes beside their addresses'),
  ),
  'dns_config.enable_truncate': bool(
    'false',
    live(SETTINGS, 'answers that were cut say so, clients ask again over TCP'),
  ),
  'dns_config.max_stale': duration(
    '87600h',
    live(SETTINGS, 'what is older is asked of the leader'),
  ),
  'dns_config.node_ttl': duration(
    '0s',
    live(SETTINGS, 'how long clients may keep the address of a node'),
  ),
  'dns_config.only_passing': bool(
    'false',
    live(SETTINGS, 'instances with warnings are left out too'),
  ),
  'dns_config.prefer_namespace': bool('false', ENTERPRISE),
  'dns_config.recursor_timeout': duration('2s', live(SETTINGS, 'time for each recursor')),
  'dns_config.service_ttl': map(
    '',
    live(SETTINGS, 'the same for instances, by service; `web*` and `*` are allowed'),
  ),
  'dns_config.soa.expire': int('86400', live(SETTINGS, 'field of the SOA record')),
  'dns_config.soa.min_ttl': int(
    '0',
    live(SETTINGS, 'the same: how long clients may keep that a name is not there'),
  ),
  'dns_config.soa.refresh': int('3600', live(SETTINGS, 'field of the SOA record')),
  'dns_config.soa.retry': int('600', live(SETTINGS, 'field of the SOA record')),
  'dns_config.udp_answer_limit': int(
    '3',
    live(SETTINGS, 'most answers in a datagram of 512 bytes, up to 8'),
  ),
  'dns_config.use_cache': bool('false', live(SETTINGS, 'answers come from the cache of the agent')),
  ...since('1.11', {
    'dns_config.recursor_strategy': text(
      'sequential',
      live(SETTINGS, '`random` asks them in another order each time'),
    ),
  }),
};
