/** Keys for the HTTP API, its limits, and the web UI. */

import {
  atStart,
  bool,
  choice,
  duration,
  float,
  int,
  lacks,
  list,
  live,
  map,
  NONE,
  opaque,
  renamed,
  since,
  text,
} from './description.ts';
import { networks, origins, positive, storeLimit } from './rules.ts';

const PARTS = 'actors/assembly/agent-parts.ts';
const LISTENER = 'actors/agent/http-listener.ts';
const CALLS = 'actors/assembly/caller-parts.ts';
const RPC = 'actors/assembly/rpc-parts.ts';
const PORT = 'actors/assembly/server-parts.ts';
const NO_GRAPHS = 'the web page draws no graphs of metrics';

export const HTTP_KEYS = {
  'http_config.block_endpoints': list(
    atStart(LISTENER, 'path prefixes that are refused with status 403'),
    { plan: 'http.blockEndpoints', debug: 'HTTPBlockEndpoints' },
  ),
  'http_config.allow_write_http_from': list(
    atStart(LISTENER, 'networks that may write to the HTTP API; all if empty'),
    { plan: 'http.allowWriteFrom', debug: 'AllowWriteHTTPFrom', rule: networks },
  ),
  'http_config.response_headers': map(
    atStart(LISTENER, 'headers that are added to every HTTP response'),
    { plan: 'http.responseHeaders', debug: 'HTTPResponseHeaders' },
  ),
  'http_config.use_cache': bool(
    true,
    atStart(PARTS, 'requests with `?cached` are answered from the cache of the agent'),
    { plan: 'http.useCache', debug: 'HTTPUseCache' },
  ),
  'http_config.allowed_hosts': list(
    atStart(
      LISTENER,
      'host names under which browsers may use the API and the ports of `reach`, as `a.example` or `*.example`; mobius only',
    ),
    { plan: 'http.allowedHosts' },
  ),
  'http_config.reach_origins': list(
    atStart(
      'actors/mesh/own-sidecars.ts',
      'sites whose pages may call the ports of `reach`, as `https://a.example`, or `*` for all; mobius only',
    ),
    { plan: 'http.reachOrigins', rule: origins },
  ),
  disable_http_unprintable_char_filter: bool(
    false,
    atStart(LISTENER, 'allows paths that cannot be printed, to remove old keys'),
  ),
  disable_kv_key_validation: bool(
    false,
    atStart(
      'src/api/http/handlers/key-names.ts',
      'allows new keys with `..`, a leading slash or blanks at an end',
    ),
  ),
  default_query_time: duration(
    '5m',
    atStart(PARTS, 'wait time of a blocking query that names none'),
    { plan: 'http.defaultQueryTimeMs', debug: 'DefaultQueryTime' },
  ),
  max_query_time: duration('10m', atStart(PARTS, 'longest wait time of a blocking query'), {
    plan: 'http.maxQueryTimeMs',
    debug: 'MaxQueryTime',
  }),
  discovery_max_stale: duration(
    '0s',
    atStart(
      PARTS,
      'above 0: any server that lags by at most this time answers catalog and health reads',
    ),
    { plan: 'http.discoveryMaxStaleMs', debug: 'DiscoveryMaxStale' },
  ),
  session_ttl_min: duration(
    '10s',
    atStart('actors/assembly/endpoint-deps.ts', 'shortest TTL of a session'),
    { plan: 'sessionTtlMinMs', debug: 'SessionTTLMin' },
  ),
  translate_wan_addrs: bool(
    false,
    atStart(PARTS, 'shows nodes of other datacenters by their WAN addresses, in DNS too'),
    { plan: 'translateWanAddresses', debug: 'TranslateWANAddrs' },
  ),
  'cache.entry_fetch_rate': float(
    NONE,
    live(PARTS, 'how often a second the agent may refresh one cached answer; empty: no limit'),
    { rule: positive('cache.rate') },
  ),
  'cache.entry_fetch_max_burst': int(
    2,
    live(PARTS, 'refreshes of one cached answer that may exceed `entry_fetch_rate` at once'),
    {
      plan: 'limits.fetchMaxBurst',
      debug: 'Cache.EntryFetchMaxBurst',
      rule: positive('cache.burst'),
    },
  ),
  'limits.http_max_conns_per_client': int(
    200,
    live(LISTENER, 'HTTP connections that one client address may have; 0: no limit'),
    { plan: 'limits.httpMaxConnsPerClient', debug: 'HTTPMaxConnsPerClient' },
  ),
  'limits.https_handshake_timeout': duration(
    '5s',
    atStart(LISTENER, 'time limit of the TLS handshake on the HTTPS port'),
    { plan: 'limits.httpsHandshakeTimeoutMs', debug: 'HTTPSHandshakeTimeout' },
  ),
  'limits.kv_max_value_size': int(524_288, atStart(PARTS, 'largest value of a key, in bytes'), {
    plan: 'limits.kvMaxValueSize',
    debug: 'KVMaxValueSize',
  }),
  'limits.store_max_bytes': int(
    0,
    live(
      'actors/assembly/quota-parts.ts',
      "size of a server's data, in bytes, at which writes that add more are refused; 0 derives it from the server's memory, and -1 turns the quota off",
    ),
    { plan: 'limits.storeMaxBytes', rule: storeLimit },
  ),
  'limits.txn_max_req_len': int(
    524_288,
    atStart(PARTS, 'largest request of a transaction, in bytes'),
    { plan: 'limits.txnMaxReqLen', debug: 'TxnMaxReqLen' },
  ),
  'limits.rpc_handshake_timeout': duration(
    '5s',
    atStart(PORT, 'time limit of the handshake on the server port'),
    { plan: 'limits.rpcHandshakeTimeoutMs', debug: 'RPCHandshakeTimeout' },
  ),
  'limits.rpc_max_conns_per_client': int(
    100,
    live(PORT, 'connections to the server port that one client address may have'),
    { plan: 'limits.rpcMaxConnsPerClient', debug: 'RPCMaxConnsPerClient' },
  ),
  'limits.rpc_rate': float(
    -1,
    live(PARTS, 'calls a second that the agent may make to servers; -1: no limit'),
  ),
  'limits.rpc_max_burst': int(1000, live(PARTS, 'calls that may exceed `rpc_rate` at once'), {
    plan: 'limits.rpcMaxBurst',
    debug: 'RPCMaxBurst',
  }),
  'performance.rpc_hold_timeout': duration(
    '7s',
    atStart(CALLS, 'how long calls wait for a leader'),
    {
      plan: 'limits.rpcHoldTimeoutMs',
      debug: 'RPCHoldTimeout',
    },
  ),
  server_allowed_cidrs: list(atStart(PORT, 'networks that may use the server port; mobius only'), {
    plan: 'limits.serverAllowedCidrs',
    rule: networks,
  }),
  'rpc.enable_streaming': bool(
    true,
    atStart(PORT, 'servers stream the health of services to client agents of Consul'),
    { plan: 'limits.streaming', debug: 'RPCConfig.EnableStreaming' },
  ),
  use_streaming_backend: bool(false, lacks('mobius asks servers by blocking queries'), {
    debug: 'UseStreamingBackend',
  }),
  ui: bool(NONE, renamed('ui_config.enabled')),
  ui_dir: text('', renamed('ui_config.dir')),
  ui_content_path: text('', renamed('ui_config.content_path')),
  'ui_config.enabled': bool(
    false,
    atStart(LISTENER, 'serve the web page; on with `-dev` and `start`'),
    { plan: 'http.page.enabled', debug: 'UIConfig.Enabled' },
  ),
  'ui_config.dir': text(
    '',
    atStart(LISTENER, 'a directory whose files are served in place of the web page'),
    { plan: 'http.page.folder', debug: 'UIConfig.Dir' },
  ),
  'ui_config.content_path': text('/ui/', atStart(LISTENER, 'the path of the web page'), {
    defaultIf: 'empty',
  }),
  'ui_config.metrics_provider': text('', lacks(NO_GRAPHS)),
  'ui_config.metrics_provider_files': list(lacks(NO_GRAPHS)),
  'ui_config.metrics_provider_options_json': text('', lacks(NO_GRAPHS)),
  'ui_config.metrics_proxy.add_headers': opaque(lacks(NO_GRAPHS)),
  'ui_config.metrics_proxy.base_url': text('', lacks(NO_GRAPHS)),
  'ui_config.metrics_proxy.path_allowlist': list(lacks(NO_GRAPHS)),
  'ui_config.dashboard_url_templates': map(
    atStart(LISTENER, '`service`: the address to which the web page links from each service'),
    { plan: 'http.page.dashboards' },
  ),
  ...since('1.10', {
    'http_config.max_header_bytes': int(
      1_048_576,
      atStart(LISTENER, 'largest head of a request; 0: 1 MiB'),
      { plan: 'http.headerBytesMax', defaultIf: 'not positive' },
    ),
  }),
  ...since('1.11', {
    'limits.rpc_client_timeout': duration('60s', lacks('the time for a call is fixed')),
  }),
  ...since('1.15', {
    'limits.request_limits.mode': choice(
      'disabled',
      live(
        RPC,
        'what a server does with requests above `read_rate` and `write_rate`: `permissive` logs them, `enforcing` rejects them',
      ),
      {
        values: ['disabled', 'permissive', 'enforcing'],
        refusal: (value) => `limits.request_limits.mode: invalid mode: ${JSON.stringify(value)}`,
        plan: 'limits.requests.mode',
      },
    ),
    'limits.request_limits.read_rate': float(
      -1,
      live(
        RPC,
        'reads a second that a server accepts, with bursts of ten times as many; -1: no limit',
      ),
    ),
    'limits.request_limits.write_rate': float(
      -1,
      live(
        RPC,
        'writes a second that a server accepts, with bursts of ten times as many; -1: no limit',
      ),
    ),
  }),
  ...since('1.16', {
    'performance.grpc_keepalive_interval': duration('30s', lacks('the pace of gRPC is fixed')),
    'performance.grpc_keepalive_timeout': duration('20s', lacks('the pace of gRPC is fixed')),
  }),
  ...since('after 1.16', {
    'performance.enable_xds_load_balancing': bool(
      false,
      lacks('proxies stay with the agent that they have connected to'),
    ),
    'http_config.read_header_timeout': duration(
      '30s',
      atStart(LISTENER, 'time in which the head of an HTTP/1 request must arrive'),
      { plan: 'http.timeoutsMs.head', defaultIf: 'not positive' },
    ),
    'http_config.read_timeout': duration(
      '0s',
      atStart(LISTENER, 'time in which the body of an HTTP/1 request must arrive; 0: no limit'),
      { plan: 'http.timeoutsMs.body', defaultIf: 'not positive' },
    ),
    'http_config.write_timeout': duration(
      '0s',
      atStart(
        LISTENER,
        'time in which an HTTP/1 request must be answered, also a blocking query or a stream; 0: no limit',
      ),
      { plan: 'http.timeoutsMs.answer', defaultIf: 'not positive' },
    ),
    'http_config.idle_timeout': duration(
      '0s',
      atStart(LISTENER, 'time after which an unused HTTP/1 connection is closed; 0: no limit'),
      { plan: 'http.timeoutsMs.idle', defaultIf: 'not positive' },
    ),
  }),
};
