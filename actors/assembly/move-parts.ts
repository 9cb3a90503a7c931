/** The move of a gateway, on a server of `start`: the trial of an address, the warnings, and the leader's duty. */

import type { ChildSpec } from '../../machines/supervisor.types.ts';
import { guardedAll } from '../../src/server/endpoints/index.ts';
import { moveWarnings } from '../../src/server/moves/followers.ts';
import { addressTrialEndpoint } from '../../src/server/moves/methods.ts';
import { proxyLoginBy } from '../gateway/proxy-login.ts';
import { createAddressMovesActor } from '../leader/address-moves.ts';
import { child } from './child.ts';
import type { PortDeps } from './endpoint-deps.ts';
import type { Foundation } from './foundation.ts';
import type { ServerRpcParts } from './rpc-parts.ts';

export function moveDuties(
  base: Foundation,
  rpc: ServerRpcParts,
  given: PortDeps,
): readonly ChildSpec[] {
  const { store, raftApply, clock, datacenter } = given;
  const primary = () => given.replication()?.primary ?? datacenter;
  const proxyLogin = proxyLoginBy(base.bus.postFor('proxy-dial'));
  const trial = addressTrialEndpoint({ store, datacenter, world: base.world, proxyLogin, primary });
  for (const method of guardedAll(given, [trial])) rpc.server.registry.add(method);
  base.warnings.derive(
    'moves',
    () => moveWarnings(store.view(), datacenter, clock.now()),
    'leader',
  );
  const logic = createAddressMovesActor({
    ...{ store, raftApply, clock, datacenter },
    log: base.log.child('address-moves'),
    rpc: given.rpc,
    links: () => base.views.siteLinks,
    token: () => base.tokens.secret('replication'),
  });
  return [child('address-moves', logic)];
}
