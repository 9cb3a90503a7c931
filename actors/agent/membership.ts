/**
 * Carries out the steps of the `membership` chart: stores expulsions, enrols the node, and works out
 * which nodes gossip must keep out. `membership-reads.ts` reads the record.
 */

import { fromPromise } from 'xstate';
import {
  type Exclusion,
  type MembershipInput,
  membershipMachine,
} from '../../machines/agent/membership.ts';
import type { ChildSpec } from '../../machines/supervisor.types.ts';
import { textOf } from '../../src/base/errors/text.ts';
import { sameValue } from '../../src/base/same-value.ts';
import { proofOf } from '../../src/federation/joining/authority.ts';
import type { ManagedNode } from '../../src/federation/joining/node-folder.ts';
import { knowsGossipKey } from '../../src/federation/members/exposure.ts';
import { expulsionsIn, membersIn } from '../../src/federation/members/records.ts';
import { isUnknownMethod } from '../../src/rpc/errors.ts';
import type { RpcCaller } from '../../src/rpc/method.ts';
import { MEMBERSHIP_ENROL } from '../../src/rpc/methods/membership.ts';
import { listNodes } from '../../src/state/store/read/catalog.ts';
import type { StoreSource } from '../../src/state/store/store.ts';
import type { StoreReader } from '../../src/state/store/view.ts';
import type { RpcParts } from '../assembly/caller-parts.ts';
import { child } from '../assembly/child.ts';
import { type AgentBase, STORE_LIMIT } from '../assembly/foundation.ts';
import { pollServers, waitAtServer, waitAtStore } from './membership-reads.ts';
import { storeNews } from './store-news.ts';

/**
 * The warning comes only after this many failures, because a start needs a few seconds to find its
 * leader.
 */
const QUIET_FAILURES = 10;

export function membershipSpec(
  base: AgentBase,
  node: ManagedNode,
  rpc: Pick<RpcParts, 'pool' | 'router'>,
  store: StoreSource | undefined,
): ChildSpec {
  const log = base.log.child('membership');
  const post = base.bus.postFor('membership');
  const reading = { base, node, rpc };
  const logic = membershipMachine.provide({
    actors: {
      wait: fromPromise(({ input, signal }) =>
        store ? waitAtStore(reading, store, input, signal) : waitAtServer(reading, input, signal),
      ),
      poll: fromPromise(({ input }) => pollServers(reading, input)),
      save: fromPromise(async ({ input: expulsions }) => {
        await post.ask('node-directory', { type: 'expulsions.store', expulsions }, STORE_LIMIT);
        // A blocking query at an expelled server would wait for minutes, and believe its answer.
        rpc.pool.closeTo((peer) => base.refusalOfPeer(peer) !== undefined);
      }),
      enrol: fromPromise(({ signal }) => enrol(base, node, rpc.router.forwarder, signal)),
      nextExclusion: fromPromise(({ input: told, signal }) => {
        const news = (reader?: StoreReader): Exclusion | undefined => {
          const exclusion = exclusionOf(base, node, reader, told);
          return sameValue(exclusion, told) ? undefined : exclusion;
        };
        if (store !== undefined) return storeNews(store, news, signal);
        // On a client agent only a stored expulsion changes the result, and the chart asks again then.
        const found = news();
        return new Promise<Exclusion>((resolve) => found && resolve(found));
      }),
    },
    actions: {
      bar: (_, barred) => {
        post.send('gossip.lan', { type: 'members.bar', ...barred });
        if (store !== undefined) post.send('gossip.wan', { type: 'members.bar', ...barred });
      },
      announceFailure: (_, { error, failures }) => {
        const isNews = failures === QUIET_FAILURES && !isUnknownMethod(textOf(error));
        log[isNews ? 'warn' : 'debug']('cannot confirm that this node is a member', { error });
      },
    },
  });
  const input: MembershipInput = { role: store === undefined ? 'client' : 'server' };
  return child('membership', logic, { input });
}

/** The node proves that it has its key. The row that the leader then writes ends the chart's wait. */
async function enrol(
  base: AgentBase,
  { record }: ManagedNode,
  rpc: RpcCaller,
  signal: AbortSignal,
) {
  const { certPem = '', keyPem = '' } = base.tls.configured().identity ?? {};
  const request = {
    Datacenter: record.datacenter,
    Node: record.node,
    Certificate: certPem,
    CSR: proofOf(keyPem),
    AgentToken: base.tokens.own(),
  };
  await rpc.call(MEMBERSHIP_ENROL, request, signal);
}

/**
 * Gossip refuses the node IDs of expelled nodes. While such a node knows a gossip key in use, it
 * could come back under any name and ID, so servers then admit only the names that they know. All
 * datacenters have the same key, so it does not matter from which one the node was expelled.
 */
function exclusionOf(
  base: AgentBase,
  node: ManagedNode,
  reader: StoreReader | undefined,
  told: Exclusion | null,
): Exclusion {
  const { plan, views } = base;
  const ids = (node.record.expulsions ?? []).flatMap(({ NodeID }) => NodeID || []);
  const byIdOnly = { barred: { ids, admitted: null }, awaitsStore: false };
  const raft = base.raft();
  if (reader === undefined || raft?.leader === undefined) return byIdOnly;
  const isExposed = expulsionsIn(reader).some((one) => knowsGossipKey(one, views.lanKeys));
  if (!isExposed) return byIdOnly;
  // After a start the store is that of the last snapshot, and lacks the members that joined since.
  const isCurrent = Boolean(told?.barred.admitted) || raft.appliedIndex > raft.snapshotIndex;
  if (!isCurrent) return { ...byIdOnly, awaitsStore: true };
  const names = [
    ...membersIn(reader).map(({ name }) => name),
    ...Array.from(listNodes(reader).result, ({ Node }) => Node.toLowerCase()),
  ];
  const admitted = { datacenter: plan.datacenter, names: [...new Set(names)] };
  return { barred: { ids, admitted }, awaitsStore: false };
}
