/** The TLS settings of an agent, from its plan. */

import type { AgentPlan } from '../../src/config/plan.ts';
import { caRoots } from '../../src/state/store/read/small-tables.ts';
import type { StoreSource } from '../../src/state/store/store.ts';
import { TlsConfigurator, type TlsMaterial } from '../../src/wire/tls/configurator.ts';

export function createAgentTls(
  plan: AgentPlan,
  material: TlsMaterial,
  store?: StoreSource,
): TlsConfigurator {
  const { tls, datacenter, domain } = plan;
  const signsForAgents = plan.autoEncrypt.allowTls || plan.autoConfig.authorization.enabled;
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
    () =>
      store && signsForAgents ? caRoots(store.view()).result.map(({ RootCert }) => RootCert) : [],
  );
}
