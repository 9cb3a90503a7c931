/**
 * Finds out which stores need a backup when one is due. A store needs none if its newest backup has
 * the present data, is intact, and is the one that a restore would take.
 */

import { textOf } from '../../base/errors/text.ts';
import { DAY_MS, HOUR_MS } from '../../base/time.ts';
import { hashContent } from '../../federation/backups/content.ts';
import { confirmedIn, ledgerAt, writeLedger } from '../../federation/backups/ledger.ts';
import { factsOf, newestFirst } from '../../federation/backups/names.ts';
import { resultIn, type StoreResult } from '../../federation/backups/records.ts';
import { keeperOf, LOCAL } from '../../federation/backups/settings.ts';
import { type BackupStore, listingOf, StoreDenial } from '../../federation/backups/store.ts';
import { inTurns } from '../../world/turns.ts';
import { judgeProof, readBack, type StepDeps } from './making.ts';
import type { Finding, PlannedStore } from './plan.ts';

/**
 * A bucket with a rule of its own gets a new copy at this age, whatever has changed. The servers do
 * not know the rule, and the shortest possible one removes an object after a day.
 */
const RENEW_BEFORE_RULE_MS = 12 * HOUR_MS;
/**
 * The same for the other stores that only list their copy: S3, and a keeper with a server of Consul. A list
 * does not show that a copy is damaged.
 */
const RENEW_LISTED_MS = 7 * DAY_MS;

type Held = StoreResult & { readonly held: NonNullable<StoreResult['held']> };

interface Checked {
  readonly client: BackupStore;
  readonly last: Held;
  readonly hasOwnRetention: boolean;
}

const RENEWAL = { kind: 'renewal' } as const;

/** The copy is still good, or the store has lost or damaged it, or it needs a successor anyway. */
type Outcome =
  | { readonly kind: 'good'; readonly safety?: Pick<StoreResult, 'Lack' | 'Remark'> }
  | { readonly kind: 'fault'; readonly reason: string }
  | typeof RENEWAL;

/**
 * Checks the newest backup of each store, all at the same time. `digest` is the hash of the members,
 * secrets and stores, some of which are in no table. Rejects only if raft fails.
 */
export async function checkStores(
  deps: StepDeps,
  { stores, digest }: { readonly stores: readonly PlannedStore[]; readonly digest: string },
  open: (store: string) => BackupStore,
): Promise<readonly Finding[]> {
  const { clock } = deps.world;
  const [view, nowMs] = [deps.store.view(), Math.floor(clock.now())];
  const content = await inTurns(hashContent(view), clock, deps.signal);
  const check = async ({ store, hasOwnRetention }: PlannedStore): Promise<Finding> => {
    const last = resultIn(view)?.stores.find(({ Store }) => Store === store);
    const held = last?.held;
    if (!last || held?.content !== content || held.digest !== digest) return { store, fault: '' };
    try {
      const checked = { client: open(store), last: { ...last, held }, hasOwnRetention };
      const outcome = await checkCopy(deps, checked);
      if (outcome.kind !== 'good')
        return { store, fault: outcome.kind === 'fault' ? outcome.reason : '' };
      const result = { ...last, ...outcome.safety, Error: '', CurrentMs: nowMs };
      return { store, fault: '', result };
    } catch (error) {
      if (store === LOCAL) return { store, fault: textOf(error) };
      // A store that does not answer would take no upload either, and may well have its copy.
      return { store, fault: '', result: { ...last, Error: textOf(error) } };
    }
  };
  const findings = await Promise.all(stores.map(check));
  const current = findings.flatMap(({ result }) => (result?.Error === '' ? result : []));
  if (current.length > 0) {
    deps.signal.throwIfAborted();
    const ledger = ledgerAt(deps.store.view(), nowMs, deps.settings.intervalMs);
    await writeLedger(deps.raftApply, confirmedIn(ledger, current));
  }
  return findings;
}

async function checkCopy(deps: StepDeps, checked: Checked): Promise<Outcome> {
  const { client, last } = checked;
  const { Name, held } = last;
  const proof = await client.prove?.(Name);
  if (proof === undefined) return checkListed(deps, checked);
  const { kind, error } = judgeProof(proof, Name, held.hash);
  if (kind !== 'intact') return { kind: 'fault', reason: error };
  const safety = { Lack: proof.lack, Remark: proof.remark };
  return findRival(deps, Name, proof.later) ?? { kind: 'good', safety };
}

/** Checks a store that gives no proof. A directory is read, since that costs nothing on the line. */
async function checkListed(deps: StepDeps, checked: Checked): Promise<Outcome> {
  const { client, last, hasOwnRetention } = checked;
  const { Store, Name, Warning, held } = last;
  const isRemote = Store === 's3' || keeperOf(Store) !== undefined;
  // Where the servers may not remove old backups, the manual advises a rule of the bucket.
  const hasRule = hasOwnRetention || (Store === 's3' && Warning !== '');
  const ageMs = deps.world.clock.now() - (factsOf(Name)?.atMs ?? 0);
  if (isRemote && Math.abs(ageMs) >= (hasRule ? RENEW_BEFORE_RULE_MS : RENEW_LISTED_MS)) {
    return RENEWAL;
  }
  const listing = await listingOf(client).catch((error: unknown) => {
    if (hasRule && error instanceof StoreDenial) return undefined;
    throw error;
  });
  if (listing === undefined) return { kind: 'good' };
  const backup = listing.backups.find((one) => one.Name === Name && one.Bytes === held.bytes);
  // A new leader has the backups of its own earlier terms at most.
  if (backup === undefined && Store === LOCAL) return RENEWAL;
  if (backup === undefined) return { kind: 'fault', reason: `${Name} is missing or cut short` };
  if (backup.isArchived) return RENEWAL;
  const verdict = isRemote ? undefined : await readBack(deps, client, { backup, hash: held.hash });
  if (verdict?.error) return { kind: 'fault', reason: verdict.error };
  // With a list alone, it is not known whether the keeper's other servers have caught up.
  if (last.Lack !== '') return RENEWAL;
  return findRival(deps, Name, listing.backups) ?? { kind: 'good' };
}

/**
 * A restore takes the backup with the latest name. That is another one after a wrong clock was set
 * right, or if a clone or an old image has written there. Only a new backup gets ahead of it.
 */
function findRival(
  { datacenter, world }: StepDeps,
  name: string,
  files: readonly { readonly Name: string }[],
): Outcome | undefined {
  const past = newestFirst([{ Name: name }, ...files], datacenter).filter(
    (one) => one.Name === name || one.atMs <= world.clock.now(),
  );
  return past[0]?.Name === name ? undefined : RENEWAL;
}
