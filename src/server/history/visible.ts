/** What a token may see of the history: the objects that it may read of the store today. */

import type { Authorizer } from '../../acl/authorizer.ts';
import type { ConfigEntryRow } from '../../model/config-entry/config-entry.ts';
import type { Author, StoredChange, Version } from '../../model/history/change.ts';
import { entryNamed } from '../../model/history/names.ts';
import { mayReadEntry } from '../../rpc/permits/config-entry.ts';
import { seesOnNode, seesService } from '../../rpc/visible.ts';
import type { Draft } from './describe.ts';

/** The beginning of the name of a command that was sent to an untrusted site. */
export const AT_SITE = 'sent to the site';

export interface Reader {
  /** `null`: ACLs are disabled. */
  readonly may: Authorizer | null;
  /** The accessor ID of its token. */
  readonly accessor: string;
  /** `acl.enable_key_list_policy` is on, and the reader has not named the key itself. */
  readonly mustList: boolean;
  /** Absent: it sees every value of the keys that it may read. */
  readonly past?: {
    /** The Raft index since which the token, its roles and its policies are unchanged. */
    readonly rightsIndex: number;
    /** The Raft index of a key's present value. */
    indexOfKey(key: string): number | undefined;
  };
}

type Values = Pick<StoredChange, 'Old' | 'New'>;

/**
 * Withholds the values of a key that the reader may not have been allowed to read while they applied.
 * A password that was deleted must not reach a later token. One that may write the key sees all, to undo.
 */
export function shownValues(
  { may, past }: Reader,
  {
    Kind,
    Name,
    Index,
    IsOfFormerLog,
  }: Pick<StoredChange, 'Kind' | 'Name' | 'Index' | 'IsOfFormerLog'>,
  values: Values,
): Values {
  if (past === undefined || (Kind !== 'key' && Kind !== 'lock')) return values;
  if ((!IsOfFormerLog && Index > past.rightsIndex) || may?.allows('key:write', Name)) return values;
  const present = IsOfFormerLog ? undefined : past.indexOfKey(Name);
  const shown = (version: Version | null): Version | null =>
    version === null || version.Withheld !== '' || version.Index === present
      ? version
      : { ...version, Bytes: null, Withheld: 'earlier' };
  return { Old: shown(values.Old), New: shown(values.New) };
}

export function seesKey({ may, mustList }: Reader, key: string): boolean {
  return may === null || may.allows(mustList ? 'key:list' : 'key:read', key);
}

export function seesChange(reader: Reader, { Kind, Name, Node, Service, Key }: Draft): boolean {
  const { may } = reader;
  if (may === null) return true;
  switch (Kind) {
    case 'key':
    case 'lock':
      return seesKey(reader, Name);
    case 'config':
      return mayReadEntry(may, entryNamed(Name) as ConfigEntryRow);
    case 'intention':
      // `Node` is the source, unless that is a service of a peer.
      return [Service, Node].some((name) => name !== '' && may.allows('intention:read', name));
    case 'acl':
    case 'login':
      return may.allows('acl:read');
    case 'query':
      return may.allows('acl:write') || (Name !== '' && may.allows('query:read', Name));
    case 'session':
      return may.allows('session:read', Node);
    case 'node':
    case 'service':
    case 'check':
    case 'health':
    case 'member':
      return seesOnNode(may, { Node, ServiceName: Service });
    default:
      // It may name anything at that site, which only those may read who may also write there.
      if (Kind === 'command' && Name.startsWith(AT_SITE))
        return may.allows('operator:write') && may.allows('acl:write');
      // Commands and other events, as in the status of the federation.
      return (
        may.allows('operator:read') &&
        (Node === '' || may.allows('node:read', Node)) &&
        seesService(may, Service) &&
        (Key === '' || seesKey(reader, Key))
      );
  }
}

/** Tokens are objects of the ACL system: a reader sees those of others only with `acl:read`. */
export function shownAuthor({ may, accessor }: Reader, author: Author): Author {
  const isOwn = author.Token !== '' && author.Token === accessor;
  if (may === null || isOwn || may.allows('acl:read')) return author;
  return { By: author.By, Token: '', TokenName: '', From: '', Via: '' };
}
