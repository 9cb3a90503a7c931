/** The leader of `east` on a host in memory, and the recovery keys of the tests. */

import type { BackupSetup } from '../../../src/federation/backups/records.ts';
import type { BackupSettings } from '../../../src/federation/backups/settings.ts';
import type { InvitingSetup } from '../../../src/server/endpoints/deps.ts';
import { markedIdentity, recipientOf } from '../../../src/wire/age.ts';
import {
  chunksOf,
  emptyState,
  hostInMemory,
  routerOf,
  SETTINGS,
} from '../../federation/backups/builders.ts';

export const SETUP: BackupSetup = {
  ...{ gossipKey: 'gossip', certificateLifeMs: 86_400_000, endorsement: '' },
  ...{ primary: 'east', primaryGateways: ['127.0.0.1:9100'], clients: [] },
};

export const SIDECAR = {
  ...{ Kind: 'expose', As: 'web', Service: 'web', Datacenter: '', Host: '' },
  ...{ Port: 8080, SidecarPort: 21_000 },
};

export function invitingWith(gossipKey = () => SETUP.gossipKey): InvitingSetup {
  return { node: { record: SETUP }, gossipKey } as unknown as InvitingSetup;
}

export interface RecoveryKey {
  readonly identity: string;
  readonly recipient: string;
}

const KEYS = new Map<number, RecoveryKey>();

export async function recoveryKey(number = 1): Promise<RecoveryKey> {
  const known = KEYS.get(number);
  if (known !== undefined) return known;
  const identity = await markedIdentity(Buffer.alloc(32, number));
  const key = { identity, recipient: await recipientOf(identity) };
  KEYS.set(number, key);
  return key;
}

/** Its snapshot always has the index 7, and `content` as its state. */
export function leaderWith(settings: Partial<BackupSettings> = {}, content = Buffer.from('state')) {
  const servers = [{ id: 'one', address: '127.0.0.1:8300', suffrage: 'voter' as const }];
  const snapshot = async () => ({
    ...{ id: '1-7-0', index: 7, term: 1, size: content.length, configurationIndex: 1 },
    ...{ configuration: { servers }, chunks: () => chunksOf(content) },
  });
  return {
    ...{ ...hostInMemory(), ...emptyState(), settings: { ...SETTINGS, ...settings } },
    ...{ datacenter: 'east', node: 'east-1', dataDir: '/data', consensus: { snapshot } },
    pool: { call: () => Promise.reject(new Error('no other server')) },
    router: () => routerOf({ east: ['east-1'] }),
    mayRecord: () => true,
    signal: new AbortController().signal,
  };
}
