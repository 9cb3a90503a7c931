/** A datacenter that is no more than its replicated state and the leader's run of a backup. */

import { createActor, toPromise } from 'xstate';
import { createBackupActor, planStores } from '../../../actors/leader/backup.ts';
import { buildPlan } from '../../../src/config/build.ts';
import { proofKeyOf } from '../../../src/federation/backups/label.ts';
import { addProofKeys } from '../../../src/federation/backups/signing.ts';
import type { MakingDeps } from '../../../src/server/backups/making.ts';
import type { Draft } from '../../../src/server/restoring/draft.ts';
import { Fsm } from '../../../src/state/fsm/fsm.ts';
import { createRaftApply } from '../../../src/state/fsm/raft-apply.ts';
import { recipientOf } from '../../../src/wire/age.ts';
import { silentLog } from '../../../src/world/log/log.ts';
import type { World } from '../../../src/world/world.ts';
import { writeRecord } from '../raw-rows.ts';

export type State = Pick<Draft, 'store' | 'raftApply' | 'freeze'>;

/** `owner` is stored in the row `owner`, by which a test knows whose state it has restored. */
export async function freshState({ random }: World, owner: string): Promise<State> {
  const fsm = new Fsm({ log: silentLog });
  let index = 0;
  const apply = async (data: Uint8Array) => {
    index += 1;
    return fsm.apply([{ index, term: 1, data, extensions: null }], index).responses[0];
  };
  const raftApply = createRaftApply({ consensus: { apply }, random, log: silentLog });
  await writeRecord(raftApply, 'owner', { owner });
  return { store: fsm.store, raftApply, freeze: () => fsm.freeze() };
}

/** What `backup key` does beside the order. */
export async function giveProofKey({ store, raftApply }: State, identity: string): Promise<void> {
  const keys = { [await recipientOf(identity)]: proofKeyOf(identity, 'dc1') };
  await addProofKeys(store.view(), raftApply, keys, []);
}

/** The leader of `dc1`, with its data in `/data`, and `id` as its ID in raft. */
export function leaderOf(
  world: World,
  state: State,
  given: Record<string, unknown>,
  id = 'one',
): MakingDeps {
  const base = { server: true, data_dir: '/data', bind_addr: '127.0.0.1', 'backup.enabled': true };
  const settings = new Map(Object.entries({ ...base, ...given }));
  const snapshot = async () => {
    const { index, chunks } = state.freeze();
    const bytes = Buffer.concat([...chunks]);
    return {
      ...{ id: `1-${index}-${Math.floor(world.clock.now())}`, index, term: 1, size: bytes.length },
      ...{
        configurationIndex: 1,
        configuration: { servers: [{ id, address: '127.0.0.1:8300', suffrage: 'voter' as const }] },
      },
      async *chunks() {
        yield bytes;
      },
    };
  };
  const router = { datacenter: 'dc1', datacenters: [], leader: null };
  return {
    settings: buildPlan(settings, 'normal', { hostname: 'one', interfaces: [] }).plan.backup,
    ...{ world, datacenter: 'dc1', node: 'one', dataDir: '/data' },
    ...{ store: state.store, raftApply: state.raftApply, consensus: { snapshot } },
    pool: { call: () => Promise.reject(new Error('no other server')) },
    router: () => ({ ...router, leading: true, heardFromLeader: true }),
    mayRecord: () => true,
  };
}

/** The input of a backup to all stores. */
export function backupInput(deps: MakingDeps) {
  return { stores: planStores(deps), skipped: [], digest: '' };
}

/** Runs the chart of one backup to its end. Resolves with the result of each store. */
export function makeBackup(deps: MakingDeps, open?: Parameters<typeof createBackupActor>[1]) {
  const options = { input: backupInput(deps), clock: deps.world.clock };
  return toPromise(createActor(createBackupActor(deps, open), options).start());
}
