/** Envoy and HAProxy as gateways: they read the server name, and forward to one service. */

import { writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { envoyPeer, pathOr, presentPeer } from '../../interop/peers/find.ts';
import { type Program, startCommand } from '../../interop/program.ts';
import { FOLDER } from './agents.ts';

const CONNECTIONS_MAX = 6_000;
const TYPES = 'type.googleapis.com/envoy.extensions.filters';

export interface Forwarding {
  readonly to: string;
  readonly service: string;
  readonly name: string;
}

function written(name: string, text: string): string {
  const path = join(FOLDER.path, name);
  writeFileSync(path, text);
  return path;
}

function socketAddress(at: string): object {
  const [address, port] = at.split(':');
  return { socket_address: { address, port_value: Number(port) } };
}

export function startEnvoy({ to, service, name }: Forwarding): Program | undefined {
  const envoy = pathOr("Envoy's figures", envoyPeer());
  if (envoy === null) return undefined;
  const inspector = { '@type': `${TYPES}.listener.tls_inspector.v3.TlsInspector` };
  const proxy = { '@type': `${TYPES}.network.tcp_proxy.v3.TcpProxy`, stat_prefix: 'g' };
  const listener = {
    address: socketAddress(to),
    listener_filters: [{ name: 'inspector', typed_config: inspector }],
    filter_chains: [
      {
        filter_chain_match: { server_names: [name] },
        filters: [{ name: 'proxy', typed_config: { ...proxy, cluster: 'service' } }],
      },
    ],
  };
  const endpoints = [{ lb_endpoints: [{ endpoint: { address: socketAddress(service) } }] }];
  const limits = { max_connections: CONNECTIONS_MAX, max_pending_requests: CONNECTIONS_MAX };
  const cluster = {
    name: 'service',
    circuit_breakers: { thresholds: [limits] },
    load_assignment: { cluster_name: 'service', endpoints },
  };
  const config = { static_resources: { listeners: [listener], clusters: [cluster] } };
  const file = written('envoy.json', JSON.stringify(config));
  return startCommand(envoy, ['-c', file, '-l', 'error', '--disable-hot-restart']);
}

export function startHaproxy({ to, service, name }: Forwarding): Program | undefined {
  const haproxy = pathOr("HAProxy's figures", presentPeer('haproxy'));
  if (haproxy === null) return undefined;
  const config = `
global
  maxconn ${CONNECTIONS_MAX}
defaults
  mode tcp
  option splice-auto
  timeout connect 5s
  timeout client 1h
  timeout server 1h
frontend gateway
  bind ${to}
  tcp-request inspect-delay 10s
  tcp-request content accept if { req.ssl_hello_type 1 }
  use_backend service if { req.ssl_sni -i ${name} }
backend service
  server one ${service}
`;
  return startCommand(haproxy, ['-db', '-f', written('haproxy.cfg', config)]);
}
