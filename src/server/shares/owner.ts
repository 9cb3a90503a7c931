/**
 * The changes that the actor `share-record` makes on request, one at a time. It owns the shares of
 * this datacenter and the claims of its replicas, so that no two of them can come to overlap.
 */

import { inSentence, mobius } from '../../base/shell/command.ts';
import type { WriteCommand } from '../../federation/replication/identity.ts';
import { findUnappliedList } from '../../federation/sites/stored-lists.ts';
import { SHARES_MAX } from '../../model/kv/key-share.ts';
import { writeRecord } from '../../state/fsm/write-row.ts';
import { ROWS } from '../../state/rows/table.ts';
import type { StoreSource } from '../../state/store/store.ts';
import type { StoreReader } from '../../state/store/view.ts';
import { recordAdditions } from './additions.ts';
import {
  type Claim,
  covers,
  findClaim,
  hasSource,
  overlaps,
  type Share,
  sharesIn,
  sourceIn,
} from './records.ts';

const TARGETS_MAX = 1000;

interface OfSource {
  readonly source: string;
}

/** The changes that resolve with a text resolve with their refusal, or with an empty one. */
export interface ShareChanges {
  /**
   * Adds datacenters and consents to the share of a prefix. With `isConsent`, a name that a pattern
   * of the share covers is not added, since it would then outlast the pattern.
   */
  share(added: Share & { readonly isConsent?: boolean }): Promise<string>;
  /** Removes these names and patterns from a share, or all if there are none. */
  unshare(details: Pick<Share, 'prefix' | 'to'>): Promise<string>;
  /** Removes these names from a share, as far as it has them. */
  end(details: Pick<Share, 'prefix' | 'to'>): Promise<void>;
  /** Withdraws consents that have served their purpose. */
  spend(details: { prefix: string; overwrite: string | null; mayEmpty: boolean }): Promise<void>;
  /** Begins to replicate from a source. */
  follow(details: OfSource): Promise<void>;
  claim(details: OfSource & Claim): Promise<string>;
  /** Keeps only the settled claims among `offered`. Without any offer, it forgets the source. */
  release(details: OfSource & { offered: readonly string[] }): Promise<void>;
}

export interface ShareOwnerDeps {
  readonly datacenter: string;
  readonly store: StoreSource;
  readonly raftApply: WriteCommand;
}

export function shareChanges(deps: ShareOwnerDeps): ShareChanges {
  const { store, raftApply } = deps;
  const stored = (prefix: string) => sharesIn(store.view()).find((one) => one.prefix === prefix);
  const put = (prefix: string, share: Share | undefined): Promise<void> => {
    const others = sharesIn(store.view()).filter((one) => one.prefix !== prefix);
    const shares = [...others, ...(share ? [recordAdditions(store.view(), share)] : [])];
    shares.sort((one, other) => (one.prefix < other.prefix ? -1 : 1));
    // An empty list stays, so that a restore can tell that the shares of its snapshot were ended.
    return writeRecord(raftApply, ROWS.shares, { shares });
  };
  const end: ShareChanges['end'] = async ({ prefix, to: ended }) => {
    const before = stored(prefix);
    if (before === undefined) return;
    const to = before.to.filter((name) => !ended.includes(name));
    const overwrite = before.overwrite.filter((name) => covers(store.view(), { to }, name));
    await put(prefix, to.length === 0 ? undefined : { ...before, to, overwrite });
  };
  return {
    async share(added) {
      const before = stored(added.prefix);
      const isNew = (name: string) =>
        !added.isConsent || !before || !covers(store.view(), before, name);
      const share = {
        ...before,
        prefix: added.prefix,
        to: union(before?.to, added.to.filter(isNew)),
        overwrite: union(before?.overwrite, added.overwrite),
        mayEmpty: added.mayEmpty || (before?.mayEmpty ?? false),
      };
      const refusal = shareRefusal(store.view(), share);
      if (refusal === '') await put(share.prefix, share);
      return refusal;
    },
    async unshare({ prefix, to: ended }) {
      const before = stored(prefix);
      const refusal = unshareRefusal(deps, before, { prefix, to: ended });
      if (before === undefined || refusal !== '') return refusal;
      await end({ prefix, to: ended.length === 0 ? before.to : ended });
      return '';
    },
    end,
    async spend(spent) {
      const before = stored(spent.prefix);
      if (before === undefined) return;
      const overwrite = before.overwrite.filter((name) => name !== spent.overwrite);
      const mayEmpty = before.mayEmpty && !spent.mayEmpty;
      if (overwrite.length === before.overwrite.length && mayEmpty === before.mayEmpty) return;
      await put(spent.prefix, { ...before, overwrite, mayEmpty });
    },
    ...claimChanges(deps),
  };
}

function claimChanges(deps: ShareOwnerDeps): Pick<ShareChanges, 'follow' | 'claim' | 'release'> {
  const { store, raftApply } = deps;
  return {
    async follow({ source }) {
      if (hasSource(store.view(), source)) return;
      await writeRecord(raftApply, ROWS.replicas.at(source), { source, claims: [] });
    },
    async claim({ source, prefix, isSettled }) {
      const before = sourceIn(store.view(), source);
      if (before === null) return `${deps.datacenter} has given up the replicas of ${source}`;
      const refusal = claimRefusal(store.view(), deps.datacenter, { source, prefix });
      if (refusal !== '') return refusal;
      const claims = [
        ...before.claims.filter((one) => one.prefix !== prefix),
        { prefix, isSettled },
      ];
      await writeRecord(raftApply, ROWS.replicas.at(source), { ...before, claims });
      return '';
    },
    async release({ source, offered }) {
      const row = ROWS.replicas.at(source);
      if (!hasSource(store.view(), source)) return;
      // Without reading the record, so that a damaged one can be removed.
      if (offered.length === 0) return writeRecord(raftApply, row, null);
      const before = sourceIn(store.view(), source);
      if (before === null) return;
      const claims = before.claims.filter((one) => one.isSettled && offered.includes(one.prefix));
      if (claims.length === before.claims.length) return;
      await writeRecord(raftApply, row, { ...before, claims });
    },
  };
}

function union(before: readonly string[] = [], added: readonly string[] = []): readonly string[] {
  return [...new Set([...before, ...added])].sort();
}

function shareRefusal(reader: StoreReader, { prefix, to }: Share): string {
  const replica = findClaim(reader, (claimed) => overlaps(claimed, prefix));
  if (replica !== undefined) {
    return `the keys under ${JSON.stringify(replica.prefix)} are a replica, and cannot be passed on: share them in ${replica.source}`;
  }
  const isNew = !sharesIn(reader).some((one) => one.prefix === prefix);
  const list = isNew ? findUnappliedList(reader, prefix) : undefined;
  if (list !== undefined) {
    return `the key ${JSON.stringify(list)} is a list of ports that hosts may follow, and "mobius apply" has not written it: apply a file with that group, or run ${inSentence(mobius('kv delete', {}, list))}`;
  }
  if (sharesIn(reader).filter((one) => one.prefix !== prefix).length >= SHARES_MAX) {
    return `a datacenter shares at most ${SHARES_MAX} prefixes: share a shorter prefix in place of several`;
  }
  if (to.length <= TARGETS_MAX) return '';
  return `a share lists at most ${TARGETS_MAX} datacenters: use a pattern such as 'shop-*'`;
}

function unshareRefusal(
  { datacenter, store }: ShareOwnerDeps,
  share: Share | undefined,
  { prefix, to: ended }: Pick<Share, 'prefix' | 'to'>,
): string {
  const quoted = JSON.stringify(prefix);
  if (share === undefined) {
    const replica = findClaim(store.view(), (claimed) => claimed === prefix);
    if (replica === undefined) return `${datacenter} does not share ${quoted}`;
    const giveUp = inSentence(mobius('kv unshare', { source: replica.source }));
    return `${quoted} is shared by ${replica.source}: end the share there. If ${replica.source} is lost, run ${giveUp} here`;
  }
  const kept = share.to.filter((name) => !ended.includes(name));
  for (const name of ended) {
    const pattern = name.includes('*')
      ? undefined
      : kept.find((one) => covers(store.view(), { to: [one] }, name));
    if (pattern !== undefined) {
      return `${name} gets ${quoted} by the pattern ${pattern}: share it with the others by name, and then end the share with the pattern`;
    }
    if (!share.to.includes(name)) {
      return `${quoted} is not shared with ${name}, but with ${share.to.join(', ')}`;
    }
  }
  return '';
}

/** Why a datacenter cannot become a replica of this prefix; empty if it can. */
export function claimRefusal(
  reader: StoreReader,
  datacenter: string,
  { source, prefix }: OfSource & Pick<Claim, 'prefix'>,
): string {
  const own = sharesIn(reader).find((share) => overlaps(share.prefix, prefix));
  if (own !== undefined) return `${datacenter} itself shares ${JSON.stringify(own.prefix)}`;
  const other = findClaim(reader, (claimed, from) => from !== source && overlaps(claimed, prefix));
  if (other === undefined) return '';
  return `${datacenter} already gets ${JSON.stringify(other.prefix)} from ${other.source}`;
}
