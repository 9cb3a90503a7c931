/**
 * Reads and writes the stored invitations, and the certificate authorities with their private keys.
 * They are rows of system metadata, which no HTTP route shows and which is not replicated to other
 * datacenters. Consul's servers keep such rows too.
 */

import type { Authority } from '../../federation/secrets/succession.ts';
import type { InvitationKind, InvitationStatus } from '../../model/federation/invitation.ts';
import { writeRecord } from '../../state/fsm/write-row.ts';
import { ROWS } from '../../state/rows/table.ts';
import { checkedRecordIn, checkedRecordsIn } from '../../state/store/read/checked-record.ts';
import type { StoreReader } from '../../state/store/view.ts';
import type { RaftApply } from '../endpoints/deps.ts';

function rowOf({ id, kind }: InvitationRecord) {
  return (kind === 'site' ? ROWS.siteInvitations : ROWS.invitations).at(id);
}

export interface Maker {
  readonly accessorId: string;
  /** SHA-256 of the token's secret, hex. */
  readonly secretHash: string;
  /** The datacenters that store the invitation, have asked for it, or own the token. */
  readonly datacenters: readonly string[];
}

export interface InvitationRecord {
  readonly id: string;
  readonly kind: InvitationKind;
  readonly name: string;
  /** SHA-256 of the secret, hex. */
  readonly secretHash: string;
  readonly expiresAtMs: number;
  readonly wrongTries: number;
  /** Who has made the invitation. Absent in older formats. */
  readonly maker?: Maker;
  /** The gateways that the invitation of a datacenter or a site names. Absent up to format 3. */
  readonly addresses?: readonly string[];
  /** Why it was revoked, as the end of a sentence. */
  readonly revoked?: string;
  /** The host that has redeemed the invitation. `keyHash` is the SHA-256 of its public key. */
  readonly used?: { readonly node: string; readonly keyHash: string };
  /**
   * Set once the host's tokens are written. If the host repeats its join, deleted tokens are not
   * created again.
   */
  readonly granted?: true;
}

/** `agent-ca` signs for the agents of this datacenter, `agent-ca-endorser` for new datacenters. */
const AUTHORITY_ROWS = { 'agent-ca': ROWS.authority, 'agent-ca-endorser': ROWS.endorser };
export type AuthorityRow = keyof typeof AUTHORITY_ROWS;

export function storedAuthority(reader: StoreReader, row: AuthorityRow): Authority | undefined {
  return checkedRecordIn(reader, AUTHORITY_ROWS[row]) ?? undefined;
}

export function storeAuthority(
  raftApply: RaftApply,
  row: AuthorityRow,
  ca: Authority,
): Promise<void> {
  return writeRecord(raftApply, AUTHORITY_ROWS[row], ca);
}

export function storedInvitation(reader: StoreReader, id: string): InvitationRecord | undefined {
  const ofSite = () => checkedRecordIn(reader, ROWS.siteInvitations.at(id));
  return checkedRecordIn(reader, ROWS.invitations.at(id)) ?? ofSite() ?? undefined;
}

/** All stored invitations, in the order in which they expire. */
export function storedInvitations(reader: StoreReader): readonly InvitationRecord[] {
  return [ROWS.invitations, ROWS.siteInvitations]
    .flatMap((rows) => checkedRecordsIn(reader, rows))
    .sort((a, b) => a.expiresAtMs - b.expiresAtMs);
}

export function storeInvitation(raftApply: RaftApply, record: InvitationRecord): Promise<void> {
  return writeRecord(raftApply, rowOf(record), record);
}

export function deleteInvitation(raftApply: RaftApply, record: InvitationRecord): Promise<void> {
  return writeRecord(raftApply, rowOf(record), null);
}

export function statusOf(record: InvitationRecord, nowMs: number): InvitationStatus {
  const unused = record.revoked ? 'revoked' : nowMs >= record.expiresAtMs ? 'expired' : 'open';
  return {
    ID: record.id,
    Kind: record.kind,
    Name: record.name,
    State: record.used ? 'used' : unused,
    ExpiresAt: new Date(record.expiresAtMs).toISOString().replace(/\.\d+Z$/, 'Z'),
    UsedBy: record.used?.node ?? '',
    MadeBy: record.maker?.accessorId ?? '',
    EndsWith: record.maker?.datacenters ?? [],
  };
}
