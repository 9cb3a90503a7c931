/**
 * Declares every row of system metadata: its name, its shape, and what snapshots, backups and restores
 * do with it. Reads and writes take an entry of this table, never a name.
 *
 * The names are stored, and must stay as they are. Their prefixes decide nothing here. A server that does not
 * know a row yet goes by them, though, so give a new row the prefix that `fateOfUnknown` maps to its fate.
 */

import type * as z from 'zod/mini';
import {
  VIRTUAL_ADDRESSES,
  VIRTUAL_ADDRESSES_OF_GATEWAYS,
} from '../../model/catalog/virtual-ip.ts';
import * as backup from './backup-shapes.ts';
import * as federation from './federation-shapes.ts';
import * as key from './key-shapes.ts';
import * as login from './login-shapes.ts';
import * as member from './member-shapes.ts';
import {
  type Fate,
  type Rewritten,
  type Row,
  type Rows,
  TEXT,
  TEXTS,
  type TextRow,
} from './row.ts';
import * as withdrawal from './withdrawal-shapes.ts';

function row<Shape>(name: string, shape: z.ZodMiniType<Shape>, fate: Fate): Row<Shape> {
  return { name, shape, ...fate } as Row<Shape>;
}

function rows<Shape>(prefix: string, shape: z.ZodMiniType<Shape>, fate: Fate): Rows<Shape> {
  return { prefix, shape, at: (id) => row(prefix + id, shape, fate), ...fate } as Rows<Shape>;
}

function rewritten<Shape>(
  name: string,
  shape: z.ZodMiniType<Shape>,
  fate: Fate,
): Row<Shape> & Rewritten {
  return { isRewritten: true, ...row(name, shape, fate) };
}

function text(name: string, fate: Fate): TextRow {
  return { name, shape: 'text', ...fate } as TextRow;
}

export const ROWS = {
  // The members of this datacenter
  /** The CA that signs for the agents of this datacenter. */
  authority: row('agent-ca', member.StoredAuthority, {
    isSecret: true,
    triggersBackup: true,
    onSnapshotRestore: 'present-or-own',
    forgottenOn: 'new-authority',
  }),
  /** The CA that vouches for new datacenters. */
  endorser: row('agent-ca-endorser', member.StoredAuthority, {
    isSecret: true,
    triggersBackup: true,
    onSnapshotRestore: 'present-or-own',
    forgottenOn: 'new-authority',
  }),
  /** The key of each node, by its name. */
  members: rows('members-node-', member.StoredMember, {
    isSecret: false,
    triggersBackup: true,
    onSnapshotRestore: 'present-or-own',
    forgottenOn: 'new-authority',
  }),
  expulsions: rows('members-expelled-', member.StoredExpulsion, {
    isSecret: false,
    triggersBackup: true,
    onSnapshotRestore: 'present-or-any',
    forgottenOn: 'new-site',
  }),
  /** How far the latest expulsion has come. */
  expelling: row('upkeep-expelling', member.StoredExpelling, {
    isSecret: false,
    triggersBackup: false,
    onSnapshotRestore: 'present',
    forgottenOn: 'new-servers',
  }),
  sealKeys: rows('members-secret-seal-', member.SealKey, {
    isSecret: true,
    triggersBackup: true,
    onSnapshotRestore: 'present-or-own',
    forgottenOn: 'new-authority',
  }),
  /** The digests of token secrets that no restore may bring back. Only older formats write them. */
  retiredSecrets: rows('members-retired-', TEXTS, {
    isSecret: false,
    triggersBackup: true,
    onSnapshotRestore: 'present-or-any',
    forgottenOn: 'never',
  }),
  /** The accessor IDs of tokens that outlast a restore. */
  keptTokens: rows('members-token-', TEXTS, {
    isSecret: false,
    triggersBackup: true,
    onSnapshotRestore: 'present-or-own',
    forgottenOn: 'new-site',
  }),
  /** Invitations have only the hash of their secret, and may have been used since a backup. */
  invitations: rows('invitation-', member.StoredInvitation, {
    isSecret: false,
    triggersBackup: false,
    onSnapshotRestore: 'present',
    forgottenOn: 'new-servers',
  }),
  /** Apart from the others, because servers of releases without sites cannot read them. */
  siteInvitations: rows('upkeep-site-invitation-', member.StoredInvitation, {
    isSecret: false,
    triggersBackup: false,
    onSnapshotRestore: 'present',
    forgottenOn: 'new-servers',
  }),
  /** A digest of the managed tokens. Nodes watch it, so that other tokens do not wake them. */
  tokensDigest: row('upkeep-tokens', member.TokensDigest, {
    isSecret: false,
    triggersBackup: false,
    onSnapshotRestore: 'present',
    forgottenOn: 'new-servers',
  }),
  /** The token that a secondary got directly from the primary, since replication needs it. */
  replicationToken: row('upkeep-secret-replication', member.ReplicationToken, {
    isSecret: true,
    triggersBackup: false,
    onSnapshotRestore: 'present',
    forgottenOn: 'new-servers',
  }),

  // The federation
  sharedSecrets: row('members-secret-rotation', federation.StoredSecrets, {
    isSecret: true,
    triggersBackup: true,
    onSnapshotRestore: 'present-or-own',
    forgottenOn: 'new-authority',
  }),
  /** Apart from `sharedSecrets`, which a leader of a release without sites rewrites without them. */
  // A restore also takes the later entries of an own snapshot, in `members/restoring.ts`.
  sites: row('members-secret-sites', federation.StoredSites, {
    isSecret: true,
    triggersBackup: true,
    onSnapshotRestore: 'present-or-own',
    forgottenOn: 'new-authority',
  }),
  charter: row('federation-charter', federation.StoredCharter, {
    isSecret: false,
    triggersBackup: true,
    onSnapshotRestore: 'compared',
    forgottenOn: 'new-site',
  }),
  /** How far the latest promotion or removal has come. */
  change: row('federation-change', federation.StoredChange, {
    isSecret: false,
    triggersBackup: false,
    onSnapshotRestore: 'snapshot',
    forgottenOn: 'new-servers',
  }),
  followed: row('primary-followed', federation.StoredFollowed, {
    isSecret: false,
    triggersBackup: false,
    onSnapshotRestore: 'snapshot',
    forgottenOn: 'new-site',
  }),
  /** Every place with neighbours has one. The name is from the releases in which only a primary did. */
  lineage: row('primary-lineage', federation.StoredLineage, {
    isSecret: false,
    triggersBackup: false,
    onSnapshotRestore: 'snapshot',
    forgottenOn: 'new-site',
  }),
  /** What is known of each neighbour's history. It belongs to the replicas that it is stored with. */
  neighbours: rows('lineage-of/', federation.StoredNeighbour, {
    isSecret: false,
    triggersBackup: false,
    onSnapshotRestore: 'snapshot',
    forgottenOn: 'never',
  }),
  /** Who has connected since this place went back in time. */
  connectedSinceGap: row('upkeep-connected', federation.StoredConnected, {
    isSecret: false,
    triggersBackup: false,
    onSnapshotRestore: 'present',
    forgottenOn: 'new-servers',
  }),
  /** The name of the primary that this datacenter has joined. */
  joined: text('replication-source', {
    isSecret: false,
    triggersBackup: false,
    onSnapshotRestore: 'snapshot',
    forgottenOn: 'new-site',
  }),
  /** In an untrusted site: its key, its hub and its partners. */
  hub: row('members-secret-hub', federation.StoredHub, {
    isSecret: true,
    triggersBackup: true,
    onSnapshotRestore: 'present-or-own',
    forgottenOn: 'new-authority',
  }),
  /** In an untrusted site: the address from `federation set-address`. */
  hubAddress: row('members-hub-address', federation.GivenAddress, {
    isSecret: false,
    triggersBackup: true,
    onSnapshotRestore: 'present-or-own',
    forgottenOn: 'new-site',
  }),
  /** In a hub: the gateways of each untrusted site that may open tunnels. The next report renews it. */
  siteGateways: rows('upkeep-site-gateways-', federation.SiteGateways, {
    isSecret: false,
    triggersBackup: false,
    onSnapshotRestore: 'present',
    forgottenOn: 'new-servers',
  }),
  /** In an untrusted site: where its gateways open tunnels. The next report renews it. */
  hubGateways: row('upkeep-hub-gateways', federation.HubGateways, {
    isSecret: false,
    triggersBackup: false,
    onSnapshotRestore: 'present',
    forgottenOn: 'new-servers',
  }),
  /** In an untrusted site: the other sites that `reach -stdio` has called. The next such call renews it. */
  calledSites: row('upkeep-called-sites', federation.CalledSites, {
    isSecret: false,
    triggersBackup: false,
    onSnapshotRestore: 'present',
    forgottenOn: 'new-servers',
  }),
  /** In a hub that moves: which of its callers have the new address. They are asked again without it. */
  addressConfirmations: row('upkeep-address-confirmations', federation.AddressConfirmations, {
    isSecret: false,
    triggersBackup: false,
    onSnapshotRestore: 'present',
    forgottenOn: 'new-servers',
  }),
  /** The former addresses of gateways that were retired. The name of the row says it all. */
  retiredAddresses: rows('upkeep-retired-address-', federation.RetiredAddress, {
    isSecret: false,
    triggersBackup: false,
    onSnapshotRestore: 'present',
    forgottenOn: 'new-servers',
  }),
  /** The warnings that operators have accepted, by their keys. */
  acceptances: rows('upkeep-accepted-', federation.StoredAcceptance, {
    isSecret: false,
    triggersBackup: false,
    onSnapshotRestore: 'present',
    forgottenOn: 'never',
  }),
  /** Since when the sites of this hub have been offline, for the next leader. */
  siteOutages: row('upkeep-site-outages', federation.SiteOutages, {
    isSecret: false,
    triggersBackup: false,
    onSnapshotRestore: 'present',
    forgottenOn: 'new-servers',
  }),

  // Withdrawn rights
  /** The ledger of withdrawals. No restore takes an entry back. */
  withdrawals: rows('members-withdrawn-', withdrawal.StoredWithdrawal, {
    isSecret: false,
    triggersBackup: true,
    onSnapshotRestore: 'present-or-any',
    forgottenOn: 'never',
  }),
  /** Who holds the certificates of services. Those outlast the servers that have signed them. */
  holders: rows('upkeep-holder-', withdrawal.StoredHolder, {
    isSecret: false,
    triggersBackup: false,
    onSnapshotRestore: 'present',
    forgottenOn: 'new-site',
  }),

  // Callers
  /** The caller or the place that has an address, by that address. Rules of services name it, so none is ever deleted. */
  callerAddresses: rows('members-caller-', member.StoredCallerAddress, {
    isSecret: false,
    triggersBackup: true,
    onSnapshotRestore: 'present-or-any',
    forgottenOn: 'never',
  }),
  /** The invitations of guests, which may have been used or withdrawn since a backup. */
  guests: rows('upkeep-guest-', member.StoredGuest, {
    isSecret: false,
    triggersBackup: false,
    onSnapshotRestore: 'present',
    forgottenOn: 'new-servers',
  }),

  // Logins
  /** The refresh token of a login by OpenID Connect, by the accessor ID. A session without it ends. */
  grants: rows('upkeep-secret-grant-', login.StoredGrant, {
    isSecret: true,
    triggersBackup: false,
    onSnapshotRestore: 'present',
    forgottenOn: 'new-servers',
  }),

  // Backups
  /** A new site needs a new recovery key: a thief could mark backups as genuine for the old one. */
  backupOrders: row('upkeep-secret-backup-orders', backup.BackupOrders, {
    isSecret: true,
    triggersBackup: false,
    onSnapshotRestore: 'present',
    forgottenOn: 'new-site',
  }),
  backupResult: rewritten('upkeep-backup-result', backup.BackupResult, {
    isSecret: false,
    triggersBackup: false,
    onSnapshotRestore: 'present',
    forgottenOn: 'new-servers',
  }),
  backupSetup: rewritten('members-secret-backup-setup', backup.BackupSetup, {
    isSecret: true,
    triggersBackup: false,
    onSnapshotRestore: 'present-or-own',
    forgottenOn: 'new-authority',
  }),
  backupSidecars: rewritten('upkeep-backup-sidecars', backup.HostSidecars, {
    isSecret: false,
    triggersBackup: false,
    onSnapshotRestore: 'present',
    forgottenOn: 'new-servers',
  }),
  /** The key that signs backups. It shows that old and new ones are by the same datacenter. */
  backupSigner: row('members-secret-backup-signer', backup.Signer, {
    isSecret: true,
    triggersBackup: false,
    onSnapshotRestore: 'present-or-own',
    forgottenOn: 'new-site',
  }),
  /** The HMAC keys that mark backups as genuine. */
  backupProofKeys: row('members-secret-backup-proofs', backup.ProofKeys, {
    isSecret: true,
    triggersBackup: false,
    onSnapshotRestore: 'present-or-own',
    forgottenOn: 'new-site',
  }),
  backupLedger: row('members-secret-backup-ledger', backup.Ledger, {
    isSecret: true,
    triggersBackup: false,
    onSnapshotRestore: 'present-or-own',
    forgottenOn: 'never',
  }),
  /** The ID of this group of servers. */
  backupLife: row('upkeep-backup-life', backup.Life, {
    isSecret: false,
    triggersBackup: false,
    onSnapshotRestore: 'present',
    forgottenOn: 'new-servers',
  }),
  /** New servers must find the same network share. */
  backupDirectoryUses: row('upkeep-backup-directory', backup.DirectoryUses, {
    isSecret: false,
    triggersBackup: false,
    onSnapshotRestore: 'present',
    forgottenOn: 'never',
  }),

  // Keys and the history
  shares: row('key-shares', key.StoredShares, {
    isSecret: false,
    triggersBackup: true,
    onSnapshotRestore: 'compared',
    forgottenOn: 'never',
  }),
  /** The claims of a replica, by source. They belong to the keys that they are stored with. */
  replicas: rows('key-replicas/', key.StoredSource, {
    isSecret: false,
    triggersBackup: false,
    onSnapshotRestore: 'snapshot',
    forgottenOn: 'never',
  }),
  /** An older backup would record the keys again that an operator has excluded. */
  historyRules: rows('history-rule-', key.HistoryRule, {
    isSecret: false,
    triggersBackup: true,
    onSnapshotRestore: 'present-or-any',
    forgottenOn: 'never',
  }),

  // Cluster peers
  /** The names of deleted peers whose exports or intentions have stayed. */
  formerPeers: rows('former-peer-', TEXT, {
    isSecret: false,
    triggersBackup: false,
    onSnapshotRestore: 'snapshot',
    forgottenOn: 'never',
  }),

  // Consul's own rows
  intentionFormat: text('intention-format', {
    isSecret: false,
    triggersBackup: false,
    onSnapshotRestore: 'snapshot',
    forgottenOn: 'never',
  }),
  virtualAddresses: text(VIRTUAL_ADDRESSES, {
    isSecret: false,
    triggersBackup: false,
    onSnapshotRestore: 'snapshot',
    forgottenOn: 'never',
  }),
  virtualAddressesOfGateways: text(VIRTUAL_ADDRESSES_OF_GATEWAYS, {
    isSecret: false,
    triggersBackup: false,
    onSnapshotRestore: 'snapshot',
    forgottenOn: 'never',
  }),
  /** Consul's servers give this token all rights. */
  serverToken: text('server-management-token', {
    isSecret: true,
    triggersBackup: false,
    onSnapshotRestore: 'snapshot',
    forgottenOn: 'new-authority',
  }),
} as const;

/** The fate of a stored row. The store ignores the case of names. */
export function fateOf(storedName: string): Fate {
  const name = storedName.toLowerCase();
  const declared = Object.values(ROWS).find((one) =>
    'prefix' in one ? name.startsWith(one.prefix) : name === one.name,
  );
  return declared ?? fateOfUnknown(name);
}

/** The fate of a row that a later release or Consul has written, as far as its name tells it. */
export function fateOfUnknown(name: string): Fate {
  const isUpkeep = /^(upkeep|invitation)-/.test(name);
  const isOfMembers = /^(members-|agent-ca)/.test(name);
  const isSecret = /^(agent-ca|members-secret-|upkeep-secret-)/.test(name);
  return {
    isSecret,
    triggersBackup: isOfMembers && !name.startsWith('members-secret-backup'),
    onSnapshotRestore: isUpkeep ? 'present' : isOfMembers ? 'present-or-own' : 'snapshot',
    forgottenOn: isUpkeep ? 'new-servers' : isSecret ? 'new-authority' : 'never',
  };
}
