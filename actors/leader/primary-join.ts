/** Binds the decision whether this datacenter may become a copy of its primary. */

import { fromPromise } from 'xstate';
import { primaryJoinMachine } from '../../machines/leader/primary-join.ts';
import type { Look } from '../../src/base/look.ts';
import type { Publish } from '../../src/base/views.ts';
import { storedCharter } from '../../src/federation/charter/charter.ts';
import { fault } from '../../src/federation/problems/found.ts';
import {
  type AclKind,
  aclDifference,
  REPLICATED_POLICIES,
  REPLICATED_ROLES,
  REPLICATED_TOKENS,
} from '../../src/federation/replication/acl.ts';
import {
  configDifference,
  configEntryKey,
} from '../../src/federation/replication/config-entries.ts';
import {
  ConflictLog,
  identityConflict,
  refusalOfPrimary,
} from '../../src/federation/replication/conflict.ts';
import { stopText } from '../../src/federation/replication/copies.ts';
import { FailureLog } from '../../src/federation/replication/failures.ts';
import {
  hasCopiedEntries,
  secondarySince,
  wereChangedSince,
} from '../../src/federation/replication/unrecorded-copy.ts';
import { DCSpecificRequest } from '../../src/model/blocks.ts';
import { reasonOf } from '../../src/rpc/errors.ts';
import type { RpcCaller } from '../../src/rpc/method.ts';
import { CONNECT_CA_ROOTS } from '../../src/rpc/methods/connect-ca.ts';
import { FEDERATION_STATE_LIST } from '../../src/rpc/methods/federation-state.ts';
import { hasOwnRoot } from '../../src/server/ca/authority.ts';
import {
  hasJoined,
  type Loss,
  NOT_COMPARED,
  recordJoined,
  whenRecorded,
} from '../../src/state/fsm/primary-join.ts';
import type { RaftApply } from '../../src/state/fsm/raft-apply.ts';
import { policies as policiesOf } from '../../src/state/store/read/acl.ts';
import { configEntries } from '../../src/state/store/read/small-tables.ts';
import type { StoreReader } from '../../src/state/store/view.ts';
import type { GoTime } from '../../src/wire/msgpack/time.ts';
import { pauseUnless } from '../../src/world/pause.ts';
import { anySignal } from '../../src/world/signals.ts';
import { primaryOf } from './acl-replicators.ts';
import { primaryEntries } from './config-replicator.ts';
import { type ReplicatorDeps, requireToken } from './replicator.ts';

/** Time between questions to a primary that is refused. */
const PROBE_PAUSE_MS = 3000;

/** The losses that a message names; the command lists all of them. */
const LOSSES_NAMED_MAX = 10;

export interface PrimaryJoinDeps extends ReplicatorDeps {
  readonly datacenter: string;
  /** Checks the origin of each answer. */
  readonly rpc: RpcCaller;
  /** Does not. Its answers are only shown to operators. */
  readonly unchecked: RpcCaller;
  readonly raftApply: RaftApply;
  readonly publishLosses: Publish<Look<readonly Loss[]>>;
}

export function createPrimaryJoinActor(deps: PrimaryJoinDeps): typeof primaryJoinMachine {
  const { log, primaryDatacenter: primary, publishLosses, reportCopy } = deps;
  const text = 'failed to compare with the primary datacenter (will retry if still leader)';
  const failures = new FailureLog(deps, text);
  const conflicts = new ConflictLog(log);
  const isRefused = (reader: StoreReader): boolean => identityConflict(reader, deps) !== null;
  return primaryJoinMachine.provide({
    actors: {
      compare: fromPromise(async ({ signal }) => {
        if (isRefused(deps.store.view())) return 'refused';
        if (hasJoined(deps.store.view(), primary)) return 'joined';
        await requireToken(deps);
        return (await wasCopyBefore(deps, signal)) ? [] : losses(deps, signal);
      }),
      record: fromPromise(() => recordJoined(deps.raftApply, primary)),
      agreed: fromPromise(({ signal }) =>
        whenRecorded(deps, (reader) => isRefused(reader) || hasJoined(reader, primary), signal),
      ),
      parted: fromPromise(({ signal }) =>
        whenRecorded(deps, (reader) => isRefused(reader) || !hasJoined(reader, primary), signal),
      ),
      resolved: fromPromise(async ({ signal }) => {
        const done = new AbortController();
        void probe(deps, anySignal(signal, done.signal));
        await whenRecorded(deps, (reader) => !isRefused(reader), signal);
        done.abort();
      }),
    },
    actions: {
      reportConflict: () => {
        const conflict = identityConflict(deps.store.view(), deps);
        conflicts.report(conflict === null ? [] : [conflict]);
        const refusal = refusalOfPrimary(deps.store.view(), deps);
        if (refusal === null) {
          reportCopy({ what: 'released', reason: 'identity' });
          return;
        }
        const stop = {
          reason: 'identity',
          fault: fault('copy.stopped.identity', refusal),
        } as const;
        reportCopy({ what: 'stopped', stop });
      },
      announceLosses: (_, { losses: own }) => {
        const named = own.slice(0, LOSSES_NAMED_MAX).map(({ kind, name }) => `${kind} ${name}`);
        const fields = {
          datacenter: deps.datacenter,
          source: primary,
          losses: named,
          total: own.length,
        };
        const stop = { reason: 'consent', fault: fault('copy.stopped.consent', fields) } as const;
        publishLosses({ found: own });
        reportCopy({ what: 'stopped', stop });
        log.warn(stopText(stop));
      },
      announceJoined: () => {
        publishLosses(NOT_COMPARED);
        reportCopy({ what: 'released', reason: 'consent' });
        failures.succeeded();
      },
      announceRetry: (_, { error }) => {
        publishLosses({ unknown: error });
        reportCopy({ what: 'join failed', error });
        failures.failed(error);
      },
    },
  });
}

/**
 * Asks a refused primary until `signal` is aborted. An answer of the known primary, or of one that
 * an operator has restored, ends the conflict in the store. Failures only mean that it lasts.
 */
async function probe(deps: PrimaryJoinDeps, signal: AbortSignal): Promise<void> {
  const { rpc, clock, primaryDatacenter: Datacenter } = deps;
  let seen: Look<readonly Loss[]> = NOT_COMPARED;
  while (!signal.aborted) {
    if ('unknown' in seen) {
      seen = await losses({ ...deps, rpc: deps.unchecked }, signal).then(
        (found) => ({ found }),
        (error: unknown) => ({ unknown: reasonOf(error) }),
      );
      if (signal.aborted) return;
      deps.publishLosses(seen);
    }
    // The roots need no token, but exist only with a mesh.
    await rpc.call(CONNECT_CA_ROOTS, DCSpecificRequest.of({ Datacenter }), signal).catch(() => {
      const request = DCSpecificRequest.of({ Datacenter, Token: deps.token() });
      return rpc.call(FEDERATION_STATE_LIST, request, signal).catch(() => {});
    });
    await pauseUnless(signal, clock, PROBE_PAUSE_MS);
  }
}

/** Whether a version that did not record the join has made this datacenter a copy. */
async function wasCopyBefore(deps: PrimaryJoinDeps, signal: AbortSignal): Promise<boolean> {
  const { store, rpc, datacenter, primaryDatacenter: Datacenter } = deps;
  const since = secondarySince(store.view(), Datacenter);
  if (since === undefined || hasOwnRoot(store)) return false;
  const policies = policiesOf(store.view());
  if (policies.index > since) return true;
  // Policies of an earlier time are the datacenter's own.
  if (policies.result.length > 0) return false;
  if (hasCopiedEntries(store.view(), since)) return true;
  const { gone, replaced } = await entryLosses(deps, signal);
  if (gone.length > 0) return false;
  const request = DCSpecificRequest.of({ Datacenter, Token: deps.token(), AllowStale: true });
  const { States } = await rpc.call(FEDERATION_STATE_LIST, request, signal);
  const own = States?.find((state) => state.Datacenter === datacenter);
  return own !== undefined && wereChangedSince(replaced, own.CreateIndex);
}

/** Local entries that the primary lacks, and its entries that differ from local ones. */
async function entryLosses(deps: PrimaryJoinDeps, signal: AbortSignal) {
  const { rows } = await primaryEntries(deps, 0, signal);
  const local = configEntries(deps.store.view()).result;
  const { gone, changed } = configDifference(rows, local, 0);
  const own = new Set(local.map(configEntryKey));
  return { gone, replaced: changed.filter((entry) => own.has(configEntryKey(entry))) };
}

/**
 * Data that exists only in this datacenter and would be deleted, and config entries that would be
 * replaced.
 */
async function losses(deps: PrimaryJoinDeps, signal: AbortSignal): Promise<readonly Loss[]> {
  const { gone, replaced } = await entryLosses(deps, signal);
  const entries = [...gone, ...replaced].map(({ Kind, Name }) => `${Kind}/${Name}`);
  const found: Loss[] = entries.map((name) => ({ kind: 'config entry', name }));
  if (deps.acls === undefined) return found;
  found.push(...(await ownObjects(deps, REPLICATED_POLICIES, signal)));
  found.push(...(await ownObjects(deps, REPLICATED_ROLES, signal)));
  if (deps.acls.tokens) found.push(...(await ownObjects(deps, REPLICATED_TOKENS, signal)));
  return found;
}

type Version = {
  readonly ModifyIndex: number;
  readonly Hash: Uint8Array | null;
  readonly CreateTime?: GoTime;
};

async function ownObjects<Listed extends Version, Row extends Version>(
  deps: PrimaryJoinDeps,
  kind: AclKind<Listed, Row>,
  signal: AbortSignal,
): Promise<readonly Loss[]> {
  try {
    const { rows } = await kind.list(primaryOf(deps), 0, signal);
    const view = deps.store.view();
    const local = kind.local(view);
    const { gone, changed } = aclDifference(kind, rows, local, 0);
    const { aheadUntilMs } = storedCharter(view);
    // After a forced move, the primary may also lack changes and deletions.
    const undone = aheadUntilMs === undefined ? [] : changed;
    const byId = new Map(local.map((row) => [kind.id(row), row]));
    const replaced = undone.flatMap((row) => byId.get(kind.id(row)) ?? []);
    const revived = undone
      .filter((row) => !byId.has(kind.id(row)))
      .filter(({ CreateTime: at }) => at && at.unixSeconds * 1000 < (aheadUntilMs ?? 0))
      .map((row) => `${kind.id(row)} (deleted here; it would be valid again)`);
    const names = [...[...gone, ...replaced].map(kind.title), ...revived];
    return names.map((name) => ({ kind: kind.one, name }));
  } catch (cause) {
    throw new Error(`failed to retrieve remote ACL ${kind.many}: ${reasonOf(cause)}`, { cause });
  }
}
