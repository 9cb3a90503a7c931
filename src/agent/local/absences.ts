/**
 * Keeps track of the services and checks that this agent has acknowledged and that the catalog lacks,
 * or has in an older form, each with the cause. `mobius status` and a reload report them.
 */

import { type Absence, absenceKey, type Obstacle } from './definitions.ts';
import type { CheckEntry, LocalState, ServiceEntry, Subject } from './state.ts';
import type { TriedWrite } from './sync.ts';

/** What a write registers: a service with its checks, or checks alone. */
export function subjectsOf(write: TriedWrite): readonly Subject[] {
  if (write.kind !== 'register') return [];
  const checks = write.checks.map(({ id }) => ({ kind: 'check', id }) as const);
  return write.service === null ? checks : [{ kind: 'service', id: write.service.id }, ...checks];
}

function entryOf(state: LocalState, { kind, id }: Subject): ServiceEntry | CheckEntry | undefined {
  return (kind === 'service' ? state.services : state.checks).get(id);
}

function absenceOf(state: LocalState, { kind, id }: Subject, obstacle: Obstacle): Absence {
  const service =
    kind === 'service'
      ? state.services.get(id)?.local?.service.Service
      : state.checks.get(id)?.local?.check.ServiceName;
  return { kind, id, service: service ?? '', ...obstacle };
}

/** Notes the refusals among these writes, and forgets those of what has now been written. */
export function withVerdicts(state: LocalState, writes: readonly TriedWrite[]): LocalState {
  if (state.absent.size === 0 && writes.every(({ refusal }) => !refusal)) return state;
  const absent = new Map(state.absent);
  for (const write of writes) {
    const subjects = subjectsOf(write);
    for (const subject of subjects) absent.delete(absenceKey(subject));
    // A refused service stands for its checks.
    const [first] = subjects;
    if (write.refusal && first && entryOf(state, first)?.local) {
      absent.set(absenceKey(first), absenceOf(state, first, write.refusal));
    }
  }
  return { ...state, absent };
}

/** Notes that the services which wait for a write have not reached the servers. */
export function withUnanswered(state: LocalState, text: string): LocalState {
  const absent = new Map(state.absent);
  for (const [id, { sync }] of state.services) {
    const subject = { kind: 'service', id } as const;
    if (sync !== 'pending') continue;
    absent.set(absenceKey(subject), absenceOf(state, subject, { cause: 'unanswered', text }));
  }
  return absent.size === 0 ? state : { ...state, absent };
}

function keeping(state: LocalState, lasts: (absence: Absence) => boolean): LocalState {
  if (state.absent.size === 0) return state;
  const kept = [...state.absent].filter(([, absence]) => lasts(absence));
  return kept.length === state.absent.size ? state : { ...state, absent: new Map(kept) };
}

/** Forgets what was deregistered, and what a start left out and is now registered again. */
export function withoutEnded(state: LocalState): LocalState {
  return keeping(state, (one) => !entryOf(state, one)?.local === (one.cause === 'not loaded'));
}

/** After a full comparison: forgets what the catalog has after all. */
export function withoutFound(state: LocalState): LocalState {
  return keeping(state, (one) => entryOf(state, one)?.sync !== 'synced');
}

function isOfFile({ local }: ServiceEntry | CheckEntry): boolean {
  return local !== null && ('definition' in local ? local.definition : local).origin === 'file';
}

/** The definitions of the configuration files that the catalog has refused. */
export function refusedDefinitions(state: LocalState): readonly Absence[] {
  return [...state.absent.values()].filter((one) => {
    const entry = entryOf(state, one);
    return one.cause !== 'unanswered' && entry !== undefined && isOfFile(entry);
  });
}

export function hasUnwrittenDefinitions({ services, checks }: LocalState): boolean {
  const entries = [...services.values(), ...checks.values()];
  return entries.some((entry) => entry.sync === 'pending' && isOfFile(entry));
}
