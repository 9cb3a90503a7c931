/** Binds the anti-entropy of the local datacenter's record to the local store and the primary. */

import { fromPromise } from 'xstate';
import {
  federationAntiEntropyMachine,
  type OwnState,
} from '../../machines/leader/federation-anti-entropy.ts';
import { textOf } from '../../src/base/errors/text.ts';
import { GATEWAY_KIND } from '../../src/federation/gateway-addresses.ts';
import { readStandIns } from '../../src/federation/moves/former-addresses.ts';
import { identityConflict } from '../../src/federation/replication/conflict.ts';
import { FailureLog } from '../../src/federation/replication/failures.ts';
import type { CheckServiceNode } from '../../src/model/catalog/catalog.ts';
import {
  FederationState,
  FederationStateRequest,
} from '../../src/model/federation/federation-state.ts';
import type { RpcCaller } from '../../src/rpc/method.ts';
import { FEDERATION_STATE_APPLY } from '../../src/rpc/methods/federation-state.ts';
import { COMMAND_TYPES } from '../../src/state/fsm/command-types.ts';
import type { RaftApply } from '../../src/state/fsm/raft-apply.ts';
import { ROWS } from '../../src/state/rows/table.ts';
import { blockingQuery } from '../../src/state/store/blocking-query.ts';
import { serviceDumpByKind } from '../../src/state/store/read/health.ts';
import { federationState, systemMetadata } from '../../src/state/store/read/small-tables.ts';
import type { StoreSource } from '../../src/state/store/store.ts';
import { goTimeFromUnixMs } from '../../src/wire/msgpack/time.ts';
import type { Log } from '../../src/world/log/log.ts';
import type { Clock, Random } from '../../src/world/world.ts';
import { untilRestarted } from './replicator.ts';

export interface FederationAntiEntropyDeps {
  readonly log: Log;
  readonly clock: Clock;
  readonly random: Random;
  readonly rpc: RpcCaller;
  readonly raftApply: RaftApply;
  /** Rejects when this server is no longer the leader. */
  readonly verifyLeader: () => Promise<void>;
  readonly store: StoreSource;
  /** Whether all servers support federation states. */
  readonly supported: () => boolean;
  readonly datacenter: string;
  readonly primaryDatacenter: string;
  /** Replication token; empty without ACLs. */
  readonly token: () => string;
}

export function createFederationAntiEntropyActor(
  deps: FederationAntiEntropyDeps,
): typeof federationAntiEntropyMachine {
  const { log } = deps;
  const failures = new FailureLog(deps, 'error performing anti-entropy sync of federation state');
  return federationAntiEntropyMachine.provide({
    actors: {
      read: fromPromise(({ input, signal }: { input: { minIndex: number }; signal: AbortSignal }) =>
        readOwn(deps, input.minIndex, signal),
      ),
      write: fromPromise(({ input }: { input: { gateways: readonly CheckServiceNode[] } }) =>
        writeOwn(deps, input.gateways),
      ),
    },
    actions: {
      announceSkipped: () =>
        log.debug('federation state anti-entropy sync skipped; already up to date'),
      announceSynced: () => {
        failures.succeeded();
        log.info('federation state anti-entropy synced');
      },
      announceFailure: (_, { error }) => failures.failed(error),
    },
  });
}

async function readOwn(
  deps: FederationAntiEntropyDeps,
  minQueryIndex: number,
  signal: AbortSignal,
): Promise<OwnState> {
  if (!deps.supported()) await untilRestarted();
  try {
    await deps.verifyLeader();
    const { index, result } = await blockingQuery(
      deps,
      { minQueryIndex, maxQueryTimeMs: 0, signal },
      (reader) => {
        const record = federationState(reader, deps.datacenter);
        const gateways = serviceDumpByKind(reader, GATEWAY_KIND);
        const standIns = readStandIns(reader, deps.datacenter);
        // A primary that is refused may lack the record. It needs it to reach this datacenter.
        const isRefused = identityConflict(reader, deps) !== null;
        const refusedAt = isRefused ? systemMetadata(reader, ROWS.followed.name).index : 0;
        return {
          index: Math.max(record.index, gateways.index, standIns.index, refusedAt),
          result: {
            record: isRefused ? null : record.result,
            gateways: [...gateways.result, ...standIns.result],
          },
        };
      },
    );
    return { index, ...result, nowMs: deps.clock.monotonic() };
  } catch (cause) {
    throw wrapped(cause);
  }
}

async function writeOwn(
  deps: FederationAntiEntropyDeps,
  gateways: readonly CheckServiceNode[],
): Promise<void> {
  const request = FederationStateRequest.of({
    Op: 'upsert',
    State: FederationState.of({
      Datacenter: deps.datacenter,
      // As in Go: no gateways are a nil slice; peers treat nil and an empty slice as different.
      MeshGateways: gateways.length === 0 ? null : gateways,
      UpdatedAt: goTimeFromUnixMs(deps.clock.now()),
    }),
  });
  try {
    if (deps.datacenter === deps.primaryDatacenter) {
      await deps.raftApply(COMMAND_TYPES.FederationState, FederationStateRequest, request);
    } else {
      await deps.rpc.call(FEDERATION_STATE_APPLY, { ...request, Token: deps.token() });
    }
  } catch (cause) {
    throw wrapped(cause);
  }
}

function wrapped(cause: unknown): Error {
  const text = textOf(cause);
  return new Error(`error performing federation state anti-entropy sync: ${text}`, { cause });
}
