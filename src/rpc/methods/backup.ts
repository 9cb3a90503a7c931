/** `Backup.…`: the backups that a datacenter makes by itself, and those that it keeps for others. */

import { DCSpecificRequest } from '../../model/blocks.ts';
import {
  BackupOrder,
  BackupQuery,
  BackupStatus,
  KeeperReply,
  KeeperRequest,
  MirrorReply,
  MirrorRequest,
  ProofKeysRequest,
  plainBackupRefusal,
  StoreContent,
  TicketRequest,
} from '../../model/federation/backup.ts';
import { bytes, list } from '../../wire/msgpack/schema.ts';
import { type Command, type Effect, ONLY_READS, phrase, ROUTINE_READ } from '../effect.ts';
import type { RpcMethod } from '../method.ts';
import { NOTHING } from '../needs.ts';

export const BACKUP_STATUS: RpcMethod<DCSpecificRequest, BackupStatus> = {
  name: 'Backup.Status',
  request: DCSpecificRequest,
  reply: BackupStatus,
  effect: ONLY_READS,
  needs: { rights: () => [['operator:read']] },
  sinceProtocol: 1,
};

/** The holder of a recovery key can read all tokens, and the key of the datacenter's CA. */
export const BACKUP_ORDER: RpcMethod<BackupOrder, BackupStatus> = {
  name: 'Backup.Order',
  request: BackupOrder,
  reply: BackupStatus,
  effect: {
    does: 'change',
    object: (order) => {
      const { Name, words = [] } = orderedBy(order);
      return phrase(Name, words);
    },
    command: orderedBy,
  },
  needs: { rights: () => [['operator:write'], ['acl:write']] },
  notFromOutside: ({ Datacenter, Recipients }) =>
    Recipients.length === 0 ? undefined : keyRefusal(Datacenter),
};

function orderedBy({ AddKeeper, RemoveKeeper, Recipients }: BackupOrder): Command {
  if (AddKeeper || RemoveKeeper)
    return { Name: 'backup to', words: [RemoveKeeper && '-stop', AddKeeper, RemoveKeeper] };
  return { Name: Recipients.length > 0 ? 'backup key' : 'backup now' };
}

/** Precedes the order that sets the recovery keys. */
export const BACKUP_SET_PROOF_KEYS: RpcMethod<ProofKeysRequest, BackupStatus> = {
  name: 'Backup.SetProofKeys',
  request: ProofKeysRequest,
  reply: BackupStatus,
  effect: { does: 'change', object: () => 'the proof keys of backups' },
  needs: { rights: () => [['operator:write'], ['acl:write']] },
  notFromOutside: ({ Datacenter }) => keyRefusal(Datacenter),
};

function keyRefusal(datacenter: string): string {
  return `Permission denied: a recovery key opens the certificate authority of ${datacenter}, so only its own agents can set one: run this on a host of ${datacenter}`;
}

/** Any server answers this and the next: backups are needed most when there is no leader. */
export const BACKUP_LIST: RpcMethod<BackupQuery, readonly StoreContent[]> = {
  name: 'Backup.List',
  request: BackupQuery,
  reply: list(StoreContent),
  effect: ONLY_READS,
  sinceProtocol: 1,
  // The right to fetch a backup includes that to find it.
  needs: { permits: (_, may) => may.allows('operator:read') || may.allows('acl:write') },
  routing: { to: 'datacenter' },
};

export const BACKUP_READ: RpcMethod<BackupQuery, Uint8Array | null> = {
  name: 'Backup.Read',
  request: BackupQuery,
  reply: bytes,
  effect: {
    does: 'read secrets',
    object: ({ Store, Backup }) => phrase(Store, Backup.Name),
    command: ({ Here, Offset, Backup }) =>
      Here || Offset > 0 ? undefined : { Name: 'backup fetch', words: [Backup.Name] },
  },
  sinceProtocol: 1,
  needs: { rights: () => [['acl:write']] },
  routing: { to: 'datacenter' },
  notFromOutside: ({ Datacenter, Backup }) => plainBackupRefusal(Backup, Datacenter),
};

/** The effect of a request to a keeper, which `asked` finds in the request of a method. */
export function keeperEffect<Request>(
  asked: (request: Request) => KeeperRequest,
): Effect<Request, KeeperReply> {
  return {
    does: 'change',
    object: (request) => phrase('backup', asked(request).Name, 'of', asked(request).Owner),
    op: (request) => asked(request).Op,
    instead(request) {
      const { Op } = asked(request);
      if (Op === 'list' || Op === 'prove') return 'read';
      return Op === 'read' ? 'read secrets' : undefined;
    },
  };
}

/** The caller's certificate must be that of a server of the owner. */
export const BACKUP_KEEP: RpcMethod<KeeperRequest, KeeperReply> = {
  name: 'Backup.Shelf',
  request: KeeperRequest,
  reply: KeeperReply,
  effect: keeperEffect((request) => request),
  sinceProtocol: 1,
  needs: NOTHING,
  routing: { to: 'here' },
};

/** The caller's certificate must be that of another server of the keeper. */
export const BACKUP_MIRROR: RpcMethod<MirrorRequest, MirrorReply> = {
  name: 'Backup.Mirror',
  request: MirrorRequest,
  reply: MirrorReply,
  effect: ROUTINE_READ,
  sinceProtocol: 1,
  needs: NOTHING,
  routing: { to: 'here' },
};

/** From the server that a bare host has reached to the others. The ticket is the proof. */
export const BACKUP_BY_TICKET: RpcMethod<TicketRequest, KeeperReply> = {
  name: 'Backup.ByTicket',
  request: TicketRequest,
  reply: KeeperReply,
  effect: { does: 'read secrets', object: ({ Backup }) => Backup.Name || 'the list of backups' },
  sinceProtocol: 1,
  needs: NOTHING,
  routing: { to: 'here', access: 'read' },
};
