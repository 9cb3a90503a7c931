/**
 * Follows the membership record on every node: has the node recorded if it is not, keeps the
 * expulsions in its directory, and tells gossip whom to keep out.
 */

import { fromPromise } from 'xstate';
import { periodicDutyMachine } from '../../machines/leader/periodic-duty.ts';
import type { Barred } from '../../machines/routes/gossip.ts';
import type { ChildSpec } from '../../machines/supervisor.types.ts';
import { textOf } from '../../src/base/errors/text.ts';
import { sameValue } from '../../src/base/same-value.ts';
import { doubledPauseMs, SECOND_MS } from '../../src/base/time.ts';
import { proofOf, spkiOf } from '../../src/federation/joining/authority.ts';
import type { ManagedNode } from '../../src/federation/joining/node-folder.ts';
import { knowsGossipKey } from '../../src/federation/members/exposure.ts';
import {
  digestOf,
  expulsionsIn,
  membersIn,
  mergedExpulsions,
} from '../../src/federation/members/records.ts';
import { isUnknownMethod } from '../../src/rpc/errors.ts';
import type { RpcCaller } from '../../src/rpc/method.ts';
import { MEMBERSHIP_ENROL } from '../../src/rpc/methods/membership.ts';
import { listNodes } from '../../src/state/store/index.ts';
import type { StoreSource } from '../../src/state/store/store.ts';
import { pauseUnless } from '../../src/world/pause.ts';
import { child } from '../assembly/child.ts';
import type { AgentBase } from '../assembly/foundation.ts';
import type { RpcParts } from '../assembly/rpc-parts.ts';
import { clientRead, storeRead } from './membership-reads.ts';

const PAUSE_MS = 20;
const RETRY_FIRST_MS = 100;
const RETRY_MOST_MS = 5 * SECOND_MS;
/** A start needs a few seconds to find its leader, which is not worth a warning. */
const QUIET_FAILURES = 10;

export function membershipSpec(
  base: AgentBase,
  node: ManagedNode,
  rpc: Pick<RpcParts, 'pool' | 'router'>,
  store: StoreSource | undefined,
): ChildSpec {
  const log = base.log.child('membership');
  const post = base.bus.postFor('membership');
  const read = store === undefined ? clientRead(base, rpc) : storeRead(base, store);
  const seen = { index: 0, failures: 0, barred: { ids: [], admitted: null } as Barred };
  const tellGossip = (): void => {
    const barred = barredNow(base, node, store);
    if (sameValue(barred, seen.barred)) return;
    seen.barred = barred;
    post.send('gossip.lan', { type: 'members.bar', ...barred });
    if (store !== undefined) post.send('gossip.wan', { type: 'members.bar', ...barred });
  };
  const look = async (signal: AbortSignal): Promise<void> => {
    tellGossip();
    const found = await read(seen.index, signal);
    const before = node.record.expulsions ?? [];
    const expulsions = mergedExpulsions(before, found.Expulsions);
    if (expulsions !== before) {
      await node.change({ expulsions });
      // A blocking query at an expelled server would wait for minutes, and believe its answer.
      rpc.pool.closeTo((peer) => base.refusalOfPeer(peer) !== undefined);
    }
    tellGossip();
    if (found.Key !== ownKey(base)) await enrol(base, node, rpc.router.forwarder, signal);
    seen.index = found.Index;
    seen.failures = 0;
  };
  const run = ({ signal }: { readonly signal: AbortSignal }): Promise<void> =>
    look(signal).catch(async (error: unknown) => {
      // A store that was rebuilt has other indexes.
      seen.index = 0;
      seen.failures += 1;
      const isNews = seen.failures === QUIET_FAILURES && !isUnknownMethod(textOf(error));
      log[isNews ? 'warn' : 'debug']('cannot confirm that this node is a member', { error });
      const pauseMs = doubledPauseMs(seen.failures, RETRY_FIRST_MS, RETRY_MOST_MS);
      await pauseUnless(signal, base.world.clock, pauseMs);
    });
  const logic = periodicDutyMachine.provide({ actors: { run: fromPromise(run) } });
  return child('membership', logic, { input: { intervalMs: PAUSE_MS } });
}

const OWN_KEYS = new WeakMap<object, string>();

function ownKey({ tls }: AgentBase): string {
  const { identity } = tls.configured();
  if (identity === undefined) return '';
  if (!OWN_KEYS.has(identity)) OWN_KEYS.set(identity, digestOf(spkiOf(identity.certPem)));
  return OWN_KEYS.get(identity) ?? '';
}

/** The row then wakes the wait for a change. */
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

/** While an expelled node knows the gossip key, it could come back under any name and node ID. */
function barredNow(base: AgentBase, node: ManagedNode, store: StoreSource | undefined): Barred {
  const { plan, views } = base;
  const ids = (node.record.expulsions ?? []).flatMap(({ NodeID }) => NodeID || []);
  const raft = base.raft();
  // After a start the store is that of the last snapshot, and lacks the members since.
  const isCurrent = raft?.leader !== undefined && raft.appliedIndex > raft.snapshotIndex;
  const view = store?.view();
  const isExposed =
    view !== undefined &&
    expulsionsIn(view).some(
      (one) => one.Datacenter === plan.datacenter && knowsGossipKey(one, views.lanKeys),
    );
  if (!isExposed || !isCurrent) return { ids, admitted: null };
  const names = [
    ...membersIn(view).map(({ name }) => name),
    ...Array.from(listNodes(view).result, ({ Node }) => Node.toLowerCase()),
  ];
  return { ids, admitted: { datacenter: plan.datacenter, names: [...new Set(names)] } };
}
