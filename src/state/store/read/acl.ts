/**
 * Reads of ACL objects. Links are stored by ID: names are taken from the linked objects, and links
 * to missing objects are left out.
 */

import type {
  ACLAuthMethod,
  ACLBindingRule,
  ACLLink,
  ACLPolicy,
  ACLRole,
  ACLToken,
} from '../../../model/acl/acl.ts';
import type { Indexed } from '../blocking-query.ts';
import { maxIndex } from '../index-rows.ts';
import { Selection } from '../selection.ts';
import { nameKey, type Table } from '../table.ts';
import {
  aclAuthMethodsTable,
  aclBindingRulesTable,
  aclPoliciesTable,
  aclRolesTable,
  aclTokensTable,
} from '../tables.ts';
import type { StoreReader } from '../view.ts';

export function tokenBySecret(reader: StoreReader, secret: string): Indexed<ACLToken | null> {
  return shownToken(reader, reader.first(aclTokensTable, secret));
}

export function tokenByAccessor(reader: StoreReader, accessor: string): Indexed<ACLToken | null> {
  return shownToken(reader, reader.lookup(aclTokensTable.by.accessor, nameKey(accessor))[0]);
}

export interface TokenFilter {
  readonly local: boolean;
  readonly global: boolean;
  /** At most one of these may be set; `''` = any. */
  readonly policy: string;
  readonly role: string;
  readonly method: string;
}

/** In order of their secrets. */
export function tokens(reader: StoreReader, filter: TokenFilter): Indexed<readonly ACLToken[]> {
  const { index, result } = selectTokens(reader, filter);
  return { index, result: [...result] };
}

/** The same as a list that can be read in steps. */
export function selectTokens(
  reader: StoreReader,
  filter: TokenFilter,
): Indexed<Selection<ACLToken>> {
  const { by } = aclTokensTable;
  const rows = (): readonly ACLToken[] => {
    if (filter.policy !== '') return reader.lookup(by.policy, nameKey(filter.policy));
    if (filter.role !== '') return reader.lookup(by.role, nameKey(filter.role));
    if (filter.method !== '') return reader.lookup(by.method, nameKey(filter.method));
    return reader.scan(aclTokensTable, '');
  };
  const wanted = Selection.of(rows()).filter((token) =>
    token.Local ? filter.local : filter.global,
  );
  return {
    index: maxIndex(reader.unwatched, aclTokensTable.name),
    result: wanted.map((token) => withNames(reader.unwatched, token)),
  };
}

/** Tokens of one scope that have an expiration time. */
export function expiringTokens(
  reader: StoreReader,
  scope: 'local' | 'global',
): readonly ACLToken[] {
  return reader.lookup(aclTokensTable.by.expiry, scope);
}

export function policyById(reader: StoreReader, id: string): Indexed<ACLPolicy | null> {
  return one(reader, aclPoliciesTable, reader.first(aclPoliciesTable, nameKey(id)));
}

export function policyByName(reader: StoreReader, name: string): Indexed<ACLPolicy | null> {
  const [found] = reader.lookup(aclPoliciesTable.by.name, nameKey(name));
  return one(reader, aclPoliciesTable, found);
}

export function policies(reader: StoreReader): Indexed<readonly ACLPolicy[]> {
  return all(reader, aclPoliciesTable);
}

export function roleById(reader: StoreReader, id: string): Indexed<ACLRole | null> {
  return shownRole(reader, reader.first(aclRolesTable, nameKey(id)));
}

export function roleByName(reader: StoreReader, name: string): Indexed<ACLRole | null> {
  return shownRole(reader, reader.lookup(aclRolesTable.by.name, nameKey(name))[0]);
}

/** All roles, or those with a link to the policy. */
export function roles(reader: StoreReader, policy: string): Indexed<readonly ACLRole[]> {
  const rows =
    policy === ''
      ? reader.scan(aclRolesTable, '')
      : reader.lookup(aclRolesTable.by.policy, nameKey(policy));
  return {
    index: maxIndex(reader.unwatched, aclRolesTable.name),
    result: rows.map((role) => roleWithNames(reader.unwatched, role)),
  };
}

export function bindingRuleById(reader: StoreReader, id: string): Indexed<ACLBindingRule | null> {
  return one(reader, aclBindingRulesTable, reader.first(aclBindingRulesTable, nameKey(id)));
}

/** All binding rules, or those of a method. */
export function bindingRules(
  reader: StoreReader,
  method: string,
): Indexed<readonly ACLBindingRule[]> {
  if (method === '') return all(reader, aclBindingRulesTable);
  const result = reader.lookup(aclBindingRulesTable.by.method, nameKey(method));
  return { index: maxIndex(reader.unwatched, aclBindingRulesTable.name), result };
}

export function authMethodByName(reader: StoreReader, name: string): Indexed<ACLAuthMethod | null> {
  return one(reader, aclAuthMethodsTable, reader.first(aclAuthMethodsTable, nameKey(name)));
}

export function authMethods(reader: StoreReader): Indexed<readonly ACLAuthMethod[]> {
  return all(reader, aclAuthMethodsTable);
}

function one<Row>(
  reader: StoreReader,
  table: Table<Row>,
  row: Row | undefined,
): Indexed<Row | null> {
  return { index: maxIndex(reader.unwatched, table.name), result: row ?? null };
}

function all<Row>(reader: StoreReader, table: Table<Row>): Indexed<readonly Row[]> {
  return { index: maxIndex(reader.unwatched, table.name), result: reader.scan(table, '') };
}

function shownToken(reader: StoreReader, row: ACLToken | undefined): Indexed<ACLToken | null> {
  const shown = row === undefined ? undefined : withNames(reader.unwatched, row);
  return one(reader, aclTokensTable, shown);
}

function shownRole(reader: StoreReader, row: ACLRole | undefined): Indexed<ACLRole | null> {
  const shown = row === undefined ? undefined : roleWithNames(reader.unwatched, row);
  return one(reader, aclRolesTable, shown);
}

function withNames(reader: StoreReader, token: ACLToken): ACLToken {
  return {
    ...token,
    Policies: named(reader, aclPoliciesTable, token.Policies),
    Roles: named(reader, aclRolesTable, token.Roles),
  };
}

function roleWithNames(reader: StoreReader, role: ACLRole): ACLRole {
  return { ...role, Policies: named(reader, aclPoliciesTable, role.Policies) };
}

function named(
  reader: StoreReader,
  table: Table<ACLPolicy> | Table<ACLRole>,
  links: readonly ACLLink[] | null,
): readonly ACLLink[] | null {
  if (links === null) return null;
  return links.flatMap(({ ID }) => {
    const target = reader.first<{ readonly Name: string }>(table as Table<never>, nameKey(ID));
    return target === undefined ? [] : [{ ID, Name: target.Name }];
  });
}
