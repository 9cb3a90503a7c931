/**
 * Finds out whether this server's group was superseded by a recovery with `peers.json`
 * (`machines/raft/eras.ts`). Raft's own messages usually reveal that. But the recovered group closes all
 * connections of servers that it has expelled, so a server also asks each missing server for its term,
 * on the kind of connection that needs no membership. TLS proves that the answer is from a server of this
 * datacenter which this group has not expelled, and such a server could send the same term through raft.
 */

import type { ChildSpec } from '../../machines/supervisor.types.ts';
import { splitHostPort } from '../../src/base/text/host-port.ts';
import { SECOND_MS } from '../../src/base/time.ts';
import { callInsecure } from '../../src/rpc/client/insecure.ts';
import { MEMBERSHIP_TERM } from '../../src/rpc/methods/membership.ts';
import type { Endpoint } from '../../src/world/world.ts';
import { child } from '../assembly/child.ts';
import type { AgentBase } from '../assembly/foundation.ts';
import { everyBeat } from '../every-beat.ts';

const INTERVAL_MS = 2 * SECOND_MS;

export function recoveryWatchSpec(base: AgentBase): ChildSpec {
  const { clusterWorld, tls, plan, bus } = base;
  const deps = { ...clusterWorld, tls, datacenter: plan.datacenter };
  const post = bus.postFor('recovery-watch');
  const ask = async (server: Endpoint): Promise<void> => {
    const term = await callInsecure(deps, server, MEMBERSHIP_TERM, {});
    if (term > (base.raft()?.term ?? term)) post.send('raft', { type: 'term.learned', term });
  };
  const logic = everyBeat(clusterWorld.clock, {
    intervalMs: INTERVAL_MS,
    // A missing server is usually off. The status reports that, and the next beat asks again.
    run: async () => void (await Promise.allSettled(listMissingServers(base).map(ask))),
    failed: (error) => base.log.error('cannot ask the missing servers for their term', { error }),
  });
  return child('recovery-watch', logic);
}

/**
 * Without a leader, all other servers are asked, so that the lost ones stop before they elect one. A leader
 * asks the silent ones: autopilot never removes a member of `start` from the raft group.
 */
function listMissingServers({ views, raft, nodeId }: AgentBase): readonly Endpoint[] {
  const view = raft();
  if (view === undefined || view.obstacle === 'superseded') return [];
  const isMissing = (id: string): boolean => {
    const known = views.autopilot?.Servers?.[id];
    if (view.role !== 'leader') return view.leader === undefined;
    return (
      known?.Health.Obstacle === 'no-answer' || (known?.Server.NodeStatus ?? 'alive') !== 'alive'
    );
  };
  return view.configuration.servers
    .filter(({ id }) => id !== nodeId && isMissing(id))
    .map(({ address }) => splitHostPort(address))
    .map(({ host, port }) => ({ address: host, port }));
}
