/**
 * Says what the history keeps of a changed row, table by table. A table that is not named here is not
 * recorded, and neither is a field that holds a secret.
 */

import { namesOfToken } from '../../acl/token-names.ts';
import {
  ACLAuthMethod,
  ACLBindingRule,
  ACLPolicy,
  ACLRole,
  ACLToken,
} from '../../model/acl/acl.ts';
import { Node, NodeService } from '../../model/catalog/catalog.ts';
import { checkSentence } from '../../model/catalog/check-words.ts';
import type { HealthCheck } from '../../model/catalog/health-check.ts';
import { type ConfigEntryRow, configEntryBody } from '../../model/config-entry/config-entry.ts';
import { decodedEntryBody } from '../../model/config-entry/decoded.ts';
import { JWT_PROVIDER, JwtProviderEntry } from '../../model/config-entry/jwt-provider.ts';
import { secretKeyViolation } from '../../model/envoy/jwt-providers.ts';
import type { StoredChange, Version } from '../../model/history/change.ts';
import { recordedIntention } from '../../model/intention/caller.ts';
import { ServiceIntentions, SourceIntention } from '../../model/intention/intention.ts';
import type { JsonOutput } from '../../model/json/output.ts';
import { jsonOf } from '../../model/json/record-output.ts';
import type { DirEntry } from '../../model/kv/kv.ts';
import { Session } from '../../model/kv/session.ts';
import { PreparedQuery } from '../../model/prepared-query/prepared-query.ts';
import { sameBytes } from '../../state/store/same.ts';
import type { Table } from '../../state/store/table.ts';
import * as tables from '../../state/store/tables.ts';
import type { StoreReader } from '../../state/store/view.ts';
import type { Codec } from '../../wire/msgpack/codec.ts';
import { encode } from '../../wire/msgpack/schema.ts';

/** A change without its position and its author. */
export type Draft = Pick<
  StoredChange,
  'Kind' | 'Name' | 'Action' | 'Health' | 'Text' | 'Node' | 'Service' | 'Key' | 'Old' | 'New'
>;

/** At least one of the rows exists. */
type Describer<Row> = (
  before: Row | undefined,
  after: Row | undefined,
  stored: StoreReader,
) => readonly Draft[];

const HIDDEN = '<hidden>';
const PRIVATE_KEY = Buffer.from('PRIVATE KEY-----');
const NO_BYTES = new Uint8Array(0);
const UUID_LENGTH = 36;
/** The flags by which Consul's clients mark the keys of locks and of semaphores. */
const LOCK_FLAGS: readonly bigint[] = [0x2ddccbc058a50c18n, 0xe0f69a2baa414de0n];
const REMOTE_EXEC_PREFIX = '_rexec/';

function draftOf(Kind: string, Name: string, Old: Version | null, New: Version | null): Draft {
  const Action = Old === null ? 'created' : New === null ? 'deleted' : 'changed';
  return { Kind, Name, Action, Health: '', Text: '', Node: '', Service: '', Key: '', Old, New };
}

function versionOf(Bytes: Uint8Array | null, Index: number, Flags = 0n): Version {
  return { Bytes, Flags, Index, Withheld: '' };
}

function secretOf(Index: number, Flags = 0n): Version {
  return { Bytes: null, Flags, Index, Withheld: 'secret' };
}

function bufferOf(bytes: Uint8Array): Buffer {
  return Buffer.isBuffer(bytes) ? bytes : Buffer.from(bytes.buffer, bytes.byteOffset, bytes.length);
}

/** The store keeps a value of this size as it is, so it comes again as the old value of the next write. */
const REMEMBERED_BYTES_MIN = 128 * 1024;
const WITHOUT_PRIVATE_KEY = new WeakSet<Uint8Array>();

function containsPrivateKey(value: Uint8Array): boolean {
  const isLarge = value.length >= REMEMBERED_BYTES_MIN;
  if (isLarge && WITHOUT_PRIVATE_KEY.has(value)) return false;
  if (bufferOf(value).includes(PRIVATE_KEY)) return true;
  if (isLarge) WITHOUT_PRIVATE_KEY.add(value);
  return false;
}

/** What can be told to be a secret: a private key in PEM, or the secret of a stored token. */
function isSecret(value: Uint8Array, stored: StoreReader): boolean {
  if (value.length < UUID_LENGTH) return false;
  if (value.length > UUID_LENGTH + 2) return containsPrivateKey(value);
  const text = bufferOf(value).toString('latin1').trim();
  return stored.first(tables.aclTokensTable, text) !== undefined;
}

function keyVersion(row: DirEntry | undefined, stored: StoreReader): Version | null {
  if (row === undefined) return null;
  const { Value, ModifyIndex, Flags } = row;
  const hides = Value !== null && isSecret(Value, stored);
  return hides ? secretOf(ModifyIndex, Flags) : versionOf(Value, ModifyIndex, Flags);
}

/** What is said of a key that has ended with the session that held it. */
export const ENDED_WITH_SESSION = 'deleted, because its session has ended';

/** Whether the write leaves value and flags as they were, or only adds or removes an empty key. */
function keepsContent(before: DirEntry | undefined, after: DirEntry | undefined): boolean {
  const [old, now] = [before?.Value ?? NO_BYTES, after?.Value ?? NO_BYTES];
  return sameBytes(old, now) && (!before || !after || before.Flags === after.Flags);
}

/**
 * `isLocking`: the command takes or releases a lock, or ends a session. Locks are listed only on request,
 * and are kept for a shorter time. So a write that changes the content is never one, however it is made.
 */
export function keyDraft(
  before: DirEntry | undefined,
  after: DirEntry | undefined,
  stored: StoreReader,
  isLocking: boolean,
): Draft {
  const { Key, Flags } = (after ?? before) as DirEntry;
  const held = before?.Session ?? '';
  const holds = after?.Session ?? '';
  const isOfLock =
    isLocking ||
    (after !== undefined && held !== holds) ||
    (Flags !== 0n && LOCK_FLAGS.includes(Flags));
  const isLock = (isOfLock && keepsContent(before, after)) || Key.startsWith(REMOTE_EXEC_PREFIX);
  const kind = isLock ? 'lock' : 'key';
  const draft = draftOf(kind, Key, keyVersion(before, stored), keyVersion(after, stored));
  if (held === holds) return draft;
  if (after === undefined) return isLocking ? { ...draft, Text: ENDED_WITH_SESSION } : draft;
  const step = holds === '' ? 'released' : 'acquired';
  return { ...draft, Text: isLock ? step : `${draft.Action} and ${step}` };
}

/** Without its indexes, so that equal settings have equal bytes. */
export function entryVersion(row: ConfigEntryRow | null | undefined): Version | null {
  if (!row) return null;
  const isSecretEntry =
    row.Kind === 'inline-certificate' ||
    bufferOf(row.body).includes(PRIVATE_KEY) ||
    (row.Kind === JWT_PROVIDER &&
      secretKeyViolation(decodedEntryBody(JwtProviderEntry, row.body)) !== null);
  if (isSecretEntry) return secretOf(row.ModifyIndex);
  return versionOf(configEntryBody({ ...row, CreateIndex: 0, ModifyIndex: 0 }), row.ModifyIndex);
}

const entry: Describer<ConfigEntryRow> = (before, after) => {
  const { Kind, Name } = (after ?? before) as ConfigEntryRow;
  // The leader derives it from other entries.
  if (Kind === 'bound-api-gateway') return [];
  const whole = draftOf('config', `${Kind}/${Name}`, entryVersion(before), entryVersion(after));
  if (whole.Old?.Bytes && whole.New?.Bytes && sameBytes(whole.Old.Bytes, whole.New.Bytes))
    return [];
  if (Kind !== 'service-intentions') return [whole];
  const [old, now] = [before, after].map(
    (row) => row && decodedEntryBody(ServiceIntentions, row.body),
  );
  const sources = intentions(Name, old, now);
  return sameBytes(restOf(old), restOf(now)) ? sources : [whole, ...sources];
};

/** What an entry of intentions has besides its sources. */
function restOf(entry: ServiceIntentions | undefined): Uint8Array {
  const Meta = Object.keys(entry?.Meta ?? {}).length === 0 ? null : (entry?.Meta ?? null);
  return encode(ServiceIntentions, ServiceIntentions.of({ Meta, JWT: entry?.JWT ?? null }));
}

/** What an intention means, without what the servers add to it. */
export function meaningOf(source: SourceIntention): Uint8Array {
  const added = { Precedence: 0, LegacyID: '', LegacyCreateTime: null, LegacyUpdateTime: null };
  const LegacyMeta = Object.keys(source.LegacyMeta ?? {}).length === 0 ? null : source.LegacyMeta;
  const Permissions = source.Permissions?.length ? source.Permissions : null;
  return encode(SourceIntention, { ...source, ...added, LegacyMeta, Permissions });
}

function intentions(
  Service: string,
  before: ServiceIntentions | undefined,
  after: ServiceIntentions | undefined,
): readonly Draft[] {
  const byName = (entry: ServiceIntentions | undefined) =>
    new Map((entry?.Sources ?? []).map((source) => [recordedIntention(source, Service), source]));
  const [olds, nows] = [byName(before), byName(after)];
  const version = (source: SourceIntention | undefined, index = 0) =>
    source === undefined ? null : versionOf(encode(SourceIntention, source), index);
  const word = ({ Action }: SourceIntention): string => Action || 'HTTP rules';
  return [...new Set([...olds.keys(), ...nows.keys()])].flatMap((name) => {
    const [old, now] = [olds.get(name), nows.get(name)];
    const source = (now ?? old) as SourceIntention;
    if (old && now && sameBytes(meaningOf(old), meaningOf(now))) return [];
    const [Old, New] = [version(old, before?.ModifyIndex), version(now, after?.ModifyIndex)];
    const draft = draftOf('intention', name, Old, New);
    const isTurned = old && now && word(old) !== word(now);
    const Text = isTurned ? `${word(old)} -> ${word(now)}` : `${draft.Action} (${word(source)})`;
    return [{ ...draft, Text, Service, Node: source.Peer === '' ? source.Name : '' }];
  });
}

/** For the kinds that are stored as JSON. `shown` removes what must not be kept; a `Text` describes the object. */
function asJson<Row, Shown>(
  codec: Codec<Shown>,
  shown: (row: Row) => Shown,
  about: (row: Row) => Partial<Draft> & Pick<Draft, 'Kind' | 'Name'>,
): Describer<Row> {
  let output: JsonOutput<Shown> | undefined;
  const version = (row: Row | undefined): Version | null => {
    output ??= jsonOf(codec);
    return row === undefined ? null : versionOf(Buffer.from(output.text(shown(row))), 0);
  };
  return (before, after) => {
    const known = about((after ?? before) as Row);
    const draft = draftOf(known.Kind, known.Name, version(before), version(after));
    return [{ ...draft, ...known, Text: known.Text ? `${draft.Action} (${known.Text})` : '' }];
  };
}

/**
 * A row whose `guard`, the name by which rights apply, has changed is recorded as deleted and created.
 * One record would show the old version to those who may read only the new one.
 */
function apartBy<Row>(guard: (row: Row) => string, describer: Describer<Row>): Describer<Row> {
  return (before, after, stored) =>
    before === undefined || after === undefined || guard(before) === guard(after)
      ? describer(before, after, stored)
      : [...describer(before, undefined, stored), ...describer(undefined, after, stored)];
}

const whole = <Row>(row: Row): Row => row;
const unhashed = <Row>(row: Row): Row => ({ ...row, Hash: null });
const acl = (what: string, name: string) => ({ Kind: 'acl', Name: `${what}/${name}` });

/** Output and definition are left out: they may quote passwords, and the output changes all the time. */
function definitionOf(check: HealthCheck | undefined): Version | null {
  if (check === undefined) return null;
  const { Name, Notes, ServiceID, Type, Interval, Timeout } = check;
  return versionOf(
    Buffer.from(JSON.stringify({ Name, Notes, ServiceID, Type, Interval, Timeout })),
    0,
  );
}

const DEFINING = ['Name', 'Notes', 'ServiceID', 'Type', 'Interval', 'Timeout'] as const;

const check: Describer<HealthCheck> = (before, after) => {
  const { Node, CheckID, ServiceName: Service, Status } = (after ?? before) as HealthCheck;
  // The members have the same news.
  if (CheckID === 'serfHealth') return [];
  const name = `${Node}/${CheckID}`;
  const drafts: Draft[] = [];
  if (!before || !after || DEFINING.some((field) => before[field] !== after[field])) {
    const draft = draftOf('check', name, definitionOf(before), definitionOf(after));
    const Text = before === undefined ? `created (${Status})` : '';
    drafts.push({ ...draft, Text, Node, Service });
  }
  if (before && after && before.Status !== after.Status) {
    const Text = checkSentence(after, Status);
    const draft = draftOf('health', name, null, null);
    drafts.push({ ...draft, Action: Status, Health: Status, Text, Node, Service });
  }
  return drafts;
};

function described<Row>(table: Table<Row>, describer: Describer<Row>) {
  return [table.slot, describer as Describer<unknown>] as const;
}

/** By the slot of the table. Keys have a way of their own, because there are so many. */
export const DESCRIBERS: ReadonlyMap<number, Describer<unknown>> = new Map([
  described(tables.configEntriesTable, entry),
  described(
    tables.checksTable,
    apartBy((row) => row.ServiceName, check),
  ),
  described(
    tables.nodesTable,
    asJson(Node, whole<Node>, (row) => ({ Kind: 'node', Name: row.Node, Node: row.Node })),
  ),
  described(
    tables.servicesTable,
    apartBy(
      (row) => row.service.Service,
      asJson(
        NodeService,
        (row: tables.ServiceRow) => row.service,
        ({ node, service }) => ({
          ...{ Kind: 'service', Name: `${node}/${service.ID}` },
          ...{ Node: node, Service: service.Service },
        }),
      ),
    ),
  ),
  described(
    tables.sessionsTable,
    asJson(Session, whole<Session>, (row) => ({ Kind: 'session', Name: row.ID, Node: row.Node })),
  ),
  described(
    tables.preparedQueriesTable,
    apartBy(
      (row) => row.Name,
      asJson(
        PreparedQuery,
        (row: PreparedQuery) => ({ ...row, Token: row.Token && HIDDEN }),
        // Whoever knows the ID of a query can run it with the query's token.
        (row) => ({ Kind: 'query', Name: row.Name }),
      ),
    ),
  ),
  described(
    tables.aclTokensTable,
    asJson(
      ACLToken,
      (row: ACLToken) => ({ ...unhashed(row), SecretID: HIDDEN }),
      (row) => ({
        ...(row.AuthMethod
          ? { Kind: 'login', Name: row.AccessorID }
          : acl('token', row.AccessorID)),
        Text: namesOfToken(row).TokenName,
      }),
    ),
  ),
  described(
    tables.aclPoliciesTable,
    asJson(ACLPolicy, unhashed<ACLPolicy>, (row) => acl('policy', row.Name)),
  ),
  described(
    tables.aclRolesTable,
    asJson(ACLRole, unhashed<ACLRole>, (row) => acl('role', row.Name)),
  ),
  described(
    tables.aclBindingRulesTable,
    asJson(ACLBindingRule, whole<ACLBindingRule>, (row) => acl('binding-rule', row.ID)),
  ),
  described(
    tables.aclAuthMethodsTable,
    asJson(
      ACLAuthMethod,
      (row: ACLAuthMethod) => ({ ...row, Config: ACLAuthMethod.zero().Config }),
      (row) => acl('auth-method', row.Name),
    ),
  ),
]);
