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
import { expelledText } from '../../src/federation/members/check.ts';
import { knowsGossipKey } from '../../src/federation/members/exposure.ts';
import {
  digestOf,
  expulsionsIn,
  keyOf,
  memberIn,
  membershipIndex,
  membersIn,
  mergedExpulsions,
} from '../../src/federation/members/records.ts';
import { type Membership, MembershipRequest } from '../../src/model/membership.ts';
import { isUnknownMethod } from '../../src/rpc/errors.ts';
import type { RpcCaller } from '../../src/rpc/method.ts';
import { MEMBERSHIP_ENROL, MEMBERSHIP_READ } from '../../src/rpc/methods/membership.ts';
import { blockingQuery } from '../../src/state/store/blocking-query.ts';
import { listNodes } from '../../src/state/store/index.ts';
import type { StoreSource } from '../../src/state/store/store.ts';
import type { StoreReader } from '../../src/state/store/view.ts';
import { pauseUnless } from '../../src/world/pause.ts';
import { child } from '../assembly/child.ts';
import type { AgentBase } from '../assembly/foundation.ts';

/** Longest wait of a server for a change. The gossip key and the catalog are read again after it. */
const LOOK_MS = 2 * SECOND_MS;
const PAUSE_MS = 20;
const RETRY_FIRST_MS = 100;
const RETRY_MOST_MS = 5 * SECOND_MS;
/** A start needs a few seconds to find its leader, which is not worth a warning. */
const QUIET_FAILURES = 10;

type Found = Pick<Membership, 'Key' | 'Expulsions' | 'Index'>;

export function membershipSpec(
  base: AgentBase,
  node: ManagedNode,
  rpc: RpcCaller,
  store: StoreSource | undefined,
): ChildSpec {
  const log = base.log.child('membership');
  const post = base.bus.postFor('membership');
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
    const found = await (store === undefined
      ? askServers(node, rpc, seen.index, signal)
      : readStore(base, store, seen.index, signal));
    const before = node.record.expulsions ?? [];
    const expulsions = mergedExpulsions(before, found.Expulsions);
    if (expulsions !== before) await node.change({ expulsions });
    tellGossip();
    if (found.Key !== ownKey(base)) await enrol(base, node, rpc, signal);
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

function askServers(node: ManagedNode, rpc: RpcCaller, MinQueryIndex: number, signal: AbortSignal) {
  const { datacenter: Datacenter, node: Node } = node.record;
  const request = MembershipRequest.of({ Datacenter, Node, MinQueryIndex, AllowStale: true });
  return rpc.call(MEMBERSHIP_READ, request, signal);
}

async function readStore(
  { world, plan }: AgentBase,
  store: StoreSource,
  minQueryIndex: number,
  signal: AbortSignal,
): Promise<Found> {
  const read = (reader: StoreReader) => {
    const member = memberIn(reader, plan.node.name);
    const result = { Key: member ? keyOf(member) : '', Expulsions: expulsionsIn(reader) };
    return { index: membershipIndex(reader, plan.node.name), result };
  };
  const options = { minQueryIndex, maxQueryTimeMs: LOOK_MS, signal };
  const { index, result } = await blockingQuery({ ...world, store }, options, read);
  return { ...result, Index: index };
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
  const expelled = record.expulsions?.find(({ Key }) => Key === ownKey(base));
  if (expelled !== undefined) throw new Error(expelledText(expelled));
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
