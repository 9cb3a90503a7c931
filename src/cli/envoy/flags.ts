/** The flags of `connect envoy`. */

import type { FlagSpec, Flags } from '../../config/flag-syntax.ts';
import { NO_LOG } from '../../mesh/envoy/bootstrap.ts';
import type { PrometheusRequest } from '../../mesh/envoy/bootstrap-request.ts';
import { GATEWAY_FLAGS, refusal } from '../gateway-flags.ts';

export const DEFAULT_ADMIN = 'localhost:19000';
const SCRAPE_PATH = '/metrics';
const PORT_MAX = 65_535;

export const ENVOY_FLAGS: readonly FlagSpec[] = [
  ...GATEWAY_FLAGS,
  {
    name: 'sidecar-for',
    kind: 'string',
    help: 'ID of the local service whose sidecar this is.',
  },
  { name: 'bootstrap', kind: 'bool', help: 'Print Envoy’s bootstrap configuration, and exit.' },
  {
    name: 'admin-bind',
    kind: 'string',
    help: 'Address of Envoy’s admin interface. Any client of it controls the proxy.',
    fallback: DEFAULT_ADMIN,
  },
  {
    name: 'admin-access-log-path',
    kind: 'string',
    help: 'File for the access log of Envoy’s admin interface.',
    fallback: NO_LOG,
  },
  {
    name: 'grpc-addr',
    kind: 'string',
    help: 'Address of the agent’s gRPC port, or unix://PATH. Also CONSUL_GRPC_ADDR.',
  },
  { name: 'grpc-ca-file', kind: 'string', help: 'CA certificate for gRPC over TLS.' },
  { name: 'grpc-ca-path', kind: 'string', help: 'Directory or file of CA certificates for gRPC.' },
  {
    name: 'envoy-binary',
    kind: 'string',
    help: 'The Envoy to run; the one on the PATH if absent.',
  },
  { name: 'envoy-version', kind: 'string', help: 'Without effect; kept for old scripts.' },
  {
    name: 'ignore-envoy-compatibility',
    kind: 'bool',
    help: 'Run Envoy even if its version is too old.',
  },
  {
    name: 'no-central-config',
    kind: 'bool',
    help: 'Make the bootstrap without the `envoy_*` settings of the proxy.',
  },
  {
    name: 'omit-deprecated-tags',
    kind: 'bool',
    help: 'Leave out statistics tags from before 1.9.',
  },
  { name: 'envoy-ready-bind-address', kind: 'string', help: 'Address that serves `/ready`.' },
  { name: 'envoy-ready-bind-port', kind: 'int', help: 'Port that serves `/ready`.' },
  {
    name: 'prometheus-scrape-path',
    kind: 'string',
    help: 'Path of the metrics at envoy_prometheus_bind_addr.',
    fallback: SCRAPE_PATH,
  },
  {
    name: 'prometheus-backend-port',
    kind: 'int',
    help: 'Local port of a program that answers for the metrics in place of Envoy.',
  },
  { name: 'prometheus-cert-file', kind: 'string', help: 'Certificate for metrics over TLS.' },
  { name: 'prometheus-key-file', kind: 'string', help: 'Key for metrics over TLS.' },
  { name: 'prometheus-ca-file', kind: 'string', help: 'CA certificate for metrics over TLS.' },
  {
    name: 'prometheus-ca-path',
    kind: 'string',
    help: 'Directory of CA certificates for metrics over TLS.',
  },
  { name: 'enable-config-gen-logging', kind: 'bool', help: 'Print each step to standard error.' },
  { name: 'node-name', kind: 'string', help: 'Refused: use consul-dataplane.' },
  { name: 'namespace', kind: 'string', help: 'Only `default`.' },
  { name: 'partition', kind: 'string', help: 'Only `default`.' },
];

/** Throws for flags that ask for what mobius lacks, or that are invalid together. */
export function checkEnvoyFlags(flags: Flags): void {
  if (flags.string('node-name')) {
    throw refusal(
      '-node-name is for proxies without an agent: start such a proxy with consul-dataplane, ' +
        'or run an agent on this node, and register the proxy with it',
    );
  }
  for (const name of ['namespace', 'partition']) {
    if ((flags.string(name) || 'default') === 'default') continue;
    throw refusal(`-${name} must be "default": mobius has no other ${name}`);
  }
  if (!flags.string('envoy-ready-bind-address') !== !portOf(flags, 'envoy-ready-bind-port')) {
    throw refusal('-envoy-ready-bind-address and -envoy-ready-bind-port need each other');
  }
  prometheusOf(flags);
}

/** 0 if the flag is absent. */
export function portOf(flags: Flags, name: string): number {
  const port = flags.int(name) ?? 0;
  if (port < 0 || port > PORT_MAX) throw refusal(`-${name} must be from 0 to ${PORT_MAX}`);
  return port;
}

export function prometheusOf(flags: Flags): PrometheusRequest {
  const text = (name: string): string => flags.string(`prometheus-${name}`) ?? '';
  const tls = {
    certFile: text('cert-file'),
    keyFile: text('key-file'),
    caFile: text('ca-file'),
    caPath: text('ca-path'),
  };
  const isSecured = Object.values(tls).some((path) => path !== '');
  if (isSecured && !(tls.certFile && tls.keyFile && (tls.caFile || tls.caPath))) {
    throw refusal(
      'Must provide a CA (-prometheus-ca-file or -prometheus-ca-path) as well as ' +
        '-prometheus-cert-file and -prometheus-key-file to enable TLS for prometheus metrics',
    );
  }
  return {
    scrapePath: text('scrape-path') || SCRAPE_PATH,
    backendPort: portOf(flags, 'prometheus-backend-port'),
    tls: isSecured ? tls : null,
  };
}
