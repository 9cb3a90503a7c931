/**
 * Connects an agent to the tunnels of its gateways. It supplies the certificate and the membership
 * that tunnels are checked against, and builds the actor that follows the gateways' paths.
 */

import type { ChildSpec } from '../../machines/supervisor.types.ts';
import { tunnelRemoval } from '../../src/federation/charter/removed-text.ts';
import type { GatewayChoices } from '../../src/federation/gateway-choices.ts';
import { removedOthers } from '../../src/federation/members/barred.ts';
import { expulsionsIn } from '../../src/federation/members/records.ts';
import { withSpareProxy } from '../../src/federation/paths/far-dial.ts';
import { registrationWarnings } from '../../src/federation/paths/registrations.ts';
import { localityIn } from '../../src/federation/paths/stored.ts';
import type { TunnelTrust } from '../../src/federation/paths/tunnel.ts';
import { copyWarnings, detourWarnings } from '../../src/federation/paths/view.ts';
import type { StoreSource } from '../../src/state/store/store.ts';
import { createPathWatchActor } from '../federation/path-watch.ts';
import { proxyLoginBy } from '../gateway/proxy-login.ts';
import { child } from './child.ts';
import type { Foundation } from './foundation.ts';

/**
 * A server's tunnels to its local gateways use the agent's certificate, and refuse the same hosts as
 * its RPC port.
 */
function tunnelTrust({
  plan: { datacenter },
  tls,
  fsm,
  refusalOfPeer,
  host,
}: Foundation): TunnelTrust {
  return {
    host,
    expulsions: () => (fsm ? expulsionsIn(fsm.store.view()) : []),
    material: async () => {
      const { caPem, identity } = tls.configured();
      if (identity === undefined) throw new Error('the agent has no certificate');
      return { caPem, identity };
    },
    refusal: ({ peer }, named) =>
      refusalOfPeer(peer) ??
      (fsm && tunnelRemoval(removedOthers(fsm.store.view(), datacenter), named)),
  };
}

/**
 * Wraps the server's own dials to the primary. A secondary behind an HTTP proxy must reach the
 * primary before its gateway knows where that is, so those dials may use the proxy. A host that is
 * a copy of its datacenter makes none, because it would speak for the original.
 */
export function withFarDials(base: Foundation, choices: () => GatewayChoices): Foundation {
  const isFar = (address: string): boolean => {
    const { datacenter, primaryDatacenter, primary, fallback } = choices();
    return datacenter !== primaryDatacenter && [...primary, ...fallback].includes(address);
  };
  const login = proxyLoginBy(base.bus.postFor('proxy-dial'));
  const world = withSpareProxy(base.clusterWorld, login, isFar);
  const network = base.host?.fenced(world.network, isFar) ?? world.network;
  return { ...base, clusterWorld: { ...world, network } };
}

export function pathWatchSpec(base: Foundation, store: StoreSource): ChildSpec {
  const { plan, clusterWorld, bus, log, views, warnings } = base;
  const { datacenter } = plan;
  warnings.derive('paths', () => detourWarnings(datacenter, views.paths), 'leader');
  warnings.derive('copies', () => copyWarnings(datacenter, views.paths), 'leader');
  const locality = () => localityIn(store.view(), datacenter, base.role.primaryDatacenter);
  warnings.derive('registrations', () => registrationWarnings(locality()), 'leader');
  const logic = createPathWatchActor({
    world: clusterWorld,
    post: bus.postFor('path-watch'),
    log: log.child('path-watch'),
    store,
    trust: tunnelTrust(base),
    datacenter,
    domain: plan.domain.replace(/\.$/, ''),
    publish: base.own('paths'),
  });
  return child('path-watch', logic);
}
