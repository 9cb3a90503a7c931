/**
 * Compares the holders of certificates with the rights that they have now, and enters those that have
 * lost theirs in the ledger. The chart `holder-review` decides when.
 */

import type { Authorizer } from '../../acl/authorizer.ts';
import { DAY_MS, HOUR_MS } from '../../base/time.ts';
import { expulsionsIn, membershipIndex } from '../../federation/members/records.ts';
import { pruneLedger, recordWithdrawals, writeAll } from '../../federation/withdrawals/ledger.ts';
import type { ACLToken } from '../../model/acl/acl.ts';
import { purposeOf } from '../../model/acl/token-purpose.ts';
import { readIdentity } from '../../model/ca/identity.ts';
import { OF_PERSON, type Withdrawal } from '../../model/withdrawals/withdrawal.ts';
import { writeRecord } from '../../state/fsm/write-row.ts';
import { ROWS } from '../../state/rows/table.ts';
import { maxIndex } from '../../state/store/index-rows.ts';
import { policyById, tokenByAccessor } from '../../state/store/read/acl.ts';
import { checkedRecordIn, checkedRecordsIn } from '../../state/store/read/checked-record.ts';
import * as tables from '../../state/store/tables.ts';
import type { StoreReader } from '../../state/store/view.ts';
import type { Log } from '../../world/log/log.ts';
import { inTurns, type Steps } from '../../world/turns.ts';
import { readAgreedNow } from '../autopilot/clock-check.ts';
import type { Needs } from '../endpoints/deps.ts';
import { listRevisions, writeRevisions } from '../people/revision.ts';
import type { Holder, HolderDeps } from './holders.ts';

/** A holder is forgotten when it has had no valid certificate for so long. A call can outlast one. */
const FORGOTTEN_AFTER_MS = 30 * DAY_MS;
/** Even the mark of expired certificates stays for so long, until each sidecar has seen it. */
const LISTED_MS = DAY_MS;
/** The mark and the row of a session stay so long after its end, for sidecars whose clocks are behind. */
const CLOCKS_MS = HOUR_MS;

const RIGHTS_TABLES = [
  tables.aclBindingRulesTable,
  tables.aclTokensTable,
  tables.aclPoliciesTable,
  tables.aclRolesTable,
];

export interface ReviewDeps extends HolderDeps, Needs<'clockCheck'> {
  readonly log: Log;
  isPrimary(): boolean;
  /** By the policies and roles in this server's store. */
  readonly rightsOf: (token: ACLToken) => Authorizer;
}

interface Loss {
  readonly holder: Holder;
  readonly reason: string;
  /** False if the right may be missing only between two writes, as while a policy is replaced. */
  readonly isCertain: boolean;
}

/** Changes with everything that a review depends on. */
export function readRightsVersion(reader: StoreReader): number {
  const holders = reader.scan(tables.systemMetadataTable, ROWS.holders.prefix);
  return holders.reduce(
    (latest, { ModifyIndex }) => Math.max(latest, ModifyIndex),
    Math.max(
      maxIndex(reader, ...RIGHTS_TABLES.map(({ name }) => name)),
      membershipIndex(reader, ''),
    ),
  );
}

/**
 * Withdraws the certificates of the holders that have certainly lost their right, or that lack it and
 * were among the `suspects` of the last review. Resolves with the IDs of the others that lack it.
 */
export async function reviewHolders(deps: ReviewDeps, suspects: readonly string[]) {
  const view = deps.store.view();
  const revisions = await inTurns(listRevisions(view, deps), deps.clock);
  const losses = await inTurns(findLosses(deps, view), deps.clock);
  const confirmed = new Set(suspects);
  const isFinal = ({ holder, isCertain }: Loss): boolean => isCertain || confirmed.has(holder.id);
  await withdraw(deps, losses.filter(isFinal));
  // This is a change of rights, whose losses the next review finds.
  await writeRevisions(deps.raftApply, revisions);
  return {
    version: readRightsVersion(view),
    suspects: losses.filter((one) => !isFinal(one)).map(({ holder }) => holder.id),
  };
}

/** Whether a review has still to withdraw something. */
export function hasLosses(deps: ReviewDeps, reader: StoreReader): boolean {
  return [findLosses(deps, reader), listRevisions(reader, deps)].some((steps) => {
    for (let step = steps.next(); ; step = steps.next())
      if (step.done) return step.value.length > 0;
  });
}

/** The entries that a review would write, for a server that can hold them only in memory. */
export function* listDueWithdrawals(
  deps: LossDeps,
  reader: StoreReader,
): Steps<readonly Withdrawal[]> {
  const losses = yield* findLosses(deps, reader);
  // A rotated token has a successor that this server lacks.
  const due = losses.filter(({ holder, isCertain }) => isCertain || holder.purpose === '');
  return entriesOf(deps, due);
}

type LossDeps = Pick<ReviewDeps, 'datacenter' | 'rightsOf' | 'clock'>;

function* findLosses(deps: LossDeps, reader: StoreReader): Steps<readonly Loss[]> {
  const expelled = expulsionsIn(reader).filter(({ Datacenter }) => Datacenter === deps.datacenter);
  const losses: Loss[] = [];
  for (const holder of checkedRecordsIn(reader, ROWS.holders)) {
    const isExpelled = expelled.some(
      ({ Node, AtMs }) => Node !== '' && Node === holder.node && holder.sinceMs <= AtMs,
    );
    const loss = isExpelled
      ? { reason: 'its node was expelled', isCertain: true }
      : holder.personUri === undefined
        ? findLostRight(deps, reader, holder)
        : findLostSession(deps, reader, holder);
    if (loss !== undefined) losses.push({ holder, ...loss });
    yield;
  }
  return losses;
}

function findLostRight(
  { rightsOf }: LossDeps,
  reader: StoreReader,
  { permit, accessorId, purpose, service, changesTokens }: Holder,
): Omit<Loss, 'holder'> | undefined {
  // A host fetches another token for a permit by itself, so only the end of the permit counts.
  if (permit !== '') {
    const isGranted = policyById(reader, permit).result !== null;
    return isGranted ? undefined : { reason: 'its permit was removed', isCertain: true };
  }
  const token = tokenByAccessor(reader, accessorId).result ?? findSuccessor(reader, purpose);
  if (token === undefined) {
    return { reason: 'its token was deleted', isCertain: purpose === '' && !changesTokens };
  }
  if (rightsOf(token).allows('service:write', service)) return undefined;
  return { reason: 'its token may no longer write the service', isCertain: false };
}

/**
 * Sidecars end the calls of a session at its time by themselves, so that needs no entry, which every site would
 * be sent. A further group ends nothing either.
 */
function findLostSession(
  { clock }: LossDeps,
  reader: StoreReader,
  { accessorId, personUri = '', untilMs }: Holder,
): Omit<Loss, 'holder'> | undefined {
  if (untilMs <= clock.now()) return undefined;
  const person = tokenByAccessor(reader, accessorId).result?.Person;
  if (!person) return { reason: 'its session was ended', isCertain: true };
  const certified = readIdentity(personUri)?.person?.groups ?? [];
  if (certified.every((group) => person.Groups?.includes(group))) return undefined;
  return { reason: 'the person has left a group', isCertain: true };
}

function findSuccessor(reader: StoreReader, purpose: string): ACLToken | undefined {
  if (purpose === '') return undefined;
  return reader.scan(tables.aclTokensTable, '').find((token) => purposeOf(token) === purpose);
}

function entriesOf(
  { clock, datacenter: Origin }: Pick<ReviewDeps, 'datacenter' | 'clock'>,
  losses: readonly Loss[],
): readonly Withdrawal[] {
  const AtMs = Math.floor(clock.now());
  return losses.flatMap(({ holder: { marks, untilMs, personUri } }) =>
    marks.map((Name): Withdrawal => {
      const UntilMs = personUri ? untilMs + CLOCKS_MS : Math.max(untilMs, AtMs + LISTED_MS);
      const Detail = personUri ? OF_PERSON : '';
      return { Kind: 'certificates', Name, Origin, AtMs, UntilMs, IsRevived: false, Detail };
    }),
  );
}

async function withdraw(deps: ReviewDeps, losses: readonly Loss[]): Promise<void> {
  const { raftApply, store, log } = deps;
  await recordWithdrawals(raftApply, store.view(), entriesOf(deps, losses));
  await writeAll(losses, async ({ holder, reason }) => {
    // The holder may have got its right back meanwhile, and a certificate with a new mark.
    if (isStored(store.view(), holder)) await forget(deps, holder);
    const { service, node, personUri } = holder;
    if (personUri) log.info('withdrew the certificates of a person', { person: service, reason });
    else log.info('withdrew the certificates of a service', { service, node, reason });
  });
}

function isStored(reader: StoreReader, holder: Holder): boolean {
  return checkedRecordIn(reader, ROWS.holders.at(holder.id)) === holder;
}

function forget({ raftApply }: HolderDeps, { id }: Holder): Promise<void> {
  return writeRecord(raftApply, ROWS.holders.at(id), null);
}

/** Deletes the entries of the ledger and the holders that can no longer matter. */
export async function pruneWithdrawals(deps: HolderDeps & Needs<'clockCheck'>): Promise<void> {
  const nowMs = await readAgreedNow(deps);
  const view = deps.store.view();
  await pruneLedger(deps.raftApply, view, nowMs);
  const gone = checkedRecordsIn(view, ROWS.holders).filter(
    ({ untilMs, personUri }) => nowMs > untilMs + (personUri ? CLOCKS_MS : FORGOTTEN_AFTER_MS),
  );
  await writeAll(gone, (holder) => forget(deps, holder));
}
