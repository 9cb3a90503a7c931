/**
 * Tracks the registrations that wait for the catalog's answer. The agent applies a
 * registration at once, and remembers what it has replaced. If the catalog refuses any part, all of
 * it is taken back, so a refused registration has no effect. If the servers do not answer in time,
 * the registration stands, and `absences.ts` keeps track of it.
 */

import { listChangedKeys } from '../../base/derived-maps.ts';
import { sameValue } from '../../base/same-value.ts';
import { refusedDefinitions, subjectsOf, withoutEnded } from './absences.ts';
import { type Absence, absenceKey, type Obstacle } from './definitions.ts';
import {
  asRemovedCheck,
  type CheckEntry,
  type CheckResult,
  type LocalState,
  type ServiceEntry,
  withAliases,
  withoutService,
  withResults,
  withRetry,
} from './state.ts';
import type { TriedWrite } from './sync.ts';

/** Definitions that the error of a reload names. */
const NAMED_MAX = 5;

interface ChangeOf<Kind, Entry> {
  readonly kind: Kind;
  readonly id: string;
  readonly before: Entry | undefined;
  readonly after: Entry;
}

export type Change = ChangeOf<'service', ServiceEntry> | ChangeOf<'check', CheckEntry>;

export interface Waiter<Reply> {
  readonly reply: Reply;
  /** The first write that begins at this revision of the state, or later, decides. */
  readonly revision: number;
  /** `null` for a reload. Its files stay in force, so nothing is taken back. */
  readonly changes: readonly Change[] | null;
}

/** What the registration of these services has changed: themselves first, then their checks. */
export function serviceChanges(
  before: LocalState,
  after: LocalState,
  ids: readonly string[],
): readonly Change[] {
  const services = ids.flatMap((id): Change[] => {
    const entry = after.services.get(id);
    return entry ? [{ kind: 'service', id, before: before.services.get(id), after: entry }] : [];
  });
  const checks = listChangedKeys(before.checks, after.checks).filter((id) => {
    const owner = (after.checks.get(id)?.local ?? before.checks.get(id)?.local)?.definition
      .serviceId;
    return owner !== undefined && ids.includes(owner);
  });
  return [...services, ...checks.flatMap((id) => checkChanges(before, after, id))];
}

export function checkChanges(before: LocalState, after: LocalState, id: string): readonly Change[] {
  const entry = after.checks.get(id);
  return entry ? [{ kind: 'check', id, before: before.checks.get(id), after: entry }] : [];
}

export interface Settled<Reply> {
  readonly state: LocalState;
  /** The waiters that the next write decides. */
  readonly waiters: readonly Waiter<Reply>[];
  readonly accepted: readonly Reply[];
  readonly refused: readonly { readonly reply: Reply; readonly error: Error }[];
}

/** Decides the waiters whose registrations were part of the writes that began at `revision`. */
export function settled<Reply>(
  written: LocalState,
  all: readonly Waiter<Reply>[],
  { revision, writes }: { readonly revision: number; readonly writes: readonly TriedWrite[] },
): Settled<Reply> {
  const refusals = new Map<string, Obstacle>();
  for (const write of writes) {
    if (!write.refusal) continue;
    for (const subject of subjectsOf(write)) refusals.set(absenceKey(subject), write.refusal);
  }
  let state = written;
  let waiters = all.filter((one) => one.revision > revision);
  const accepted: Reply[] = [];
  const refused: { reply: Reply; error: Error }[] = [];
  // The newest first, so that each one is taken back to what it has found.
  for (const { reply, changes } of all.filter((one) => one.revision <= revision).reverse()) {
    const error = changes ? registrationError(changes, refusals) : reloadError(state);
    if (error === null) accepted.unshift(reply);
    else refused.unshift({ reply, error });
    if (error === null || changes === null) continue;
    const later = new Set(waiters.flatMap((one) => one.changes ?? []).map(absenceKey));
    const own = changes.filter((change) => !later.has(absenceKey(change)));
    state = takenBack(state, own, refusals);
    waiters = inheriting(waiters, changes);
  }
  // A later registration may equal a refused one, and then counts as written.
  const again = waiters.flatMap((one) => one.changes ?? []);
  const repeated = again.filter((change) => refusals.has(absenceKey(change)));
  return { state: withRetry(state, repeated), waiters, accepted, refused };
}

function registrationError(
  changes: readonly Change[],
  refusals: ReadonlyMap<string, Obstacle>,
): Error | null {
  const refusal = changes.map((change) => refusals.get(absenceKey(change))).find(Boolean);
  return refusal ? new Error(`The catalog has refused the registration: ${refusal.text}`) : null;
}

function reloadError(state: LocalState): Error | null {
  const absent = refusedDefinitions(state);
  const [first] = absent;
  if (first === undefined) return null;
  const alike = absent.filter(({ cause }) => cause === first.cause).slice(0, NAMED_MAX);
  const names = alike.map(({ kind, id }) => `the ${kind} ${JSON.stringify(id)}`).join(', ');
  const more = absent.length > alike.length ? ` and ${absent.length - alike.length} more` : '';
  return new Error(
    `The configuration is in force, but the catalog has refused ${names}${more}, which the agent keeps trying to register. ${reloadCause(first)}`,
  );
}

/** The words of the servers would tell the caller of the reload that its own token is at fault. */
function reloadCause({ cause, text }: Absence): string {
  return cause === 'denied'
    ? 'The token may not write it: set "token" in its definition, or acl.tokens.config_file_service_registration.'
    : text;
}

/** The first later waiter that has replaced a refused change returns to what that change had found. */
function inheriting<Reply>(
  waiters: readonly Waiter<Reply>[],
  refused: readonly Change[],
): Waiter<Reply>[] {
  const left = new Map(refused.map((change) => [absenceKey(change), change]));
  const inherit = (change: Change): Change => {
    const earlier = left.get(absenceKey(change));
    left.delete(absenceKey(change));
    return earlier ? ({ ...change, before: earlier.before } as Change) : change;
  };
  return waiters.map((one) => ({ ...one, changes: one.changes?.map(inherit) ?? null }));
}

/** What a deregistration or a reload has changed meanwhile stays as it is. */
function isInForce(state: LocalState, change: Change): boolean {
  if (change.kind === 'service') {
    return sameValue(state.services.get(change.id)?.local?.service, change.after.local?.service);
  }
  return sameValue(state.checks.get(change.id)?.local?.definition, change.after.local?.definition);
}

function takenBack(
  state: LocalState,
  all: readonly Change[],
  refusals: ReadonlyMap<string, Obstacle>,
): LocalState {
  const changes = all.filter((change) => isInForce(state, change));
  let next = state;
  for (const { kind, id, before } of changes) {
    if (kind === 'service' && !before?.local) next = withoutService(next, id);
  }
  const [services, checks] = [new Map(next.services), new Map(next.checks)];
  const absent = new Map(next.absent);
  for (const change of changes) {
    const isRefused = refusals.has(absenceKey(change));
    absent.delete(absenceKey(change));
    if (change.kind === 'service') {
      restore(services, change, isRefused, { ...change.after, local: null, sync: 'removed' });
    } else {
      const owner = change.before?.local?.definition.serviceId ?? '';
      const isOwned = owner === '' || services.get(owner)?.local;
      if (isOwned) restore(checks, change, isRefused, asRemovedCheck(change.after));
    }
  }
  const restored = withAliases({ ...next, services, checks, absent });
  return withoutEnded(withRetry(withResults(restored, newerResults(state, changes)), changes));
}

/** The results that have arrived for replaced checks meanwhile hold for the former checks too. */
function newerResults(state: LocalState, changes: readonly Change[]): readonly CheckResult[] {
  return changes.flatMap((change) => {
    const present = change.kind === 'check' && state.checks.get(change.id)?.local;
    if (!present || present.definition.run.kind !== change.before?.local?.definition.run.kind) {
      return [];
    }
    return [{ id: change.id, status: present.check.Status, output: present.check.Output }];
  });
}

/** What is new and has never reached the catalog need not be removed from there. */
function restore<Entry extends ServiceEntry | CheckEntry>(
  entries: Map<string, Entry>,
  { id, before }: ChangeOf<string, Entry>,
  isRefused: boolean,
  removed: Entry,
): void {
  if (before?.local) entries.set(id, before);
  else if (before === undefined && isRefused) entries.delete(id);
  else entries.set(id, removed);
}

/** For each service and check that a caller waits for, by its key: the key of what was registered. */
export function awaitedOf(waiters: readonly Waiter<unknown>[]): ReadonlyMap<string, string> {
  const awaited = new Map<string, string>();
  for (const { changes } of waiters) {
    const keys = changes?.map(absenceKey) ?? [];
    for (const key of keys) awaited.set(key, keys[0] ?? key);
  }
  return awaited;
}
