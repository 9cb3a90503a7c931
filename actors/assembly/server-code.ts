/** All that the assembly of an agent needs on servers only. A client agent loads none of it. */

import { fitCheck } from '../../src/server/quota/fit.ts';
import { Fsm } from '../../src/state/fsm/fsm.ts';
import { AmendedStore } from '../../src/state/store/amended-store.ts';
import { Store } from '../../src/state/store/store.ts';
import type { Foundation } from './foundation.ts';
import { openServerHistory } from './history-parts.ts';

export { ownHost } from '../../src/federation/paths/own-host.ts';
export { findPermitObstacle } from '../../src/server/members/clearing.ts';
export { watchFollowedLists } from '../../src/server/sites/followed-lists.ts';
export { ownGatewaySpec } from '../gateway/own-gateway.ts';
export { refuseLogOfConsul } from '../raft/foreign-log.ts';
export { serverCertificateSpecs } from '../server/server-certificate.ts';
export { historyWriterSpec } from './history-parts.ts';
export { serveRelays } from './relay-parts.ts';
export { serverParts } from './server-parts.ts';
export { serveAgentCalls } from './site-agent-parts.ts';

/** The state machine with its empty store, and the history that observes it. */
export function serverState({
  plan,
  world,
  log,
  memory,
}: Pick<Foundation, 'plan' | 'world' | 'log' | 'memory'>) {
  const requireFit = memory && fitCheck(memory, world.clock);
  const store = new Store();
  const history = openServerHistory(plan, world, log, store);
  const fsm = new Fsm({ log: log.child('fsm'), store, requireFit, observer: history?.capture });
  const ofGroup = new AmendedStore(store);
  const ofPeers = new AmendedStore(ofGroup);
  return { fsm, history, rights: { ofGroup, ofPeers, all: new AmendedStore(ofPeers) } };
}
