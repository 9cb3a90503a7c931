/**
 * The rights that an operator can grant: what each lets its holder do, and how it is withdrawn. A new
 * kind of right is declared here. The simulation in `test/simulation/withdrawals` crosses these lists,
 * and does not compile until it can play each withdrawal and each use.
 */

import type { WithdrawalKind } from './withdrawals/withdrawal.ts';

/** What the holder of a right can do with it. */
export type Use =
  | 'new call'
  | 'open call'
  | 'new -stdio call'
  | 'open -stdio call'
  | 'new call by name'
  | 'open call by name'
  | 'UDP flow'
  | 'request'
  | 'stale read'
  | 'blocking query'
  | 'private key'
  | 'shared key';

interface Right {
  /** The uses that end with the right. */
  readonly uses: readonly [Use, ...Use[]];
  /** The ways to take it from its holder. Each has a name that no other right uses. */
  readonly withdrawals: readonly [string, ...string[]];
  /** The entries that its withdrawal leaves in the ledger. Each kind of entry belongs to some right. */
  readonly entries: readonly WithdrawalKind[];
}

const PORT_CALLS = ['new call', 'open call'] as const;
const CALLS = [...PORT_CALLS, 'new -stdio call', 'open -stdio call'] as const;

export const RIGHTS = {
  /** A caller may call a service. */
  intention: {
    uses: CALLS,
    withdrawals: [
      'intention-delete',
      'intention-deny',
      'fleet-edit',
      'intention-expire',
      'allow-edit',
      'suspend',
    ],
    entries: ['intention', 'export', 'suspension'],
  },
  /** A port of a host leads to a service. */
  port: { uses: PORT_CALLS, withdrawals: ['reach-remove'], entries: [] },
  /** A port of a host leads to all services that a caller may call. */
  portForAll: {
    uses: ['new call by name', 'open call by name'],
    withdrawals: ['all-remove', 'all-deny', 'all-token-delete'],
    entries: ['intention'],
  },
  /** A port of a host leads to a service of UDP. */
  datagrams: {
    uses: ['UDP flow'],
    withdrawals: ['udp-reach-remove', 'udp-deny', 'udp-expose-remove'],
    entries: ['intention'],
  },
  /** The fleet's file exposes a device that a site offers, and lets a caller call it. */
  device: {
    uses: CALLS,
    withdrawals: ['device-edit', 'device-remove', 'offers-edit', 'group-leave'],
    entries: ['device', 'share'],
  },
  /** A program of a host takes the calls of a service. */
  exposure: { uses: CALLS, withdrawals: ['expose-remove'], entries: ['intention', 'export'] },
  /** A client agent may use the name of a service. */
  permit: {
    uses: CALLS,
    withdrawals: ['permit-remove-caller', 'permit-remove-service'],
    entries: ['permit', 'certificates'],
  },
  /** A host is a member of its datacenter. */
  node: {
    uses: CALLS,
    withdrawals: ['expel-caller', 'expel-service'],
    entries: ['secret', 'certificates'],
  },
  /** A datacenter, a site or a peer is connected to this one. */
  place: {
    uses: CALLS,
    withdrawals: ['place-remove', 'place-replace'],
    entries: ['site', 'datacenter'],
  },
  /** Another place gets the keys below a prefix. */
  share: { uses: ['shared key'], withdrawals: ['unshare'], entries: ['share'] },
  /** A person is logged in on a laptop, and calls by the intentions of a group. */
  session: {
    uses: PORT_CALLS,
    withdrawals: ['person-remove', 'person-logout', 'guest-expire', 'person-deny', 'group-delete'],
    entries: ['token', 'login', 'invitation', 'acl', 'certificates', 'intention'],
  },
  /** A token may read keys, and act as a service. */
  token: {
    uses: [...CALLS, 'request', 'stale read', 'blocking query', 'private key'],
    withdrawals: ['token-delete', 'token-expire', 'token-narrow', 'policy-delete'],
    entries: ['token', 'login', 'acl', 'certificates'],
  },
} as const satisfies Record<string, Right>;

export type WayToWithdraw = (typeof RIGHTS)[keyof typeof RIGHTS]['withdrawals'][number];
