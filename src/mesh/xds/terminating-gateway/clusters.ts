/** The clusters and endpoints of a terminating gateway: the instances outside the mesh. */

import { NS_PER_MS } from '../../../base/time.ts';
import { lanAddress } from '../../../federation/gateway/instances.ts';
import type { LinkedService } from '../../../model/config-entry/gateway-entries.ts';
import { CHECK_SERVICE_NODE_FIELDS } from '../../../model/filter/fields.ts';
import { passingOrNone } from '../../../model/filter/filter.ts';
import { ipFamily } from '../../../model/ip.ts';
import type { Cluster, ClusterLoadAssignment, Extension } from '../envoy.ts';
import { byStream, keptAlive } from '../gateway/clusters.ts';
import type { GatewayOptions } from '../gateway/options.ts';
import { assignment, endpointAt, weighed } from '../load-assignment.ts';
import { balancing } from '../sidecar/balancing.ts';
import { http2Options } from '../sidecar/clusters.ts';
import { clientTls } from '../sidecar/tls.ts';
import type { Destination } from './state.ts';

export function externalCluster({ name, service }: Destination, options: GatewayOptions): Cluster {
  const { resolver, protocol, link } = service;
  const timeoutMs = (resolver?.ConnectTimeout ?? 0) / NS_PER_MS || options.connectTimeoutMs;
  return {
    ...byStream(name, timeoutMs),
    ...keptAlive(options),
    ...balancing(resolver?.LoadBalancer ?? null),
    ...http2Options(protocol),
    ...(link.CAFile !== '' && { transportSocket: externalTls(link) }),
  };
}

/** Envoy reads the files. With `SNI`, the certificate of the service must be for that name. */
function externalTls({ CAFile, CertFile, KeyFile, SNI }: LinkedService): Extension {
  const name = { sanType: ipFamily(SNI) === 0 ? 'DNS' : 'IP_ADDRESS', matcher: { exact: SNI } };
  const own = { certificateChain: { filename: CertFile }, privateKey: { filename: KeyFile } };
  return clientTls({
    commonTlsContext: {
      tlsParams: {},
      tlsCertificates: CertFile === '' ? [] : [own],
      validationContext: {
        trustedCa: { filename: CAFile },
        matchTypedSubjectAltNames: SNI === '' ? [] : [name],
      },
    },
    sni: SNI,
  });
}

export function externalEndpoints(to: Destination): ClusterLoadAssignment {
  const { name, service, subset, address } = to;
  if (address !== undefined) return assignment(name, [endpointAt(address)]);
  const instances = subset?.Filter
    ? passingOrNone(service.instances, subset.Filter, CHECK_SERVICE_NODE_FIELDS)
    : service.instances;
  const onlyPassing = subset?.OnlyPassing === true;
  return assignment(
    name,
    instances.map((one) => weighed(one, lanAddress(one), onlyPassing)),
  );
}
