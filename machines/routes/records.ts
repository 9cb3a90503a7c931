/**
 * Messages to the owners of the records that endpoints and the leader's duties share: the members,
 * the secrets, the charter, the mesh's certificate authority and the shares of keys.
 * `src/server/record-change.ts` explains how they are used.
 */

import type { Concealed } from '../../src/base/concealed.ts';
import type { Reply } from '../reply.ts';
import { type RouteShape, toEach } from './shape.ts';

export interface RecordMessages {
  /** Asks for one change. Details and answers are concealed, since many hold tokens or keys. */
  'record.change': {
    readonly kind: string;
    readonly details: Concealed<unknown>;
    readonly reply: Reply<Concealed<unknown>>;
  };
  /** Is answered when all earlier changes have ended. Later ones wait for `record.resume`. */
  'record.suspend': { readonly id: number; readonly reply: Reply<null> };
  /** Ends the suspension with this ID, or withdraws it if it has not begun. */
  'record.resume': { readonly id: number };
}

const MEMBERS = { type: 'record.change', to: 'member-record' } as const;
const SECRETS = { type: 'record.change', to: 'secrets-record' } as const;
const CHARTER = { type: 'record.change', to: 'charter-record' } as const;
const CA = { type: 'record.change', to: 'ca-record' } as const;
const SHARES = { type: 'record.change', to: 'share-record' } as const;

export const RECORD_ROUTES = [
  ...toEach(['member-record', 'secrets-record', 'charter-record', 'ca-record', 'share-record'], {
    from: 'rpc-endpoints',
    type: 'record.change',
    why: 'an operator, a node or another datacenter has asked for a change',
  }),
  { ...MEMBERS, from: 'expulsion', why: 'carries out a phase, and stores the next one' },
  { ...MEMBERS, from: 'member-upkeep', why: 'removes what is left of expelled nodes' },
  { ...MEMBERS, from: 'expulsions-exchange', why: 'stores the expulsions of another datacenter' },
  { ...MEMBERS, from: 'secrets-upkeep', why: 'gives the members new tokens and a new authority' },
  ...toEach(['member-record', 'charter-record'], {
    from: 'rpc-endpoints',
    type: 'record.suspend',
    why: 'a restored snapshot must keep the present members and charter',
  }),
  ...toEach(['member-record', 'charter-record'], {
    from: 'rpc-endpoints',
    type: 'record.resume',
    why: 'the restore of a snapshot has ended',
  }),
  { ...SECRETS, from: 'rotation', why: 'stores the next phase of a rotation' },
  { ...SECRETS, from: 'secrets-upkeep', why: 'records the authority and gossip keys in use here' },
  { ...SECRETS, from: 'secrets-exchange', why: 'merges what another datacenter knows' },
  { ...CHARTER, from: 'federation-change', why: 'stores a move, a removal or the next phase' },
  { ...CHARTER, from: 'charter-watch', why: 'stores the newer charter of another datacenter' },
  { ...CHARTER, from: 'leader-duties', why: 'takes up the role that a move has given' },
  { ...CHARTER, from: 'federation-pusher', why: 'records the epoch that stamps what it pushes' },
  { ...CHARTER, from: 'lineage-watch', why: 'stores where a neighbour stands in its history' },
  { ...CHARTER, from: 'key-sharing', why: 'stores the stamp of the keys that it replicates' },
  { ...CHARTER, from: 'member-record', why: 'an invitation lets a removed datacenter in again' },
  { ...CA, from: 'connect-ca', why: "creates and renews the roots, or adopts the primary's" },
  { ...CA, from: 'secrets-upkeep', why: 'replaces and drops the roots that a rotation names' },
  { ...CA, from: 'federation-change', why: 'signs and activates the root of the next primary' },
  { ...CA, from: 'charter-watch', why: 'prepares a root, since the primary wants to move here' },
  { ...CA, from: 'charter-record', why: 'the datacenter gains or loses the role of the primary' },
  { ...SHARES, from: 'key-sharing', why: 'makes a replicated prefix read-only, or writable again' },
  { ...SHARES, from: 'ledger-exchange', why: 'ends a share whose end this datacenter has missed' },
  {
    ...SHARES,
    from: 'federation-change',
    why: 'ends a share whose end it has missed, before a takeover',
  },
] as const satisfies readonly RouteShape[];
