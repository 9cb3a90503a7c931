/**
 * Copies the policies, roles and global tokens of the primary datacenter, with one replicator for
 * each kind.
 */

import type { replicatorMachine } from '../../machines/leader/replicator.ts';
import type { CopyReporter } from '../../machines/routes/replication.ts';
import type { ChildSpec } from '../../machines/supervisor.types.ts';
import {
  type AclKind,
  aclDifference,
  type PrimaryAcls,
  REPLICATED_POLICIES,
  REPLICATED_ROLES,
  REPLICATED_TOKENS,
} from '../../src/federation/replication/acl.ts';
import {
  hasAllLinks,
  type Linking,
  waitForLinks,
} from '../../src/federation/replication/acl-links.ts';
import {
  type RowsToWrite,
  replicationWrites,
} from '../../src/federation/replication/acl-writes.ts';
import { reasonOf } from '../../src/rpc/errors.ts';
import type { RpcCaller } from '../../src/rpc/method.ts';
import type { RaftApply } from '../../src/state/fsm/raft-apply.ts';
import { child } from '../assembly/child.ts';
import type { Bus } from '../bus.ts';
import { copyReporter } from '../server/copies.ts';
import {
  type AclReplication,
  createReplicatorActor,
  type ReplicatorDeps,
  whenReplaceable,
  writeInTurn,
} from './replicator.ts';

/** Pauses after failures: 2, 4, 8 … 64 s (Consul's). */
const PAUSES = { pauseFirstMs: 2000, pauseMostMs: 64_000 };

export interface AclReplicatorDeps extends ReplicatorDeps {
  readonly rpc: RpcCaller;
  readonly raftApply: RaftApply;
  readonly acls: AclReplication;
}

/** Duties of the leader of a secondary datacenter. */
export function aclReplicators(
  bus: Pick<Bus, 'postFor'>,
  deps: Omit<AclReplicatorDeps, 'reportCopy'>,
): readonly ChildSpec[] {
  const replicator = <Listed extends Version, Row extends Version>(
    name: CopyReporter,
    kind: AclKind<Listed, Row>,
  ): ChildSpec => {
    const reportCopy = copyReporter(bus, deps.clock, name);
    return child(name, createAclReplicatorActor({ ...deps, reportCopy }, kind), { input: PAUSES });
  };
  return [
    replicator('acl-policy-replicator', REPLICATED_POLICIES),
    replicator('acl-role-replicator', REPLICATED_ROLES),
    ...(deps.acls.tokens ? [replicator('acl-token-replicator', REPLICATED_TOKENS)] : []),
  ];
}

type Version = Linking & { readonly ModifyIndex: number; readonly Hash: Uint8Array | null };

function createAclReplicatorActor<Listed extends Version, Row extends Version>(
  deps: AclReplicatorDeps,
  kind: AclKind<Listed, Row>,
): typeof replicatorMachine {
  return createReplicatorActor<Listed>(deps, {
    kind: kind.many,
    permitted: (signal) => whenReplaceable(deps, signal),
    fetch: (minIndex, signal) =>
      trying(`failed to retrieve remote ACL ${kind.many}`, () =>
        kind.list(primaryOf(deps), minIndex, signal),
      ),
    apply: (rows, lastIndex, signal) => apply(deps, kind, { rows, lastIndex, signal }),
  });
}

export function primaryOf({
  rpc,
  primaryDatacenter: datacenter,
  token,
}: Pick<AclReplicatorDeps, 'rpc' | 'primaryDatacenter' | 'token'>): PrimaryAcls {
  return { rpc, datacenter, token: token() };
}

interface Round<Listed> {
  readonly rows: readonly Listed[];
  readonly lastIndex: number;
  readonly signal: AbortSignal;
}

async function apply<Listed extends Version, Row extends Version>(
  deps: AclReplicatorDeps,
  kind: AclKind<Listed, Row>,
  { rows, lastIndex, signal }: Round<Listed>,
): Promise<void> {
  const local = kind.local(deps.store.view());
  const { gone, changed } = aclDifference(kind, rows, local, lastIndex);
  const whole = await trying(`failed to retrieve ACL ${kind.one} updates`, async () =>
    changed.length === 0 ? [] : kind.whole(primaryOf(deps), changed, signal),
  );
  const write = (rows: RowsToWrite<Row>) =>
    trying(`Failed to apply ${kind.one} changes`, () =>
      writeInTurn(replicationWrites(kind, rows), { clock: deps.clock, signal }, (one) =>
        deps.raftApply(one.type, one.codec, one.request),
      ),
    );
  // A change of an existing row may withdraw a right, and so waits for nothing.
  const [view, existing] = [deps.store.view(), new Set(local.map(kind.id))];
  const { ready = [], early = [] } = Object.groupBy(whole, (row) =>
    existing.has(kind.id(row)) || hasAllLinks(view, row) ? 'ready' : 'early',
  );
  await write({ gone, changed: ready, local });
  if (early.length === 0) return;
  await waitForLinks(deps, early, signal);
  await write({ gone: [], changed: early, local: [] });
}

async function trying<Result>(what: string, work: () => Promise<Result>): Promise<Result> {
  try {
    return await work();
  } catch (cause) {
    throw new Error(`${what}: ${reasonOf(cause)}`, { cause });
  }
}
