/** What only the gRPC port of a server offers: the services for programs that have no agent. */

import type { DnsContext } from '../../src/api/dns/context.ts';
import { dnsService } from '../../src/api/dns/grpc.ts';
import type { DnsSettings } from '../../src/api/dns/settings.ts';
import { surplusStreams } from '../../src/mesh/dataplane/balance.ts';
import { dataplaneService } from '../../src/mesh/dataplane/bootstrap.ts';
import { serverDiscoveryService } from '../../src/mesh/dataplane/servers.ts';
import { SharedReads } from '../../src/mesh/watch/shared-reads.ts';
import type { EndpointDeps } from '../../src/server/endpoints/index.ts';
import { wholeReads } from '../../src/server/endpoints/whole-reads.ts';
import { aclService } from '../../src/server/grpc/acl.ts';
import type { AnswerCall } from '../../src/wire/grpc/server.ts';
import { answerWith } from '../../src/wire/grpc/services.ts';
import { CatalogProxies, type CatalogProxiesDeps } from './catalog-proxies.ts';

export interface DataplaneServer {
  /** The name of this node. */
  readonly node: string;
  readonly endpoints: EndpointDeps;
  readonly dns: DnsContext;
  readonly dnsSettings: () => DnsSettings;
}

export interface ServedDataplanes {
  /** For all calls but those of xDS. */
  readonly answer: AnswerCall;
  readonly proxies: CatalogProxies;
  /** How many of so many streams should move to other servers now. */
  surplus(streams: number): number;
}

export function serveDataplanes(
  { endpoints, dns, dnsSettings }: DataplaneServer,
  given: Omit<CatalogProxiesDeps, 'store' | 'whole'>,
): ServedDataplanes {
  const { store, consensus } = endpoints;
  const deps = {
    ...given,
    store,
    consensus,
    lanMembers: () => endpoints.lanMembers?.('servers') ?? [],
  };
  return {
    answer: answerWith({
      ...aclService(deps),
      ...dataplaneService(deps),
      ...serverDiscoveryService(deps, new SharedReads(deps.rpc, deps.clock, deps.log)),
      ...dnsService(dns, dnsSettings),
    }),
    proxies: new CatalogProxies({ ...deps, whole: wholeReads(endpoints) }),
    surplus: (streams) => surplusStreams(deps, streams),
  };
}
