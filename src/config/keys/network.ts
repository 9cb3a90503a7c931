/** Keys for addresses and ports: those that the agent listens on, and those that it advertises. */

import { atStart, int, lacks, map, since, text } from './description.ts';

const START = 'actors/assembly/start.ts';
const CLIENTS = 'actors/assembly/client-listeners.ts';
const DNS = 'actors/agent/dns-listener.ts';
const LISTENER = 'actors/agent/http-listener.ts';
const POOLS = 'actors/assembly/pool-configs.ts';
const LOCAL = 'actors/assembly/local-parts.ts';
const LISTENERS = 'actors/assembly/pools.ts';

export const NETWORK_KEYS = {
  bind_addr: text('0.0.0.0', atStart(START, 'address for gossip, RPC and raft')),
  client_addr: text('127.0.0.1', atStart(START, 'addresses of the HTTP API, DNS and gRPC')),
  'addresses.http': text('', atStart(START, 'addresses of the HTTP API; `client_addr` if absent')),
  'addresses.grpc': text('', atStart(CLIENTS, 'addresses of gRPC; `client_addr` if absent')),
  'addresses.https': text('', atStart(LISTENER, 'addresses of HTTPS; `client_addr` if absent')),
  'addresses.dns': text('', atStart(DNS, 'addresses of DNS; `client_addr` if absent')),
  advertise_addr: text(
    '',
    atStart(POOLS, 'address at which other nodes of the datacenter reach the agent'),
  ),
  advertise_addr_ipv4: text(
    '',
    atStart(POOLS, 'stands in for `advertise_addr`, unless `bind_addr` is `::`'),
  ),
  advertise_addr_ipv6: text(
    '',
    atStart(POOLS, 'stands in for `advertise_addr` if `bind_addr` is `::`'),
  ),
  advertise_addr_wan: text(
    '',
    atStart(POOLS, 'address at which other datacenters reach the agent'),
  ),
  advertise_addr_wan_ipv4: text(
    '',
    atStart(POOLS, 'stands in for `advertise_addr_wan` if the LAN address is IPv4'),
  ),
  tagged_addresses: map(atStart(LOCAL, 'further addresses of the node in the catalog'), {
    plan: 'addresses.tagged',
  }),
  serf_lan: text(
    '',
    atStart(LISTENERS, 'address for gossip in the datacenter; `bind_addr` if absent'),
  ),
  serf_wan: text(
    '',
    atStart(LISTENERS, 'address for gossip between datacenters; `bind_addr` if absent'),
  ),
  'ports.http': int(8500, atStart(CLIENTS, 'port of the HTTP API')),
  'ports.https': int(-1, atStart(LISTENER, 'port of the HTTP API with TLS')),
  'ports.grpc': int(
    -1,
    atStart(CLIENTS, 'port at which Envoys get their configuration, usually 8502'),
  ),
  'ports.dns': int(8600, atStart(DNS, 'port of DNS, UDP and TCP; -1 is off')),
  'ports.server': int(8300, atStart(POOLS, 'port for RPC and raft')),
  'ports.serf_lan': int(8301, atStart(POOLS, 'port for gossip in the datacenter')),
  'ports.serf_wan': int(8302, atStart(POOLS, 'port for gossip between datacenters')),
  'ports.proxy_min_port': int(20_000, lacks('Consul itself does not use it any more')),
  'ports.proxy_max_port': int(20_255, lacks('Consul itself does not use it any more')),
  'ports.sidecar_min_port': int(
    21_000,
    atStart(LOCAL, 'first port that is assigned to sidecars without a port'),
  ),
  'ports.sidecar_max_port': int(
    21_255,
    atStart(LOCAL, 'last port that is assigned to sidecars without a port'),
  ),
  'ports.expose_min_port': int(
    21_500,
    atStart(LOCAL, 'first port at which proxies expose the checks of their services'),
  ),
  'ports.expose_max_port': int(
    21_755,
    atStart(LOCAL, 'last port at which proxies expose the checks of their services'),
  ),
  'unix_sockets.user': text('', atStart(LISTENER, 'owner of unix sockets, by name or number'), {
    plan: 'http.sockets.user',
    debug: 'UnixSocketUser',
  }),
  'unix_sockets.group': text('', atStart(LISTENER, 'group of unix sockets, by name or number'), {
    plan: 'http.sockets.group',
    debug: 'UnixSocketGroup',
  }),
  'unix_sockets.mode': text('', atStart(LISTENER, 'mode of unix sockets, as in `chmod`'), {
    plan: 'http.sockets.mode',
    debug: 'UnixSocketMode',
  }),
  ...since('1.10', {
    advertise_addr_wan_ipv6: text(
      '',
      atStart(POOLS, 'stands in for `advertise_addr_wan` if the LAN address is IPv6'),
    ),
  }),
  ...since('1.14', {
    'ports.grpc_tls': int(
      -1,
      atStart(CLIENTS, 'port at which Envoys get their configuration over TLS, usually 8503'),
    ),
    'addresses.grpc_tls': text(
      '',
      atStart(CLIENTS, 'addresses of gRPC over TLS; `client_addr` if absent'),
    ),
  }),
};
