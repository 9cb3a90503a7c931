/** Counts what the owner of backups and their keeper send each other, at both ends, for the bytes on their line. */

import type { KeeperAccess } from '../../federation/backups/keeper.ts';
import type { LineCounts } from '../../federation/lines/counts.ts';
import { KeeperReply, KeeperRequest } from '../../model/federation/backup.ts';
import { encode } from '../../wire/msgpack/schema.ts';

type Counter = Pick<LineCounts, 'countBackup'> | undefined;

/** The header of a call or a reply, and its frames in a tunnel. */
const ENVELOPE_BYTES = 100;

/** Passes `reply` on. A call that fails is not counted, since it may never have left. */
export async function countBackupCall(
  lines: Counter,
  place: string,
  request: KeeperRequest,
  reply: Promise<KeeperReply>,
): Promise<KeeperReply> {
  const answer = await reply;
  // The pieces of a backup are not encoded once more.
  const sizes = [
    encode(KeeperRequest, { ...request, Data: null }).length + (request.Data?.length ?? 0),
    encode(KeeperReply, { ...answer, Data: null }).length + (answer.Data?.length ?? 0),
  ];
  for (const bytes of sizes) lines?.countBackup(place, ENVELOPE_BYTES + bytes);
  return answer;
}

export function withCountedBackups(access: KeeperAccess, lines: Counter): KeeperAccess {
  // The store of a keeper calls only `BACKUP_KEEP`.
  const call: KeeperAccess['pool']['call'] = (server, method, request, ...rest) => {
    const reply = access.pool.call(server, method, request, ...rest) as Promise<KeeperReply>;
    const counted = countBackupCall(lines, server.datacenter, request as KeeperRequest, reply);
    return counted as Promise<never>;
  };
  return { ...access, pool: { call } };
}
