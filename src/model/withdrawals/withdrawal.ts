/**
 * An entry of the ledger of withdrawals, and the messages with which datacenters exchange the ledger.
 * `src/federation/withdrawals/README.md` explains the whole. Consul has none of this.
 */

import { bool, list, str, struct, type TypeOf, u64 } from '../../wire/msgpack/schema.ts';

/** What the `Name` of each kind of entry is. An entry of another kind is kept and passed on. */
const WITHDRAWAL_KINDS = {
  certificates: 'the mark with which the serial numbers of one holder begin',
  token: 'the digest of the secret of a deleted token',
  login: 'the same for a local login that has ended',
  invitation: 'the digest of the secret of a guest, which was used, replaced or withdrawn',
  acl: 'the mesh or datacenter, the kind and the ID of an ACL object that was narrowed or deleted',
  secret: 'the digest of a secret that an expelled or lost node knows',
  permit: 'the mesh, and the name of the policy of a removed permit',
  intention: 'the mesh, the service and the caller of an intention that was deleted or narrowed',
  export: 'the datacenter, the service and the peer of an export that has ended',
  share: 'the datacenter, the prefix and the replica of a share that has ended',
  device: 'the hub, the group, the device and a caller that has lost it',
  suspension: 'the hub, and the site that its file suspends',
  site: 'the digest of the name of a site that was removed with its grants',
  datacenter: 'the name of a removed datacenter that a new one has taken',
} as const;
export type WithdrawalKind = keyof typeof WITHDRAWAL_KINDS;

/** The `Detail` of an entry for the certificates of a person. */
export const OF_PERSON = 'person';

export const Withdrawal = struct(
  {
    Kind: str,
    Name: str,
    /** The datacenter that has recorded it. */
    Origin: str,
    AtMs: u64,
    /** The time from which nothing can revive what it names, so that the entry can go. */
    UntilMs: u64,
    /** Whether an operator has given the right back. Such an entry overrules an earlier one. */
    IsRevived: bool,
    /**
     * For an intention or an ACL object: what has replaced it, in base64; empty if there is none. For a
     * datacenter: the pin of its successor's first CA.
     */
    Detail: str,
  },
  { omitEmpty: ['Detail'] },
);
export type Withdrawal = TypeOf<typeof Withdrawal>;

/** What one datacenter says of its ledger. */
export const LedgerExcerpt = struct({
  /** Of the whole ledger. */
  Digest: str,
  Latest: list(Withdrawal),
});
export type LedgerExcerpt = TypeOf<typeof LedgerExcerpt>;

export const LedgerExchange = struct({
  Datacenter: str,
  ...LedgerExcerpt.fields,
  /** How many of its latest entries the receiver sends back, if its ledger still differs. */
  Wanted: u64,
  Token: str,
});
export type LedgerExchange = TypeOf<typeof LedgerExchange>;
