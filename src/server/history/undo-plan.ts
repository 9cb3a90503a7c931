/**
 * Plans an undo: reads from the history what the objects were, compares that with what they are, and
 * decides for each whether it is put back or kept.
 */

import { withoutStatus } from '../../model/api-gateway/status.ts';
import {
  type ConfigEntryRow,
  configEntryRow,
  isShared,
} from '../../model/config-entry/config-entry.ts';
import {
  type HistoryPage,
  HistoryQuery,
  type Span,
  type StoredChange,
  type Version,
} from '../../model/history/change.ts';
import { entryNamed } from '../../model/history/names.ts';
import type { UndoRequest } from '../../model/history/undo.ts';
import { recordedIntention } from '../../model/intention/caller.ts';
import { ServiceIntentions, SourceIntention } from '../../model/intention/intention.ts';
import type { Demand } from '../../rpc/needs.ts';
import { entryWriteRights } from '../../rpc/permits/config-entry.ts';
import { configEntry, serviceIntentions } from '../../state/store/index.ts';
import { sameBytes } from '../../state/store/same.ts';
import { kvsTable } from '../../state/store/tables.ts';
import type { StoreReader } from '../../state/store/view.ts';
import { any, decode, encode } from '../../wire/msgpack/schema.ts';
import type { StoreLimit } from '../quota/limit.ts';
import { findClaim } from '../shares/records.ts';
import { ENDED_WITH_SESSION, entryVersion, meaningOf } from './describe.ts';
import { covers } from './spans.ts';

/** The plan is in the leader's memory, and is carried out within one call. */
const OBJECTS_MAX = 100_000;
const MIB = 2 ** 20;
const BYTES = { min: 8 * MIB, max: 128 * MIB };
/** On a small server, the three undos that may run together must fit beside a store that is full. */
const QUOTA_FOR_EACH = { objectBytes: 2_048, byteBytes: 4 };
const PAGE_LIMIT = 10_000;
export const UNDONE_KINDS: readonly string[] = ['key', 'config', 'intention'];

/** What the history says of one object. */
export interface Past {
  readonly kind: string;
  readonly name: string;
  /** The destination of an intention. */
  readonly service: string;
  /** Its first change among those that are undone, whose `Old` it gets back. */
  readonly first: StoredChange;
  readonly changes: number;
  /** Whether its last change was the taking or the end of a lock. */
  readonly isLock: boolean;
}

export interface Step extends Past {
  readonly action: 'restore' | 'delete' | 'keep' | 'none';
  readonly reason: string;
  readonly isForcible: boolean;
  /** The index at which the present version was written; 0 if there is none. */
  readonly index: number;
}

function limitsOf({ heapBytes, totalBytes }: StoreLimit) {
  const bytes = Math.max(BYTES.min, Math.min(BYTES.max, totalBytes / QUOTA_FOR_EACH.byteBytes));
  return {
    objectsMax: Math.min(OBJECTS_MAX, Math.floor(heapBytes / QUOTA_FOR_EACH.objectBytes)),
    mebibytesMax: Math.floor(bytes / MIB),
  };
}

/** The objects that the request is about, or the reason why it cannot be carried out. */
export async function pastOf(
  request: UndoRequest,
  quota: StoreLimit,
  read: (query: HistoryQuery) => Promise<HistoryPage>,
): Promise<readonly Past[] | string> {
  const { objectsMax, mebibytesMax } = limitsOf(quota);
  const { Index, Part, AtMs, Kind, Name, Prefix, Token } = request;
  const Kinds = Index > 0 && Prefix === '' ? [...UNDONE_KINDS] : [Kind || 'key'];
  if (Name.startsWith('service-intentions/') && Kind === 'config') Kinds.push('intention');
  const asked = { Index, Part, Name, Prefix, Token, Kinds, SinceMs: AtMs, Limit: PAGE_LIMIT };
  const query = HistoryQuery.of({ ...asked, All: true, Values: true, AllowStale: true });
  const objects = new Map<string, Past>();
  let bytes = 0;
  for (let page = await read(query); ; page = await read({ ...query, Before: page.Next })) {
    const lack = lackOf(request, page.Covered);
    if (lack !== undefined) return lack + unansweredNote(page);
    for (const change of page.Changes) {
      if (change.Kind === 'gap' || change.IsOfFormerLog || !isAsked(request, change)) continue;
      const kind = change.Kind === 'lock' ? 'key' : change.Kind;
      const key = `${kind} ${identityOf(change)}`;
      const known = objects.get(key);
      const first = known === undefined || change.Index < known.first.Index ? change : known.first;
      // The newest change comes first.
      const isLock =
        known?.isLock ?? (change.Kind === 'lock' || change.Text === ENDED_WITH_SESSION);
      const changes = (known?.changes ?? 0) + 1;
      objects.set(key, { kind, name: first.Name, service: first.Service, first, changes, isLock });
      bytes += bytesOf(first) - bytesOf(known?.first);
    }
    if (objects.size > objectsMax || bytes > mebibytesMax * MIB) {
      return `One undo puts back at most ${objectsMax} objects and ${mebibytesMax} MiB. Name a longer prefix, and repeat it for the others.`;
    }
    if (page.Next === null) break;
  }
  const found = [...objects.values()].filter((one) => !isInWholeEntry(one, objects));
  if (found.length > 0 || Index === 0) return found.sort((a, b) => (a.name < b.name ? -1 : 1));
  const other = await read({ ...query, Kinds: [], Prefix: '', Values: false, Limit: 1 });
  return whyNothing(
    request,
    other.Changes.find(({ Kind }) => Kind !== 'gap'),
  );
}

/** `change` is one that the ID names, of any kind, if the token may read one. */
function whyNothing({ Prefix }: UndoRequest, change: StoredChange | undefined): string {
  if (change === undefined) {
    return 'The history has no change with this ID, or none that the token may read. Each datacenter has its own IDs.';
  }
  if (Prefix !== '') return 'This ID names no change of a key with that prefix.';
  return `This ID names a change of the kind ${change.Kind}, and only keys, config entries and intentions can be put back. Its earlier value is there to be read.`;
}

/** The name of an entry ignores case, and so does a destination. Keys and sources do not. */
function identityOf({ Kind, Name, Service }: StoredChange): string {
  if (Kind === 'config') return Name.toLowerCase();
  return Name.slice(0, Name.length - Service.length) + Service.toLowerCase();
}

function bytesOf(change: StoredChange | undefined): number {
  return (change?.Old?.Bytes?.length ?? 0) + (change?.New?.Bytes?.length ?? 0);
}

/** A search by name also finds what belongs to a service of that name. An undo must not. */
function isAsked({ Kind, Name }: UndoRequest, change: StoredChange): boolean {
  if (Name === '' || Kind === 'key') return true;
  const name = change.Kind === Kind ? change.Name : `service-intentions/${change.Service}`;
  return name.toLowerCase() === Name.toLowerCase();
}

/** An entry of intentions that is put back as a whole, as it was before, brings its sources along. */
function isInWholeEntry(past: Past, all: ReadonlyMap<string, Past>): boolean {
  const whole = past.kind === 'intention' && all.get(`config ${entryNameOf(past)}`);
  return whole ? whole.first.Index <= past.first.Index : false;
}

/** What seems to be missing may be on a server that has not answered, or has not read its files. */
function unansweredNote({ Unanswered }: HistoryPage): string {
  if (Unanswered.length === 0) return '';
  return ` That may be only for now, because not all servers have answered in full (${Unanswered.join('; ')}). Repeat the undo when they do.`;
}

function lackOf({ Index, AtMs }: UndoRequest, spans: readonly Span[]): string | undefined {
  const [first, last] = [spans[0], spans.at(-1)];
  if (first === undefined || last === undefined) return 'The history is still empty.';
  const at = ({ FromMs }: Span): string => new Date(FromMs).toISOString();
  if (Index > 0 ? Index <= first.After : AtMs < first.FromMs) {
    return `The history no longer reaches back that far: it begins at ${at(first)}. A backup may have the earlier state.`;
  }
  if (Index > 0 ? Index > last.Through || covers(spans, Index) : AtMs >= last.FromMs)
    return undefined;
  const since = Index > 0 ? 'there' : 'after that time';
  return `The history has a gap ${since}, so it does not know all that was changed. It is complete from ${at(last)} on.`;
}

/** What an object is now. */
interface Present {
  readonly version: Version | null;
  readonly isHeld: boolean;
}

function presentOf(past: Past, stored: StoreReader): Present {
  const { kind, name, service } = past;
  if (kind === 'key') {
    const row = stored.first(kvsTable, name);
    const version = row && {
      Bytes: row.Value,
      Flags: row.Flags,
      Index: row.ModifyIndex,
      Withheld: '',
    };
    return { version: version ?? null, isHeld: Boolean(row?.Session) };
  }
  if (kind === 'config') {
    const { Kind, Name } = entryNamed(name);
    return { version: entryVersion(configEntry(stored, Kind, Name).result), isHeld: false };
  }
  return { version: intentionIn(serviceIntentions(stored, service).result, past), isHeld: false };
}

function intentionIn(entry: ServiceIntentions | null, { name, service }: Past): Version | null {
  const source = entry?.Sources?.find((one) => recordedIntention(one, service) === name);
  if (!entry || !source) return null;
  const Bytes = encode(SourceIntention, source);
  return { Bytes, Flags: 0n, Index: entry.ModifyIndex, Withheld: '' };
}

const EMPTY = new Uint8Array(0);

/** The bytes of a version, without what the servers add by themselves. An undo does not put that back. */
function writtenOf({ kind, name }: Past, { Bytes }: Version): Uint8Array {
  const bytes = Bytes ?? EMPTY;
  if (kind === 'intention') return meaningOf(decode(SourceIntention, bytes));
  return kind === 'config' ? withoutStatus(entryNamed(name).Kind, bytes) : bytes;
}

function isSame(past: Past, a: Version | null, b: Version | null): boolean {
  if (a === null || b === null) return a === b;
  if (a.Withheld !== '' || b.Withheld !== '') return a.Index === b.Index;
  return a.Flags === b.Flags && sameBytes(writtenOf(past, a), writtenOf(past, b));
}

const WITHHELD: Readonly<Record<string, string>> = {
  secret: 'its earlier value is a secret, which the history does not store',
  erased: 'its earlier value was erased',
  earlier: 'your token may not write it',
};

/**
 * The datacenter of which the object is a copy now. Who has written it says nothing about that: the
 * primary may have moved since, and a share may have begun or ended.
 */
function originOf({ kind, name }: Past, stored: StoreReader, primary: string | undefined) {
  if (kind === 'key') return findClaim(stored, (prefix) => name.startsWith(prefix))?.source;
  return kind === 'intention' || isShared(entryNamed(name)) ? primary : undefined;
}

/** `primary`: the datacenter from which this one replicates; `undefined` if it is the primary itself. */
export function stepFor(
  past: Past,
  request: UndoRequest,
  stored: StoreReader,
  primary: string | undefined,
): Step {
  const { Old, New } = past.first;
  const { version, isHeld } = presentOf(past, stored);
  const index = version?.Index ?? 0;
  const step = (action: Step['action'], reason = '', isForcible = false): Step => ({
    ...{ action, reason, isForcible, index },
    ...past,
  });
  if (isSame(past, Old, version)) return step('none');
  const origin = originOf(past, stored, primary);
  if (origin !== undefined) return step('keep', `it is a copy: undo the change in ${origin}`);
  if (Old !== null && Old.Withheld !== '') {
    return step(
      'keep',
      WITHHELD[Old.Withheld] ?? 'its earlier value was too large to be stored then',
    );
  }
  if (request.Planned > 0 && index > request.Planned) {
    return step('keep', 'it was written after the plan was made');
  }
  if (isHeld && past.isLock && Old === null) {
    return step('keep', 'a session holds its lock, which a deletion would break');
  }
  const isAsLeft = isSame(past, New, version);
  const conflict = isHeld
    ? 'a session holds its lock'
    : conflictOf(past, request, version, isAsLeft);
  if (conflict !== '' && !request.Force) return step('keep', conflict, true);
  return step(Old === null ? 'delete' : 'restore');
}

/**
 * The earlier version of an entry of intentions has the intentions that were changed before it as that
 * change has left them. So the entry is put back only if each of those is put back afterwards.
 */
export function holdBackUnsafeEntries(steps: readonly Step[]): readonly Step[] {
  const left = steps.filter((step) => step.kind === 'intention' && !isDue(step));
  const byEntry = new Map(left.map((step) => [entryNameOf(step), step]));
  return steps.map((step) => {
    const single = step.kind === 'config' && isDue(step) && byEntry.get(step.name.toLowerCase());
    if (!single) return step;
    const reason = `that would change the intention ${single.name}`;
    return { ...step, action: 'keep', reason, isForcible: single.isForcible };
  });
}

export function isDue({ action }: Step): boolean {
  return action === 'restore' || action === 'delete';
}

/** `KIND/NAME` of the entry that has an intention, in lower case. */
export function entryNameOf({ service }: Past): string {
  return `service-intentions/${service.toLowerCase()}`;
}

/** Whether an intention is now as the earlier version of its entry has it. */
export function isAsInEntry(past: Past, { first }: Past, stored: StoreReader): boolean {
  const entry = first.Old?.Bytes ? decode(ServiceIntentions, first.Old.Bytes) : null;
  return isSame(past, intentionIn(entry, past), presentOf(past, stored).version);
}

/**
 * An undo takes back one change of each object. What came after that change is somebody's newer work.
 * When a time is named, so is an object that did not exist then; and nothing is lost if none exists now.
 */
function conflictOf(
  { first, isLock }: Past,
  { Index }: UndoRequest,
  now: Version | null,
  isAsLeft: boolean,
) {
  if (Index === 0 && now === null) return isLock ? 'it was deleted when its lock ended' : '';
  if (Index === 0 && first.Old === null) return 'it was created since';
  if (isAsLeft) return '';
  return now === null ? 'it was deleted since' : `it was written since, by the change ${now.Index}`;
}

export function rightsFor({ kind, name, service, first }: Past): readonly Demand[] {
  if (kind === 'key') return [['key:write', name]];
  if (kind === 'intention') return [['intention:write', service]];
  return entryWriteRights(earlierEntry(name, first));
}

/** If the entry did not exist, one that has only its name. */
export function earlierEntry(name: string, { Old }: StoredChange): ConfigEntryRow {
  const named = { ...entryNamed(name), CreateIndex: 0, ModifyIndex: 0 };
  return configEntryRow(Old?.Bytes ?? encode(any, named), named.Kind);
}
