/**
 * Before each backup, copies into raft the settings that a server has only in its data directory,
 * such as the gossip key. The snapshot then has all that `start -restore` needs.
 */

import { isDeepStrictEqual } from 'node:util';
import { joinHostPort } from '../../base/text/host-port.ts';
import { writeSetup } from '../../federation/backups/records.ts';
import { memberIn } from '../../federation/members/records.ts';
import type { Member } from '../../model/cluster/member.ts';
import { ROWS } from '../../state/rows/table.ts';
import { rewrittenRecordIn } from '../../state/store/read/checked-record.ts';
import type { StoreReader } from '../../state/store/view.ts';
import type { InvitingSetup, Needs } from '../endpoints/deps.ts';

/**
 * The most client agents that are recorded. A restored server needs only one that answers, which
 * knows the others.
 */
const CLIENTS_MAX = 32;

export type SetupDeps = Needs<'store' | 'raftApply' | 'lanMembers'>;

export async function keepSetup(deps: SetupDeps, inviting: InvitingSetup): Promise<void> {
  const { certificateLifeMs, endorsement, primary, primaryGateways } = inviting.node.record;
  const clients = clientsToRecord(deps.store.view(), [...(deps.lanMembers?.() ?? [])]);
  const gossipKey = inviting.gossipKey();
  const setup = { gossipKey, certificateLifeMs, endorsement, primary, primaryGateways, clients };
  if (!isDeepStrictEqual(setup, rewrittenRecordIn(deps.store.view(), ROWS.backupSetup)))
    await writeSetup(deps.raftApply, setup);
}

/**
 * Those that answer come first. One that is off stays in the list for as long as it is a member: when
 * it returns, it knows only the lost servers, and depends on being joined.
 */
function clientsToRecord(reader: StoreReader, pool: readonly Member[]) {
  const addressesOf = (isChosen: (member: Member) => boolean) =>
    pool
      .filter((member) => member.tags['role'] === 'node' && isChosen(member))
      .map(({ name, address, port }) => [name, joinHostPort(address, port)] as const);
  const alive = new Map(addressesOf(({ status }) => status === 'alive').sort());
  const former = new Map([
    ...(rewrittenRecordIn(reader, ROWS.backupSetup)?.clients ?? []),
    ...addressesOf(() => true),
  ]);
  const off = [...former].filter(([name]) => !alive.has(name) && memberIn(reader, name));
  return [...alive, ...off.sort()].slice(0, CLIENTS_MAX).sort();
}
