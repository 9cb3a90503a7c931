/** Carries out each change of the charter. Only the actor `charter-record` calls these functions. */

import { sameValue } from '../../base/same-value.ts';
import { type Change, changeIn, type Phase, writeChange } from '../../federation/charter/change.ts';
import { charterIn, storedCharter, writeCharter } from '../../federation/charter/charter.ts';
import { readNeighbour } from '../../federation/lineage/records.ts';
import { RpcError } from '../../rpc/method.ts';
import { writeRecord } from '../../state/fsm/write-row.ts';
import { ROWS } from '../../state/rows/table.ts';
import type { CharterChanges, NeighbourChange, PlannedChange } from './changes.ts';
import type { LineageKeeper } from './lineage.ts';
import type { Succession, SuccessionDeps } from './succession.ts';

export type CharterOwnerDeps = Pick<
  SuccessionDeps,
  'role' | 'store' | 'raftApply' | 'barrier' | 'log'
>;

export function charterChanges(
  deps: CharterOwnerDeps,
  succession: Succession,
  lineage: Pick<LineageKeeper, 'leads' | 'settle' | 'renew' | 'choose'>,
): CharterChanges {
  const { barrier, raftApply } = deps;
  return {
    follow: (theirs) => barrier().then(() => succession.follow(theirs)),
    accept: ({ offer, clusterId }) => barrier().then(() => succession.accept(offer, clusterId)),
    force: (move) => barrier().then(() => succession.force(move)),
    settle: async () => {
      await succession.settle();
      await lineage.leads();
    },
    'begin-epoch': () => lineage.settle(),
    'renew-epoch': () => lineage.renew(),
    'choose-history': () => lineage.choose(),
    'store-neighbour': (change) => storeNeighbour(deps, change),
    'forget-neighbour': ({ name }) => writeRecord(raftApply, ROWS.neighbours.at(name), null),
    remove: ({ name }) => remove(deps, name),
    admit: ({ name }) => admit(deps, name),
    'begin-change': (planned) => barrier().then(() => begin(deps, planned)),
    'advance-change': ({ change, from }) => barrier().then(() => advance(deps, change, from)),
  };
}

async function storeNeighbour(deps: CharterOwnerDeps, { part, before, after }: NeighbourChange) {
  const stored = readNeighbour(deps.store.view(), before.name);
  if (stored.siteKey !== before.siteKey || !sameValue(stored[part], before[part])) return false;
  const record = { ...stored, [part]: after[part] };
  await writeRecord(deps.raftApply, ROWS.neighbours.at(before.name), record);
  return true;
}

async function remove(deps: CharterOwnerDeps, name: string): Promise<void> {
  const { Removed } = charterIn(deps.store.view());
  if (!Removed.includes(name)) await writeRemoved(deps, [...Removed, name].sort());
}

/** The other datacenters learn of the admission by gossip. */
async function admit(deps: CharterOwnerDeps, name: string): Promise<boolean> {
  const { Removed } = charterIn(deps.store.view());
  const others = Removed.filter((removed) => removed !== name.toLowerCase());
  if (others.length === Removed.length) return false;
  await writeRemoved(deps, others);
  return true;
}

function writeRemoved({ store, raftApply }: CharterOwnerDeps, Removed: readonly string[]) {
  const stored = storedCharter(store.view());
  const charter = { ...stored.charter, Revision: stored.charter.Revision + 1, Removed };
  return writeCharter(raftApply, { ...stored, charter });
}

/** Planning takes seconds, in which another operator may have begun a change. */
async function begin(deps: CharterOwnerDeps, { change, epoch, before }: PlannedChange) {
  if (!sameValue(epoch, deps.role.epoch) || !sameValue(before, changeIn(deps.store.view()))) {
    throw new RpcError('the federation has changed in the meantime: try again');
  }
  await writeChange(deps.raftApply, change);
  const { name: datacenter, phase } = change;
  deps.log.info('an operator has begun a change of the federation', { datacenter, phase });
}

async function advance({ store, raftApply, log }: CharterOwnerDeps, change: Change, from: Phase) {
  const stored = changeIn(store.view());
  // An attempt that the chart has given up may end after the attempt that has replaced it.
  if (stored?.id !== change.id || stored.phase !== from) return;
  await writeChange(raftApply, change);
  const { name: datacenter, phase, error } = change;
  const what = change.move === undefined ? 'removal' : 'promotion';
  if (error === undefined) log.info(`${what} of a datacenter`, { datacenter, phase });
  else log.error(`${what} of a datacenter has failed`, { datacenter, error });
}
