/** The TLS settings of an agent, from its plan. */

import type { AgentPlan } from '../../src/config/plan.ts';
import { TlsConfigurator, type TlsMaterial } from '../../src/wire/tls/configurator.ts';

export function createAgentTls(plan: AgentPlan, material: TlsMaterial): TlsConfigurator {
  const { tls, datacenter, domain } = plan;
  return new TlsConfigurator(
    {
      datacenter,
      domain,
      verifyIncoming: tls.verifyIncoming,
      verifyIncomingRpc: tls.verifyIncomingRpc,
      verifyOutgoing: tls.verifyOutgoing || tls.verifyServerHostname,
      verifyServerHostname: tls.verifyServerHostname,
      verifyIncomingHttps: tls.verifyIncomingHttps,
      https: tls.https,
      grpc: tls.grpc,
      minVersion: tls.minVersion,
      ...(tls.ciphers === undefined ? {} : { ciphers: tls.ciphers }),
    },
    material,
  );
}
