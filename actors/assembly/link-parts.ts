/** The links of a server to the other datacenters. */

import type { ChildSpec } from '../../machines/supervisor.types.ts';
import type { Dialed } from '../../src/federation/diagnosis/fault.ts';
import { fitted } from '../../src/federation/diagnosis/start-remedies.ts';
import { wanAddress } from '../../src/federation/gateway-addresses.ts';
import { mergeSorted } from '../../src/federation/gateway-choices.ts';
import type { FailoverPicker } from '../../src/federation/gateway-picker.ts';
import { onlyDialsOut } from '../../src/federation/sites/places.ts';
import { invalidity } from '../../src/federation/status/certificates.ts';
import { type SetupSources, setupOf } from '../../src/federation/status/setups.ts';
import { runsOnlyMobius } from '../../src/federation/support.ts';
import { federationState } from '../../src/state/store/read/small-tables.ts';
import { createLinksActor } from '../federation/links.ts';
import { child } from './child.ts';
import type { Foundation } from './foundation.ts';
import type { ServerRpcParts } from './rpc-parts.ts';

export function linksSpec(
  { plan, role, world, bus, log, metrics, views, own, tls, managed }: Foundation,
  sources: SetupSources,
  rpc: ServerRpcParts,
  picker: FailoverPicker,
): ChildSpec {
  const { datacenter, primaryDatacenter } = plan;
  const { store } = sources;
  const gateways = (to: string): Dialed => {
    const { local, fallback } = picker.choices;
    const published = federationState(store.view(), to).result?.MeshGateways ?? [];
    const configured = to === picker.choices.primaryDatacenter ? fallback : [];
    const remote = mergeSorted(published.map(wanAddress), configured);
    return { from: datacenter, to, local, remote, way: views.paths.reports.get(to) };
  };
  const owner = { datacenter, node: plan.node.name, renews: managed !== undefined };
  const logic = createLinksActor({
    post: bus.postFor('links'),
    log: log.child('links'),
    clock: world.clock,
    metrics,
    pool: rpc.pool,
    router: () => rpc.router.view(),
    links: () => views.links,
    publish: own('links'),
    primary: () => role.primaryDatacenter,
    refusal: () => views.nameRefusal,
    ownFault: () => invalidity(tls.configured(), owner, world.clock.now()),
    renews: owner.renews,
    fitted: (fault, to) =>
      fitted(fault, setupOf(sources, fault.datacenter), fault.datacenter === to ? datacenter : to),
    isMetered: (to) =>
      [datacenter, to].some((name) => onlyDialsOut(store.view(), name)) &&
      runsOnlyMobius(views.wan, to),
    isTunneled: (to) =>
      // A secondary may dial the gateways of its primary itself.
      picker.choices.local.includes(views.links.get(to)?.via ?? '') &&
      ['tunnel', 'relayed'].includes(views.paths.reports.get(to)?.kind ?? ''),
    store,
    configuredPrimary: primaryDatacenter,
    ...(plan.connect.meshGatewayWanFederation && { gateways }),
  });
  return child('links', logic, { input: { datacenter, primaryDatacenter } });
}
