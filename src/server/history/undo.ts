/**
 * Carries out an undo on the leader. It writes through the usual methods with the caller's token, so
 * rights, rules and the quota apply as always, and each write checks that the object is still as the
 * plan has seen it. The undo is in the history like any other write, and can be undone.
 */

import { refusalText } from '../../acl/refusal.ts';
import { textOf } from '../../base/errors/text.ts';
import { type ConfigEntryRow, configEntryRow } from '../../model/config-entry/config-entry.ts';
import { UndoPlan, type UndoRequest } from '../../model/history/undo.ts';
import { recordedIntention } from '../../model/intention/caller.ts';
import {
  Intention,
  IntentionRequest,
  ServiceIntentions,
  SourceIntention,
} from '../../model/intention/intention.ts';
import { DirEntry } from '../../model/kv/kv.ts';
import { TxnOp } from '../../model/kv/txn.ts';
import { RpcError, type RpcOrigin } from '../../rpc/method.ts';
import { CONFIG_ENTRY_APPLY, CONFIG_ENTRY_DELETE } from '../../rpc/methods/config-entry.ts';
import { INTENTION_APPLY } from '../../rpc/methods/intention.ts';
import { KVS_APPLY } from '../../rpc/methods/kvs.ts';
import { TXN_APPLY } from '../../rpc/methods/txn.ts';
import { serviceIntentions } from '../../state/store/index.ts';
import { decode, encode } from '../../wire/msgpack/schema.ts';
import { Turns } from '../../world/turns.ts';
import type { Needs } from '../endpoints/deps.ts';
import { leadingCurrent } from '../endpoints/read.ts';
import type { StoreLimit } from '../quota/limit.ts';
import { authorOf } from './authors.ts';
import { type HistoryReadDeps, readHistory } from './read.ts';
import {
  earlierEntry,
  entryNameOf,
  holdBackUnsafeEntries,
  isAsInEntry,
  isDue,
  pastOf,
  rightsFor,
  type Step,
  stepFor,
  UNDONE_KINDS,
} from './undo-plan.ts';
import { isWhollyExcluded, warningsOf } from './undo-warnings.ts';

/** What is kept needs a decision, so all of it is named, as far as a reply has room. */
const LISTED = { dueMax: 100, keptLengthMax: 2 ** 20 };
/** Of one transaction: well below the size from which Raft's entries should be split. */
const BATCH = { keysMax: 1_000, bytesMax: 256 * 1024 };

interface UndoDeps extends HistoryReadDeps, Needs<'rpc' | 'replication'> {
  /** The quota of this server, which says how much memory it has. */
  readonly storeLimit: () => StoreLimit;
}

interface Writing {
  readonly deps: UndoDeps;
  readonly caller: { readonly Datacenter: string; readonly Token: string };
  readonly signal: AbortSignal;
  /** The config entries that are put back. */
  readonly entries: readonly Step[];
}

export async function undo(
  deps: UndoDeps,
  request: UndoRequest,
  origin: RpcOrigin,
): Promise<UndoPlan> {
  if ((request.Index === 0) === (request.AtMs === 0))
    throw new RpcError('give either an ID or a time');
  if (request.Kind !== '' && !UNDONE_KINDS.includes(request.Kind))
    throw new RpcError('only keys, config entries and intentions can be put back');
  await leadingCurrent(deps);
  const stored = deps.store.view();
  const Index = stored.appliedIndex;
  const Datacenter = deps.datacenter;
  const past =
    request.AtMs > deps.clock.now()
      ? 'That time is in the future.'
      : await pastOf(request, deps.storeLimit(), (query) =>
          readHistory(deps, { ...query, Datacenter }, origin),
        );
  if (typeof past === 'string') return UndoPlan.of({ Index, Refusal: past });
  // An empty plan would say that nothing differs, which is not known.
  if (past.length === 0 && isWhollyExcluded(stored, request)) {
    const Refusal =
      'These keys were excluded from the history, so it does not know what they were.';
    return UndoPlan.of({ Index, Refusal });
  }
  const may = await deps.acls?.resolve(request.Token);
  const turns = new Turns(deps.clock);
  const primary = deps.replication()?.primary;
  const each: Step[] = [];
  for (const one of past) {
    const lacked = may && rightsFor(one).find(([right, name]) => !may.allows(right, name));
    if (lacked)
      throw new RpcError(refusalText((await authorOf(deps, request, origin)).Token, ...lacked));
    each.push(stepFor(one, request, stored, primary));
    if (turns.over) await turns.next();
  }
  const steps = holdBackUnsafeEntries(each);
  const reader = { may, accessor: (await authorOf(deps, request, origin)).Token };
  const about = { Index, Warnings: warningsOf(stored, request, past, reader) };
  const planned = planOf(steps, about);
  if (request.DryRun || planned.Refusal !== '') return planned;
  const entries = steps.filter((step) => step.kind === 'config' && isDue(step));
  const caller = { Datacenter, Token: request.Token };
  const writing = { deps, caller, signal: origin.signal, entries };
  const done = planOf(await carriedOut(writing, steps), about);
  return { ...done, Applied: done.Refusal === '' };
}

function planOf(steps: readonly Step[], about: Pick<UndoPlan, 'Index' | 'Warnings'>): UndoPlan {
  const of = (action: Step['action']) => steps.filter((step) => step.action === action);
  const [restored, deleted, kept] = [of('restore'), of('delete'), of('keep')];
  const Forcible = kept.filter(({ isForcible }) => isForcible).length;
  const isRefused = kept.length > 0 && restored.length + deleted.length === 0;
  const why = kept.length === 1 ? `: ${kept[0]?.reason}` : '';
  return UndoPlan.of({
    ...about,
    Refusal: isRefused ? `Nothing is put back${why}.` : '',
    Restored: restored.length,
    Deleted: deleted.length,
    Kept: kept.length,
    Forcible,
    Unchanged: of('none').length,
    Steps: [restored.slice(0, LISTED.dueMax), deleted.slice(0, LISTED.dueMax), fitting(kept)]
      .flat()
      .map(({ kind, name, action, reason }) => ({
        Kind: kind,
        Name: name,
        Action: action,
        Reason: reason,
      })),
  });
}

function fitting(steps: readonly Step[]): readonly Step[] {
  let length = 0;
  return steps.filter(({ name, reason }) => {
    length += name.length + reason.length;
    return length <= LISTED.keptLengthMax;
  });
}

/** The steps as they have turned out. */
async function carriedOut(writing: Writing, steps: readonly Step[]): Promise<readonly Step[]> {
  const due = steps.filter(isDue);
  const overtaken = new Set<Step>();
  let done = 0;
  try {
    for (const batch of batchesOf(due)) {
      for (const step of await write(writing, batch)) overtaken.add(step);
      done += batch.length;
    }
  } catch (cause) {
    if (done === 0) throw cause;
    const progress = `the undo stopped after ${done} of ${due.length} objects, and continues if it is repeated`;
    throw new RpcError(`${progress}: ${textOf(cause)}`, { cause });
  }
  const kept = { action: 'keep', reason: 'it was written while the undo ran' } as const;
  return steps.map((step) => (overtaken.has(step) ? { ...step, ...kept } : step));
}

type Batch = readonly [Step, ...Step[]];

/** Keys by size, the intentions of each destination together, and each entry alone. */
function batchesOf(steps: readonly Step[]): readonly Batch[] {
  const batches = new Map<string, [Step, ...Step[]]>();
  let keys = { batch: 0, count: 0, bytes: 0 };
  for (const step of steps) {
    let name = `${step.kind} ${step.kind === 'intention' ? step.service : step.name}`;
    if (step.kind === 'key') {
      const bytes = step.name.length + (step.first.Old?.Bytes?.length ?? 0);
      const isFull = keys.count >= BATCH.keysMax || keys.bytes + bytes > BATCH.bytesMax;
      if (isFull) keys = { batch: keys.batch + 1, count: 0, bytes: 0 };
      keys = { batch: keys.batch, count: keys.count + 1, bytes: keys.bytes + bytes };
      name = `keys ${keys.batch}`;
    }
    const batch = batches.get(name);
    if (batch === undefined) batches.set(name, [step]);
    else batch.push(step);
  }
  // An entry of intentions comes before the single ones that were changed earlier than it.
  return [...batches.values()].sort(
    ([a], [b]) => Number(b.kind === 'config') - Number(a.kind === 'config'),
  );
}

/** Resolves with the steps whose objects have changed since the plan. */
async function write(writing: Writing, batch: Batch): Promise<readonly Step[]> {
  const [first] = batch;
  if (first.kind === 'key') return writeKeys(writing, batch);
  if (first.kind === 'intention') return writeIntentions(writing, batch);
  const row = earlierEntry(first.name, first.first);
  return (await writeEntry(writing, row, first.index, first.action)) ? [] : batch;
}

async function writeKeys(writing: Writing, batch: readonly Step[]): Promise<readonly Step[]> {
  const { deps, caller, signal } = writing;
  const ops = batch.map(({ name, index, first: { Old } }) => ({
    Verb: Old === null ? 'delete-cas' : 'cas',
    DirEnt: DirEntry.of({
      Key: name,
      Value: Old?.Bytes ?? null,
      Flags: Old?.Flags ?? 0n,
      ModifyIndex: index,
    }),
  }));
  const [only] = ops;
  if (only === undefined) return [];
  // Only the write of a single key can be split, which a large value needs.
  if (ops.length === 1) {
    const request = { ...caller, Op: only.Verb, DirEnt: only.DirEnt };
    return (await deps.rpc.call(KVS_APPLY, request, signal)) ? [] : batch;
  }
  const Ops = ops.map((KV) => TxnOp.of({ KV }));
  const errors = (await deps.rpc.call(TXN_APPLY, { ...caller, Ops }, signal)).Errors ?? [];
  if (errors.length === 0) return [];
  const other = errors.find(({ What }) => !What.includes('index is stale'));
  if (other !== undefined) throw new RpcError(other.What);
  const stale = new Set(errors.map(({ OpIndex }) => batch[OpIndex]));
  const rest = batch.filter((step) => !stale.has(step));
  return [...batch.filter((step) => stale.has(step)), ...(await writeKeys(writing, rest))];
}

async function writeEntry(
  { deps, caller, signal }: Writing,
  row: ConfigEntryRow,
  ModifyIndex: number,
  action: Step['action'],
): Promise<boolean> {
  const request = { ...caller, Kind: row.Kind, Entry: { ...row, ModifyIndex } };
  if (action === 'restore')
    return deps.rpc.call(CONFIG_ENTRY_APPLY, { ...request, Op: 'upsert-cas' }, signal);
  const { Deleted } = await deps.rpc.call(
    CONFIG_ENTRY_DELETE,
    { ...request, Op: 'delete-cas' },
    signal,
  );
  return Deleted === true;
}

/** Changes only these sources of the destination's entry. */
async function writeIntentions(writing: Writing, batch: Batch): Promise<readonly Step[]> {
  const [{ service }] = batch;
  const stored = writing.deps.store.view();
  const entry = serviceIntentions(stored, service).result;
  const sources = new Map(
    (entry?.Sources ?? []).map((one) => [recordedIntention(one, service), one]),
  );
  const index = entry?.ModifyIndex ?? 0;
  // If the undo itself has just written the entry, the indexes of the plan no longer apply.
  const whole = writing.entries.find(({ name }) => name.toLowerCase() === entryNameOf(batch[0]));
  const isAsPlanned = (step: Step): boolean =>
    whole ? isAsInEntry(step, whole, stored) : step.index === (sources.has(step.name) ? index : 0);
  if (!batch.every(isAsPlanned)) return batch;
  // It has also deleted those that were created, deleted, and created again with the entry.
  if (batch.every(({ name, first }) => first.Old === null && !sources.has(name))) return [];
  const olds = batch.map(({ first: { Old } }) => Old?.Bytes && decode(SourceIntention, Old.Bytes));
  if ([...sources.values(), ...olds].every((source) => source?.LegacyID !== '')) {
    for (const [at, { name }] of batch.entries()) {
      await writeById(writing, service, olds[at] ?? undefined, sources.get(name));
    }
    return [];
  }
  for (const [at, { name }] of batch.entries()) {
    const old = olds[at];
    if (old) sources.set(name, old);
    else sources.delete(name);
  }
  const unnumbered = {
    LegacyID: '',
    LegacyMeta: null,
    LegacyCreateTime: null,
    LegacyUpdateTime: null,
  };
  const Sources = [...sources.values()].map((source) => ({ ...source, ...unnumbered }));
  const next = ServiceIntentions.of({
    ...entry,
    Kind: 'service-intentions',
    Name: service,
    Sources,
  });
  const row = configEntryRow(encode(ServiceIntentions, next));
  return (await writeEntry(writing, row, index, Sources.length === 0 ? 'delete' : 'restore'))
    ? []
    : batch;
}

/** Intentions that programs address by ID would lose their IDs if their entry were written. */
function writeById(
  { deps, caller, signal }: Writing,
  DestinationName: string,
  old: SourceIntention | undefined,
  now: SourceIntention | undefined,
): Promise<string> {
  const {
    Name: SourceName,
    Action,
    Description,
    LegacyMeta: Meta,
  } = (old ?? now) as SourceIntention;
  const names = { SourceNS: 'default', DestinationNS: 'default', SourceName, DestinationName };
  const intention = Intention.of({ ...names, ID: now?.LegacyID ?? '', Action, Description, Meta });
  const Op = old === undefined ? 'delete' : now === undefined ? 'create' : 'update';
  return deps.rpc.call(
    INTENTION_APPLY,
    IntentionRequest.of({ ...caller, Op, Intention: intention }),
    signal,
  );
}
