/**
 * Finds the rules that a server lacks. It sends a fingerprint of each row that it has, and a server that
 * is further answers with the differences. These become amendments in memory, so no disk is needed.
 */

import { createHash } from 'node:crypto';
import { Memo } from '../../base/memoize.ts';
import type { RaftIndex } from '../../model/blocks.ts';
import type { RightsDifference } from '../../model/withdrawals/position.ts';
import type { Amendment } from '../../state/store/amended-store.ts';
import type { StoreReader } from '../../state/store/view.ts';
import { decode, encode } from '../../wire/msgpack/schema.ts';
import type { Steps } from '../../world/turns.ts';
import { RULE_TABLES, type RuleTable } from './rule-tables.ts';

/** The characters of each half of a fingerprint: the row's name, and its content. */
const HALF_LENGTH = 10;
/** A server that differs in more rows gets none of them, and must catch up through its log. */
const DIFFERENCES_MAX = 20_000;

/** `shared`: only the rows that a secondary gets from its primary. */
export type Scope = 'all' | 'shared';

interface Listed {
  readonly rules: RuleTable;
  readonly row: RaftIndex;
  readonly fingerprint: string;
}

/** By the first half of the fingerprint. */
export type ListedRules = ReadonlyMap<string, Listed>;

const FINGERPRINTS = new Memo<object, string>();

function digest(value: unknown): string {
  const text = JSON.stringify(value, (_, part) => (typeof part === 'bigint' ? `${part}` : part));
  return createHash('sha256').update(text).digest('base64url').slice(0, HALF_LENGTH);
}

const nameOf = (rules: RuleTable, row: RaftIndex): string => digest([rules.name, rules.idOf(row)]);

export function* listRules(reader: StoreReader, scope: Scope): Steps<ListedRules> {
  const listed = new Map<string, Listed>();
  for (const rules of RULE_TABLES) {
    for (const prefix of rules.prefixes) {
      for (const row of reader.rows(rules.table, prefix)) {
        if (scope === 'shared' && !rules.isShared(row)) continue;
        const make = () => nameOf(rules, row) + digest(rules.contentOf(row));
        const fingerprint = FINGERPRINTS.from(row, '', make);
        listed.set(fingerprint.slice(0, HALF_LENGTH), { rules, row, fingerprint });
        yield;
      }
    }
  }
  return listed;
}

export function joinFingerprints(listed: ListedRules): string {
  return Array.from(listed.values(), ({ fingerprint }) => fingerprint).join('');
}

type Difference = Pick<RightsDifference, 'Gone' | 'Changed'>;

/** On the server that is further. Throws if there are too many differences. */
export function* findDifference(own: ListedRules, fingerprints: string): Steps<Difference> {
  const theirs = new Map<string, string>();
  const Gone: string[] = [];
  const Changed: Difference['Changed'][number][] = [];
  const count = (): void => {
    if (Gone.length + Changed.length > DIFFERENCES_MAX)
      throw new RangeError(`the servers differ in more than ${DIFFERENCES_MAX} rules`);
  };
  for (let at = 0; at < fingerprints.length; at += 2 * HALF_LENGTH) {
    const name = fingerprints.slice(at, at + HALF_LENGTH);
    if (own.has(name)) theirs.set(name, fingerprints.slice(at, at + 2 * HALF_LENGTH));
    else Gone.push(name);
    count();
    yield;
  }
  for (const [name, { rules, row, fingerprint }] of own) {
    if (theirs.get(name) === fingerprint || (rules.secret && !theirs.has(name))) continue;
    Changed.push({
      Table: rules.name,
      Row: encode(rules.codec, rules.secret?.without(row) ?? row),
    });
    count();
    yield;
  }
  return { Gone, Changed };
}

/** On the server that has asked, with the rows that it had listed. */
export function* toAmendments(
  own: ListedRules,
  { Gone, Changed }: Difference,
  scope: Scope,
): Steps<readonly Amendment[]> {
  const amendments: Amendment[] = [];
  const amend = ({ table, isMerged }: RuleTable, before?: RaftIndex, after?: RaftIndex): void => {
    const row = before ?? after;
    if (row === undefined || (isMerged && scope === 'shared' && before !== undefined)) return;
    amendments.push({ table, key: table.key(row), before, after } as Amendment);
  };
  for (const gone of Gone.flatMap((name) => own.get(name) ?? [])) amend(gone.rules, gone.row);
  for (const { Table, Row } of Changed) {
    const rules = RULE_TABLES.find(({ name }) => name === Table);
    if (rules === undefined || Row === null) throw new Error(`rules of an unknown kind: ${Table}`);
    const row = decode(rules.codec, Row);
    const before = own.get(nameOf(rules, row))?.row;
    amend(rules, before, rules.secret ? before && rules.secret.from(before, row) : row);
    yield;
  }
  return amendments;
}
