/** Turns the changes that servers have stored into the entries of `GET /v1/history`. */

import { isUtf8 } from 'node:buffer';
import { Indenter, indentedLength } from '../../../base/json/indent.ts';
import { shortened } from '../../../base/text/detached.ts';
import { shortName } from '../../../base/text/short-name.ts';
import { configEntryRow } from '../../../model/config-entry/config-entry.ts';
import type { Author, StoredChange, Version } from '../../../model/history/change.ts';
import { HistoryEntry, HistoryValue } from '../../../model/history/entry.ts';
import { PAGE_BYTES_MAX } from '../../../model/history/pages.ts';
import { shownRecordName } from '../../../model/intention/caller.ts';
import { SourceIntention } from '../../../model/intention/intention.ts';
import { jsonOf } from '../../../model/json/record-output.ts';
import { decode } from '../../../wire/msgpack/schema.ts';
import { configEntryJson } from './config-entry.ts';

const ACTIONS: ReadonlySet<string> = new Set(['created', 'changed', 'deleted']);
const UNDONE_KINDS: ReadonlySet<string> = new Set(['key', 'lock', 'config', 'intention']);
/**
 * The raft indexes of a value. They differ between any two versions, and would be a part of each
 * difference.
 */
const INDEXES = /,"CreateIndex":\d+,"ModifyIndex":\d+(?=[,}])/;
/** The longest sentence that is shown whole. Older formats have names in full. */
const SENTENCE_LENGTH_MAX = 4096;
/** The longest value that is indented, so that both versions of a change fit on a page. */
const INDENTED_LENGTH_MAX = PAGE_BYTES_MAX / 2;

const NOUNS: Readonly<Record<string, readonly [one: string, several: string]>> = {
  config: ['config entry', 'config entries'],
  acl: ['ACL', 'ACL objects'],
  query: ['prepared query', 'prepared queries'],
  login: ['login token', 'login tokens'],
  health: ['health check', 'health checks'],
};

export function entryOf(change: StoredChange, Datacenter: string, values: boolean): HistoryEntry {
  const { Index, Part, Kind, Count, Author, Old, New } = change;
  const hasId = Index > 0 && !change.IsOfFormerLog && Kind !== 'gap';
  const isOne = Count === 0;
  const shown = (version: Version | null) =>
    values && isOne && version !== null ? valueOfVersion(change, version) : null;
  const isRestorable = Author.By !== 'replication' && (!isOne || !Old?.Withheld);
  return HistoryEntry.of({
    ID: hasId ? `${Index}${Part > 0 && isOne ? `.${Part}` : ''}` : '',
    Time: new Date(change.TimeMs).toISOString(),
    TimeIsApproximate: change.TimeIsApproximate,
    Datacenter,
    Kind,
    Name: change.Name,
    Action: ACTIONS.has(change.Action) ? change.Action : '',
    Health: change.Health,
    Text: isOne ? sentenceOf(change) : summaryOf(change),
    ...authorFields(Author),
    Count,
    CanUndo: hasId && UNDONE_KINDS.has(Kind) && isRestorable,
    Old: shown(Old),
    New: shown(New),
    SeenBy: change.SeenBy,
  });
}

export function authorFields(author: Author) {
  return { ...author, Via: author.Via === '' ? [] : author.Via.split(' ') };
}

function sentenceOf(change: StoredChange): string {
  const { Kind, Name, Action, IsFlapping } = change;
  const Text = shortened(change.Text, SENTENCE_LENGTH_MAX);
  if (IsFlapping) return `${Text} It is flapping, and earlier changes are left out.`;
  if (!ACTIONS.has(Action)) return Text;
  return `${NOUNS[Kind]?.[0] ?? Kind} ${shortName(shownRecordName(Kind, Name))}: ${Text || Action}`;
}

/** The name of a summary is what the names of its changes begin with. */
function summaryOf({ Kind, Name, Action, Count }: StoredChange): string {
  const below = Name === '' ? '' : ` below ${shortName(Name)}`;
  return `${Count} ${NOUNS[Kind]?.[1] ?? `${Kind}s`}${below}: ${ACTIONS.has(Action) ? Action : 'changed'}`;
}

function valueOfVersion({ Kind, Name }: StoredChange, version: Version): HistoryValue {
  const { Withheld } = version;
  const Flags = version.Flags === 0n ? '' : String(version.Flags);
  if (Withheld !== '') return HistoryValue.of({ Withheld, Flags });
  const bytes = Buffer.from(version.Bytes ?? []);
  if (Kind === 'key' || Kind === 'lock') {
    const value = isUtf8(bytes) ? { Text: bytes.toString() } : { Base64: bytes.toString('base64') };
    return HistoryValue.of({ ...value, Flags });
  }
  const json = jsonIn(Kind, Name, bytes).replace(INDEXES, '');
  const isIndented = indentedLength(json) <= INDENTED_LENGTH_MAX;
  return HistoryValue.of({ Text: isIndented ? new Indenter().indent(json) : json });
}

function jsonIn(kind: string, name: string, bytes: Buffer): string {
  if (kind === 'intention') return jsonOf(SourceIntention).text(decode(SourceIntention, bytes));
  if (kind !== 'config') return bytes.toString();
  return configEntryJson.text(configEntryRow(bytes, name.slice(0, name.indexOf('/'))));
}
