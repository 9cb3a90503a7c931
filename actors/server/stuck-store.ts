/** Binds the chart `stuck-store` to this server's disk, to its peers and its hub, and to the rights that it amends. */

import { fromCallback, fromPromise } from 'xstate';
import { stuckStoreMachine } from '../../machines/server/stuck-store.ts';
import { MINUTE_MS, NS_PER_MS, SECOND_MS } from '../../src/base/time.ts';
import { hubIn } from '../../src/federation/sites/records.ts';
import { HubDevicesQuery } from '../../src/model/withdrawals/hub-devices.ts';
import type { RpcCaller } from '../../src/rpc/method.ts';
import { WITHDRAWAL_DEVICES } from '../../src/rpc/methods/withdrawals.ts';
import type { PeeringsView } from '../../src/server/peering/view.ts';
import { listAmendments, listDeviceGroups } from '../../src/server/withdrawals/unstored.ts';
import type { RaftView } from '../../src/state/consensus.ts';
import type { AmendedStore } from '../../src/state/store/amended-store.ts';
import { onBeats } from '../../src/world/beats.ts';
import type { Log } from '../../src/world/log/log.ts';
import type { Clock } from '../../src/world/world.ts';

const WAIT_MS = 10 * MINUTE_MS;

export interface StuckStoreDeps {
  readonly datacenter: string;
  readonly rights: AmendedStore;
  readonly raft: () => RaftView;
  readonly peerings: () => PeeringsView;
  readonly rpc: RpcCaller;
  readonly clock: Clock;
  readonly log: Log;
}

export function createStuckStoreActor(deps: StuckStoreDeps): typeof stuckStoreMachine {
  const { datacenter, rights, raft, peerings, rpc, clock, log } = deps;
  const noteFailure = (error: unknown) =>
    log.debug('cannot follow the withdrawals of the hub', { error });
  return stuckStoreMachine.provide({
    actors: {
      storeWatch: fromCallback(({ sendBack }) => {
        let seen: readonly unknown[] = [];
        const run = (): void => {
          const [view, { obstacle }, { isAmended }] = [rights.below.view(), raft(), rights];
          const isStuck = obstacle === 'disk-failing' || obstacle === 'disk-stalled';
          const isSite = hubIn(view) !== null;
          const isLagging = isStuck || isAmended;
          // Outside a site, the changes of a store that takes writes concern no amendment.
          const state = [
            isStuck,
            isAmended,
            (isSite || isLagging) && view,
            isLagging && peerings(),
          ];
          if (state.every((one, at) => one === seen[at])) return;
          seen = state;
          const marks = listMarks(peerings());
          sendBack({ type: 'store.read', isSite, isStuck, isAmended, marks });
        };
        return onBeats(clock, { intervalMs: SECOND_MS, run, failed: noteFailure }, 'next beat');
      }),
      ask: fromPromise(async ({ input, signal }) => {
        const view = rights.below.view();
        const groups = listDeviceGroups(view);
        const query = HubDevicesQuery.of({
          Datacenter: hubIn(view)?.name ?? '',
          Groups: groups,
          MinQueryIndex: input.index,
          MaxQueryTime: WAIT_MS * NS_PER_MS,
        });
        return { groups, told: await rpc.call(WITHDRAWAL_DEVICES, query, signal) };
      }),
    },
    actions: {
      amend: (_, heard) => rights.amend(listAmendments(rights.below.view(), datacenter, heard)),
      noteFailure: (_, { error }) => noteFailure(error),
    },
  });
}

function listMarks(peerings: PeeringsView): ReadonlyMap<string, string> {
  const heard = peerings.values().filter(({ facts }) => facts.heardMarks !== '');
  return new Map(heard.map(({ name, facts }) => [name, facts.heardMarks]));
}
