/** Binds the decision whether this datacenter may become a copy of its primary. */

import { fromPromise } from 'xstate';
import { primaryJoinMachine } from '../../machines/leader/primary-join.ts';
import {
  type AclKind,
  aclDifference,
  REPLICATED_POLICIES,
  REPLICATED_ROLES,
  REPLICATED_TOKENS,
} from '../../src/federation/replication/acl.ts';
import { configDifference } from '../../src/federation/replication/config-entries.ts';
import { FailureLog } from '../../src/federation/replication/failures.ts';
import { reasonOf } from '../../src/rpc/errors.ts';
import type { RpcCaller } from '../../src/rpc/method.ts';
import {
  hasJoined,
  type JoinBoard,
  type Loss,
  lossText,
  recordJoined,
  whenJoined,
} from '../../src/state/fsm/primary-join.ts';
import type { RaftApply } from '../../src/state/fsm/raft-apply.ts';
import { configEntries } from '../../src/state/store/read/small-tables.ts';
import { primaryOf } from './acl-replicators.ts';
import { primaryEntries } from './config-replicator.ts';
import { type ReplicatorDeps, whenTokenIsSet } from './replicator.ts';

export interface PrimaryJoinDeps extends ReplicatorDeps {
  readonly rpc: RpcCaller;
  readonly raftApply: RaftApply;
  readonly board: JoinBoard;
}

export function createPrimaryJoinActor(deps: PrimaryJoinDeps): typeof primaryJoinMachine {
  const { log, primaryDatacenter: primary, board, copies } = deps;
  const text = 'failed to compare with the primary datacenter (will retry if still leader)';
  const failures = new FailureLog(deps, text);
  let wakes = 0;
  const state = deps.acls?.state;
  return primaryJoinMachine.provide({
    actors: {
      retryEarlier: fromPromise(({ signal }) => copies.whenWoken(wakes, signal)),
      compare: fromPromise(async ({ signal }) => {
        wakes = copies.wakes;
        if (hasJoined(deps.store.view(), primary)) return 'joined';
        await whenTokenIsSet(deps, signal);
        return losses(deps, signal);
      }),
      record: fromPromise(() => recordJoined(deps.raftApply, primary)),
      agreed: fromPromise(({ signal }) => whenJoined(deps, primary, true, signal)),
      parted: fromPromise(({ signal }) => whenJoined(deps, primary, false, signal)),
    },
    actions: {
      announceLosses: (_, { losses: own }) => {
        const text = lossText(primary, own);
        board.losses = own;
        state?.held(text);
        copies.stopped({ reason: 'consent', text });
        log.warn(text);
      },
      announceJoined: () => {
        board.losses = [];
        state?.goesOn();
        copies.released('consent');
        failures.succeeded();
      },
      announceRetry: (_, { error }) => {
        state?.failed(error);
        for (const { kind, state: now } of copies.view()) {
          const waitsForJoin = kind !== 'federation states' && kind !== 'CA roots';
          if (waitsForJoin && now !== 'current') copies.failed(kind, error);
        }
        failures.failed(error);
      },
    },
  });
}

/**
 * Data that exists only in this datacenter and would be deleted, and config entries that would be
 * replaced.
 */
async function losses(deps: PrimaryJoinDeps, signal: AbortSignal): Promise<readonly Loss[]> {
  const { rows } = await primaryEntries(deps, 0, signal);
  const local = configEntries(deps.store.view()).result;
  const { gone, changed } = configDifference(rows, local, 0);
  const own = new Set(local.map(({ Kind, Name }) => `${Kind}/${Name}`));
  const replaced = changed.filter(({ Kind, Name }) => own.has(`${Kind}/${Name}`));
  const entries = [...gone, ...replaced].map(({ Kind, Name }) => `${Kind}/${Name}`);
  const found: Loss[] = entries.map((name) => ({ kind: 'config entry', name }));
  if (deps.acls === undefined) return found;
  found.push(...(await ownObjects(deps, REPLICATED_POLICIES, signal)));
  found.push(...(await ownObjects(deps, REPLICATED_ROLES, signal)));
  if (deps.acls.tokens) found.push(...(await ownObjects(deps, REPLICATED_TOKENS, signal)));
  return found;
}

type Version = { readonly ModifyIndex: number; readonly Hash: Uint8Array | null };

async function ownObjects<Listed extends Version, Row extends Version>(
  deps: PrimaryJoinDeps,
  kind: AclKind<Listed, Row>,
  signal: AbortSignal,
): Promise<readonly Loss[]> {
  try {
    const { rows } = await kind.list(primaryOf(deps), 0, signal);
    const { gone } = aclDifference(kind, rows, kind.local(deps.store.view()), 0);
    return gone.map((row) => ({ kind: kind.one, name: kind.title(row) }));
  } catch (cause) {
    throw new Error(`failed to retrieve remote ACL ${kind.many}: ${reasonOf(cause)}`, { cause });
  }
}
