/**
 * Reads the membership record for the `membership` chart: a server from its store, a client agent by
 * RPC. Each read compares the record with the node's own key and its stored expulsions.
 */

import type { Finding, Poll, Wait } from '../../machines/agent/membership.ts';
import { NS_PER_MS, SECOND_MS } from '../../src/base/time.ts';
import { spkiOf } from '../../src/federation/joining/authority.ts';
import type { ManagedNode } from '../../src/federation/joining/node-folder.ts';
import { digestOf } from '../../src/federation/members/digest.ts';
import {
  membershipOf,
  mergedExpulsions,
  newExpulsions,
} from '../../src/federation/members/records.ts';
import { type Membership, MembershipRequest } from '../../src/model/federation/membership.ts';
import { MEMBERSHIP_READ } from '../../src/rpc/methods/membership.ts';
import { blockingQuery } from '../../src/state/store/blocking-query.ts';
import type { StoreSource } from '../../src/state/store/store.ts';
import { within } from '../../src/world/within.ts';
import type { RpcParts } from '../assembly/caller-parts.ts';
import type { Foundation } from '../assembly/foundation.ts';

const ANSWER_LIMIT_MS = 3 * SECOND_MS;

interface Reading {
  readonly base: Foundation;
  readonly node: ManagedNode;
  readonly rpc: Pick<RpcParts, 'pool' | 'router'>;
}

/** The digest by which the membership record and expulsions name this node's key. */
export function ownKey({ tls }: Pick<Foundation, 'tls'>): string {
  const { identity } = tls.configured();
  return identity === undefined ? '' : digestOf(spkiOf(identity.certPem));
}

export async function waitAtStore(
  reading: Reading,
  store: StoreSource,
  wait: Wait,
  signal: AbortSignal,
): Promise<Finding> {
  const { world, plan } = reading.base;
  const options = { minQueryIndex: wait.index, maxQueryTimeMs: wait.waitMs, signal };
  const { index, result } = await blockingQuery({ ...world, store }, options, (reader) =>
    membershipOf(reader, plan.node.name),
  );
  return findingOf(reading, { ...result, Index: index, KnownLeader: true });
}

export async function waitAtServer(
  reading: Reading,
  { index, waitMs }: Wait,
  signal: AbortSignal,
): Promise<Finding> {
  const request = requestOf(reading, { MinQueryIndex: index, MaxQueryTime: waitMs * NS_PER_MS });
  const answer = await reading.rpc.router.forwarder.call(MEMBERSHIP_READ, request, signal);
  return findingOf(reading, answer);
}

/** The answer with the highest index counts, with the expulsions that any of the servers knows. */
export async function pollServers(reading: Reading, { servers, first }: Poll): Promise<Finding> {
  const { rpc, base } = reading;
  const known = rpc.router.view().datacenters[0]?.servers ?? [];
  // The router prefers the first server, at which the node has waited.
  const other = 1 + (base.world.random.uint32() % Math.max(1, known.length - 1));
  const answers = await Promise.allSettled(
    (servers === 'all' ? known : known.slice(other, other + 1)).map((server) =>
      within(base.world.clock, ANSWER_LIMIT_MS, (signal) =>
        rpc.pool.call(server, MEMBERSHIP_READ, requestOf(reading, {}), { signal }),
      ),
    ),
  );
  const all = [
    ...(first ? [first] : []),
    ...answers.flatMap((one) => (one.status === 'fulfilled' ? findingOf(reading, one.value) : [])),
  ];
  const [latest] = all.toSorted((a, b) => b.index - a.index);
  if (latest === undefined) throw new Error('no server has answered');
  return { ...latest, added: all.map(({ added }) => added).reduce(mergedExpulsions) };
}

function requestOf({ base: { plan } }: Reading, options: Partial<MembershipRequest>) {
  const asked = { Datacenter: plan.datacenter, Node: plan.node.name, AllowStale: true };
  return MembershipRequest.of({ ...asked, ...options });
}

function findingOf(
  { base, node }: Reading,
  found: Pick<Membership, 'Key' | 'Expulsions' | 'Index' | 'KnownLeader'>,
): Finding {
  return {
    index: found.Index,
    isListed: found.Key === ownKey(base),
    added: newExpulsions(node.record.expulsions ?? [], found.Expulsions),
    hasLeader: found.KnownLeader,
  };
}
