/** Runs the phases in which a node is expelled, as a duty of the leader of its datacenter. */

import { type ExpulsionTrait, expulsionMachine } from '../../machines/leader/expulsion.ts';
import type { Post } from '../../machines/routes.ts';
import type { ChildSpec } from '../../machines/supervisor.types.ts';
import { SECOND_MS } from '../../src/base/time.ts';
import type { Publish } from '../../src/base/views.ts';
import { type ExpelPhase, expellingIn, needsSeal } from '../../src/federation/members/expelling.ts';
import type { MembersCaller } from '../../src/server/members/deps.ts';
import { runExpelStep } from '../../src/server/members/expel-steps.ts';
import type { StoreReader } from '../../src/state/store/view.ts';
import { phaseDuty } from './phases.ts';

const GOSSIP_LIMIT = { timeoutMs: 10 * SECOND_MS };

export function expulsionDuty(
  deps: MembersCaller,
  post: Post<'expulsion'>,
  publishWaiting: Publish<string>,
): ChildSpec {
  return phaseDuty<ExpelPhase>(expulsionMachine, {
    store: deps.store,
    log: deps.log,
    runIn,
    step: (attempt) => {
      if (attempt.phase === 'spreading') dropByName(deps, post);
      return runExpelStep(deps, attempt);
    },
    publishWaiting,
  });
}

/**
 * Gossip drops an expelled node by its ID. After a recovery with `peers.json`, nobody here knows the
 * ID of a lost server any more, while other datacenters still list that server as failed.
 */
function dropByName({ store, log }: MembersCaller, post: Post<'expulsion'>): void {
  const expulsion = expellingIn(store.view())?.expulsion;
  if (expulsion?.Role !== 'server' || expulsion.NodeID !== '') return;
  const name = `${expulsion.Node}.${expulsion.Datacenter}`;
  // One try is enough: it is for Consul, which has no `expelled-pruner`.
  post
    .ask('gossip.wan', { type: 'members.force-leave', name, prune: true }, GOSSIP_LIMIT)
    .catch((error) => log.debug('cannot take an expelled server out of the WAN pool', { error }));
}

function runIn(reader: StoreReader) {
  const latest = expellingIn(reader);
  if (latest === null) return null;
  const { expulsion, phase } = latest;
  const traits: ExpulsionTrait[] = needsSeal(expulsion) ? ['if the node needs a seal'] : [];
  return { id: expulsion.ID, phase, traits };
}
