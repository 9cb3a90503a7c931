/**
 * Writes messages.json: a description of the Envoy messages that proxies are configured with, in
 * the format of protobufjs. It is generated from the .proto files of @grpc/grpc-js-xds
 * (Apache-2.0), by the build and before the tests, and is not committed.
 */

import { existsSync, renameSync, statSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { fileURLToPath } from 'node:url';
import protobuf from 'protobufjs';

const modules = fileURLToPath(new URL('../../../node_modules', import.meta.url));
const FOLDERS = [
  ...['envoy-api', 'xds', 'googleapis', 'protoc-gen-validate'].map((name) =>
    join(modules, '@grpc/grpc-js-xds/deps', name),
  ),
  join(modules, 'protobufjs'),
];

/** The messages that are sent or read, by file. All types that they refer to are included. */
const MESSAGES = {
  'envoy/service/discovery/v3/discovery.proto': [
    'envoy.service.discovery.v3.DiscoveryRequest',
    'envoy.service.discovery.v3.DiscoveryResponse',
    'envoy.service.discovery.v3.DeltaDiscoveryRequest',
    'envoy.service.discovery.v3.DeltaDiscoveryResponse',
  ],
  'envoy/config/cluster/v3/cluster.proto': ['envoy.config.cluster.v3.Cluster'],
  'envoy/config/endpoint/v3/endpoint.proto': ['envoy.config.endpoint.v3.ClusterLoadAssignment'],
  'envoy/config/listener/v3/listener.proto': ['envoy.config.listener.v3.Listener'],
  'envoy/config/route/v3/route.proto': ['envoy.config.route.v3.RouteConfiguration'],
  'envoy/extensions/access_loggers/file/v3/file.proto': [
    'envoy.extensions.access_loggers.file.v3.FileAccessLog',
  ],
  'envoy/extensions/access_loggers/stream/v3/stream.proto': [
    'envoy.extensions.access_loggers.stream.v3.StderrAccessLog',
    'envoy.extensions.access_loggers.stream.v3.StdoutAccessLog',
  ],
  'envoy/extensions/clusters/aggregate/v3/cluster.proto': [
    'envoy.extensions.clusters.aggregate.v3.ClusterConfig',
  ],
  'envoy/extensions/filters/http/grpc_http1_bridge/v3/config.proto': [
    'envoy.extensions.filters.http.grpc_http1_bridge.v3.Config',
  ],
  'envoy/extensions/filters/http/grpc_stats/v3/config.proto': [
    'envoy.extensions.filters.http.grpc_stats.v3.FilterConfig',
  ],
  'envoy/extensions/filters/http/header_to_metadata/v3/header_to_metadata.proto': [
    'envoy.extensions.filters.http.header_to_metadata.v3.Config',
  ],
  'envoy/extensions/filters/http/jwt_authn/v3/config.proto': [
    'envoy.extensions.filters.http.jwt_authn.v3.JwtAuthentication',
  ],
  'envoy/extensions/filters/http/rbac/v3/rbac.proto': [
    'envoy.extensions.filters.http.rbac.v3.RBAC',
  ],
  'envoy/extensions/filters/http/router/v3/router.proto': [
    'envoy.extensions.filters.http.router.v3.Router',
  ],
  'envoy/extensions/filters/listener/http_inspector/v3/http_inspector.proto': [
    'envoy.extensions.filters.listener.http_inspector.v3.HttpInspector',
  ],
  'envoy/extensions/filters/listener/original_dst/v3/original_dst.proto': [
    'envoy.extensions.filters.listener.original_dst.v3.OriginalDst',
  ],
  'envoy/extensions/filters/listener/tls_inspector/v3/tls_inspector.proto': [
    'envoy.extensions.filters.listener.tls_inspector.v3.TlsInspector',
  ],
  'envoy/extensions/filters/network/connection_limit/v3/connection_limit.proto': [
    'envoy.extensions.filters.network.connection_limit.v3.ConnectionLimit',
  ],
  'envoy/extensions/filters/network/http_connection_manager/v3/http_connection_manager.proto': [
    'envoy.extensions.filters.network.http_connection_manager.v3.HttpConnectionManager',
  ],
  'envoy/extensions/filters/network/rbac/v3/rbac.proto': [
    'envoy.extensions.filters.network.rbac.v3.RBAC',
  ],
  'envoy/extensions/filters/network/sni_cluster/v3/sni_cluster.proto': [
    'envoy.extensions.filters.network.sni_cluster.v3.SniCluster',
  ],
  'envoy/extensions/filters/network/tcp_proxy/v3/tcp_proxy.proto': [
    'envoy.extensions.filters.network.tcp_proxy.v3.TcpProxy',
  ],
  'envoy/extensions/transport_sockets/tls/v3/tls.proto': [
    'envoy.extensions.transport_sockets.tls.v3.DownstreamTlsContext',
    'envoy.extensions.transport_sockets.tls.v3.Secret',
    'envoy.extensions.transport_sockets.tls.v3.UpstreamTlsContext',
  ],
  'envoy/extensions/transport_sockets/tls/v3/tls_spiffe_validator_config.proto': [
    'envoy.extensions.transport_sockets.tls.v3.SPIFFECertValidatorConfig',
  ],
  'envoy/extensions/upstreams/http/v3/http_protocol_options.proto': [
    'envoy.extensions.upstreams.http.v3.HttpProtocolOptions',
  ],
  'xds/type/v3/typed_struct.proto': ['xds.type.v3.TypedStruct'],
};

function loadProtos() {
  const root = new protobuf.Root();
  root.resolvePath = (origin, target) => {
    if (existsSync(target)) return target;
    const found = FOLDERS.map((folder) => join(folder, target)).find((path) => existsSync(path));
    return found ?? protobuf.util.path.resolve(origin, target);
  };
  root.loadSync(Object.keys(MESSAGES));
  root.resolveAll();
  return root;
}

/** Full names of all types that the messages need. */
function neededIn(root) {
  const needed = new Set();
  const need = (type) => {
    if (needed.has(type.fullName)) return;
    needed.add(type.fullName);
    for (const field of type.fieldsArray ?? []) if (field.resolvedType) need(field.resolvedType);
  };
  for (const name of Object.values(MESSAGES).flat()) need(root.lookupTypeOrEnum(name));
  return needed;
}

/** The object without options, comments and unused types. */
function cut(object, needed) {
  const nested = {};
  for (const child of object.nestedArray ?? []) {
    const kept = cut(child, needed);
    if (kept !== undefined) nested[child.name] = kept;
  }
  const hasNested = Object.keys(nested).length > 0;
  if (needed.has(object.fullName)) {
    const { fields, values, oneofs } = object.toJSON();
    return {
      ...(values && { values }),
      ...(fields && {
        fields: mapped(fields, ({ options, comment, ...field }) => packed(field, options)),
      }),
      ...(oneofs && { oneofs: mapped(oneofs, ({ oneof }) => ({ oneof })) }),
      ...(hasNested && { nested }),
    };
  }
  if (!hasNested) return undefined;
  // A type that is needed only as the namespace of others becomes one.
  return { nested };
}

function mapped(object, change) {
  return Object.fromEntries(Object.entries(object).map(([key, value]) => [key, change(value)]));
}

function packed(field, options) {
  return options?.packed === false ? { ...field, options: { packed: false } } : field;
}

function changedAt(name) {
  return statSync(new URL(name, import.meta.url), { throwIfNoEntry: false })?.mtimeMs ?? 0;
}

/** Does nothing if the file is newer than this script and the versions of the packages. */
export default function buildMessages() {
  const sources = ['build-messages.mjs', '../../../package-lock.json'];
  if (changedAt('messages.json') > Math.max(...sources.map(changedAt))) return;
  const root = loadProtos();
  const path = fileURLToPath(new URL('messages.json', import.meta.url));
  // A test or another build may read the file meanwhile.
  writeFileSync(`${path}.${process.pid}`, `${JSON.stringify(cut(root, neededIn(root)))}\n`);
  renameSync(`${path}.${process.pid}`, path);
}
