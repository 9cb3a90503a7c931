/**
 * Finds the services, key prefixes, nodes and auth methods that take the most room, and adds them to
 * a refusal. A caller gets only the names that its token may read.
 */

import type { Authorizer } from '../../acl/authorizer.ts';
import { textOf } from '../../base/errors/text.ts';
import { bytesText } from '../../base/text/bytes.ts';
import { RpcError, STORE_FULL } from '../../rpc/errors.ts';
import type { Guard } from '../../rpc/guard.ts';
import type { ServedMethod } from '../../rpc/method.ts';
import { objectBytes } from '../../state/store/size.ts';
import type { StoreSource } from '../../state/store/store.ts';
import * as tables from '../../state/store/tables.ts';
import type { StoreView } from '../../state/store/view.ts';
import { inTurns, type Steps } from '../../world/turns.ts';
import type { Clock } from '../../world/world.ts';
import { entryBytes } from './growth.ts';
import { REFUSAL_END } from './texts.ts';

/** More are kept than named, because a caller may not read all of them. */
const KEPT_MAX = 16;
const NAMED_MAX = 5;
const NAME_LENGTH_MAX = 80;
/** A user below this share of all data is not named. */
const NAMED_SHARE_MIN = 0.01;
/** The store is read again when its size has changed by this share, or after this time. */
const STALE_SHARE = 0.05;
const STALE_MS = 60_000;

interface User {
  readonly what: 'service' | 'keys under' | 'sessions of node' | 'tokens of auth method';
  readonly name: string;
  readonly bytes: number;
}

function mayRead(may: Authorizer, { what, name }: User): boolean {
  switch (what) {
    case 'service':
      return may.allows('service:read', name);
    case 'keys under':
      return may.readsKeysUnder?.(name) ?? false;
    case 'sessions of node':
      return may.allows('session:read', name);
    case 'tokens of auth method':
      return may.allows('acl:read');
  }
}

const largest = (users: readonly User[]): User[] =>
  users.toSorted((a, b) => b.bytes - a.bytes).slice(0, KEPT_MAX);

/** Rows of the same name follow each other, so only the largest sums need to be kept. */
function* sums<Row>(
  what: User['what'],
  rows: Iterable<Row>,
  nameOf: (row: Row) => string,
  bytesOf: (row: Row) => number = objectBytes,
): Steps<readonly User[]> {
  let users: User[] = [];
  let last = { what, name: '', bytes: 0 };
  for (const row of rows) {
    const name = nameOf(row);
    if (name !== last.name) {
      if (users.length > 4 * KEPT_MAX) users = largest(users);
      last = { what, name, bytes: 0 };
      if (name !== '') users.push(last);
    }
    last.bytes += bytesOf(row);
    yield;
  }
  return largest(users);
}

/** Where one folder holds most of its parent, it is named in place of the parent. */
function* keyPrefixes(view: StoreView): Steps<readonly User[]> {
  const under = (prefix: string) =>
    sums(
      'keys under',
      view.rows(tables.kvsTable, prefix),
      ({ Key }) => Key.slice(0, Key.indexOf('/', prefix.length) + 1 || Key.length),
      entryBytes,
    );
  const [first, ...others] = yield* under('');
  if (first === undefined) return [];
  const [inner] = yield* under(first.name);
  return [inner !== undefined && 2 * inner.bytes > first.bytes ? inner : first, ...others];
}

function* allUsers(view: StoreView): Steps<readonly User[]> {
  const { servicesTable, sessionsTable, aclTokensTable } = tables;
  const users = [
    ...(yield* sums('service', view.rows(servicesTable.by.name), (row) => row.service.Service)),
    ...(yield* keyPrefixes(view)),
    ...(yield* sums('sessions of node', view.rows(sessionsTable.by.node), (row) => row.Node)),
    ...(yield* sums(
      'tokens of auth method',
      view.rows(aclTokensTable.by.method),
      (row) => row.AuthMethod,
    )),
  ];
  return largest(users).filter(({ bytes }) => bytes >= NAMED_SHARE_MIN * view.size.totalBytes);
}

/** Spaces are escaped: clients search errors for phrases, and a name must not look like one. */
function userText({ what, name, bytes }: User): string {
  const short = name.length > NAME_LENGTH_MAX ? `${name.slice(0, NAME_LENGTH_MAX)}…` : name;
  return `${what} ${JSON.stringify(short).replaceAll(' ', '%20')} (${bytesText(bytes)})`;
}

interface NamingDeps {
  readonly store: StoreSource;
  readonly clock: Clock;
  readonly acls: Pick<Guard, 'resolve'> | null;
}

/** Returns a function that makes a method name the largest users in its refusals. */
export function namingUsers(deps: NamingDeps): (served: ServedMethod) => ServedMethod {
  const { store, clock, acls } = deps;
  let known = { atMs: -Infinity, bytes: 0, users: Promise.resolve<readonly User[]>([]) };
  const users = (): Promise<readonly User[]> => {
    const view = store.view();
    const bytes = view.size.totalBytes;
    const atMs = clock.monotonic();
    if (atMs - known.atMs > STALE_MS || Math.abs(bytes - known.bytes) > STALE_SHARE * bytes) {
      known = { atMs, bytes, users: inTurns(allUsers(view), clock) };
    }
    return known.users;
  };
  const explain = async (error: unknown, request: unknown): Promise<never> => {
    const text = textOf(error);
    if (!text.includes(STORE_FULL) || !text.endsWith(REFUSAL_END)) throw error;
    const all = await users();
    const may = await acls?.resolve((request as { readonly Token?: string }).Token ?? '');
    const named = all.filter((user) => may === undefined || mayRead(may, user)).slice(0, NAMED_MAX);
    const list = named.map(userText).join(', ') || 'none that this token may read';
    const more = all.length === 0 ? '' : ` The largest users: ${list}.`;
    throw new RpcError(text + more, { cause: error });
  };
  return ({ method, handle }) => ({
    method,
    handle: (request, origin) => {
      const reply = handle(request, origin);
      const isRead = 'MinQueryIndex' in Object(request);
      if (isRead || !(reply instanceof Promise)) return reply;
      return reply.catch((error: unknown) => explain(error, request));
    },
  });
}
