/** Binds the mesh's certificate authority to its owner and the primary's servers. */

import { fromPromise } from 'xstate';
import { connectCaMachine, type Tending } from '../../machines/leader/connect-ca.ts';
import type { ChildSpec } from '../../machines/supervisor.types.ts';
import { PERMISSION_DENIED } from '../../src/acl/errors.ts';
import type { PrimaryEpoch } from '../../src/federation/charter/role.ts';
import { EpochTracker, NO_AUTHORITY } from '../../src/federation/replication/checked-calls.ts';
import { FailureLog } from '../../src/federation/replication/failures.ts';
import { DCSpecificRequest } from '../../src/model/blocks.ts';
import type { IndexedCARoots } from '../../src/model/ca/connect-ca.ts';
import type { RpcCaller } from '../../src/rpc/method.ts';
import { CONNECT_CA_ROOTS } from '../../src/rpc/methods/connect-ca.ts';
import { lacksRootKey, NO_ROOT_KEY } from '../../src/server/ca/authority.ts';
import type { ChangesCa } from '../../src/server/ca/changes.ts';
import { comingRoot } from '../../src/server/ca/handover.ts';
import { lacksIntermediate } from '../../src/server/ca/vault/primary.ts';
import type { StoreSource } from '../../src/state/store/store.ts';
import { onClockSet } from '../../src/world/clock-steps.ts';
import type { Log } from '../../src/world/log/log.ts';
import type { Clock } from '../../src/world/world.ts';
import { child } from '../assembly/child.ts';
import { followStore } from '../federation/store-watch.ts';
import type { ReportCopy } from '../server/copies.ts';
import { publishedCopy } from './replicator.ts';

/**
 * How long the primary may hold the poll of its roots; certificate lifetimes are checked between
 * polls.
 */
const POLL_NANOSECONDS = 600e9;

const NO_RIGHT =
  'for a mesh, give the replication token operator:write; else set connect.enabled = false';
const ROOT_REPLACED =
  'Vault has another root at RootPKIPath than before, which is active now. It is not cross-signed, ' +
  'so services refuse each other until all have it';

export interface ConnectCaDeps extends ChangesCa {
  readonly store: StoreSource;
  readonly clock: Clock;
  readonly epoch: PrimaryEpoch;
  readonly log: Log;
  readonly rpc: RpcCaller;
  readonly reportCopy: ReportCopy;
  readonly datacenter: string;
  readonly primaryDatacenter: string;
  /** Whether it is a fault if the primary has no mesh, or refuses to sign for this datacenter. */
  readonly required: boolean;
}

function createConnectCaActor(deps: ConnectCaDeps): typeof connectCaMachine {
  const { log, reportCopy, changeCa, epoch } = deps;
  const isPrimary = deps.datacenter === deps.primaryDatacenter;
  const what = isPrimary ? 'CA initialization failed' : 'cannot follow the CA of the primary';
  const failures = new FailureLog(deps, `${what} (will retry if still leader)`);
  const epochs = new EpochTracker(deps);
  return connectCaMachine.provide({
    actors: {
      ...(!isPrimary && { published: publishedCopy(reportCopy, 'CA roots') }),
      rootMoved: fromPromise(({ signal }) => whenRootMoved(deps, signal)),
      clockSetBack: fromPromise(({ signal }) => whenClockSet(deps, ['back'], signal)),
      clockSet: fromPromise(({ signal }) => whenClockSet(deps, ['back', 'ahead'], signal)),
      found: fromPromise((): Promise<Tending> => changeCa('found', { epoch })),
      tend: fromPromise(() => changeCa('tend', { epoch })),
      fetch: fromPromise(
        ({ input, signal }: { input: { minIndex: number }; signal: AbortSignal }) =>
          epochs.fetch(input.minIndex, (minIndex) => fetchRoots(deps, minIndex, signal)),
      ),
      adopt: fromPromise(({ input: { roots } }: { input: { roots: IndexedCARoots | null } }) =>
        epochs.apply(0, async () => {
          if (roots !== null) await changeCa('adopt', { epoch, roots });
        }),
      ),
    },
    actions: {
      announceFounded: () => {
        failures.succeeded();
        if (lacksRootKey(deps.store) && comingRoot(deps.store.view()) === '')
          log.warn(`this primary signs no intermediates: ${NO_ROOT_KEY}`);
        else log.info('initialized primary datacenter CA with provider');
      },
      announceChange: (_, { change }) => {
        if (change === 'rotated')
          log.info('CA rotated to new root as the old one has served its time');
        if (change === 'renewed') log.info('generated new intermediate certificate in Vault');
        if (change === 'replaced') log.warn(ROOT_REPLACED);
      },
      reportAdopted: (_, { index }) => {
        // This lists the copy again if the primary had no mesh for this datacenter before.
        reportCopy({ what: 'succeeded', kind: 'CA roots', index });
        failures.succeeded();
      },
      announceRetry: (_, { error }) => {
        // Without a mesh that was asked for, there is nothing that should have been copied.
        const isOff = !deps.required && error.includes(NO_AUTHORITY);
        const isUnwanted = !deps.required && error.includes(PERMISSION_DENIED);
        if (isOff || isUnwanted) reportCopy({ what: 'ended', kind: 'CA roots' });
        else reportCopy({ what: 'failed', kind: 'CA roots', error });
        if (isOff) failures.succeeded();
        else failures.failed(error, isUnwanted ? { remedy: NO_RIGHT } : {});
      },
    },
  });
}

/** The authority as a duty of the leader. */
export function connectCaDuty(deps: ConnectCaDeps): ChildSpec {
  const role = deps.datacenter === deps.primaryDatacenter ? 'primary' : 'secondary';
  return child('connect-ca', createConnectCaActor(deps), { input: { role } });
}

function whenRootMoved({ store }: ConnectCaDeps, signal: AbortSignal): Promise<void> {
  let stop = (): void => {};
  signal.addEventListener('abort', () => stop());
  return new Promise<void>((resolve) => {
    stop = followStore(store, lacksIntermediate, (lacks) => lacks && resolve());
  }).finally(() => stop());
}

function whenClockSet(
  { clock }: ConnectCaDeps,
  directions: readonly ('back' | 'ahead')[],
  signal: AbortSignal,
): Promise<void> {
  let stop = (): void => {};
  signal.addEventListener('abort', () => stop());
  return new Promise<void>((resolve) => {
    stop = onClockSet(clock, (direction) => directions.includes(direction) && resolve());
  }).finally(() => stop());
}

function fetchRoots(
  { rpc, primaryDatacenter }: ConnectCaDeps,
  minIndex: number,
  signal: AbortSignal,
): Promise<IndexedCARoots> {
  const request = DCSpecificRequest.of({
    Datacenter: primaryDatacenter,
    MinQueryIndex: minIndex,
    MaxQueryTime: POLL_NANOSECONDS,
  });
  return rpc.call(CONNECT_CA_ROOTS, request, signal);
}
