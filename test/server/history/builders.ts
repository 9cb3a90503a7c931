/** The small values that the tests of the history are made of. */

import { PolicyAuthorizer } from '../../../src/acl/authorizer.ts';
import { parseRules } from '../../../src/acl/parse.ts';
import { configEntryRow } from '../../../src/model/config-entry/config-entry.ts';
import type { Author, Span, Version } from '../../../src/model/history/change.ts';
import { BlockReader, BlockWriter } from '../../../src/server/history/blocks.ts';
import type { Draft } from '../../../src/server/history/describe.ts';
import type { Rule } from '../../../src/server/history/rules.ts';
import type { Reader } from '../../../src/server/history/visible.ts';
import { NO_AUTHOR, trailerOf } from '../../../src/state/fsm/trailer.ts';
import { any, encode } from '../../../src/wire/msgpack/schema.ts';

export const KIB = 1024;
export const MIB = 1024 * KIB;
/** The date at which the clocks of the tests begin. */
export const T0 = Date.parse('2030-01-01T00:00:00Z');
export const NEVER = new AbortController().signal;

export const DEPLOY: Author = {
  ...{ By: 'caller', Token: 'Abcd-1234', TokenName: 'Deploy' },
  ...{ From: '10.0.0.7', Via: '10.0.0.8' },
};

/** The reader of a datacenter without ACLs. */
export const ANYBODY: Reader = { may: null, accessor: '', mustList: false };

export const rightsOf = (policy: string) => new PolicyAuthorizer([parseRules(policy)], 'deny');

export function readerWith(policy: string, more: Partial<Reader> = {}): Reader {
  return { may: rightsOf(policy), accessor: 'reader', mustList: false, ...more };
}

export function span(After: number, Through: number, FromMs = 0, ToMs = 0): Span {
  return { After, Through, FromMs, ToMs };
}

export function version(text: string | null, Index = 1, more: Partial<Version> = {}): Version {
  const Bytes = text === null ? null : Buffer.from(text);
  return { Bytes, Flags: 0n, Index, Withheld: '', ...more };
}

export const withheld = (Withheld: string, Index = 1) => version(null, Index, { Withheld });

/** The value of a version, or why it has none. */
export function textIn(one: Version | null | undefined): string | null {
  if (!one) return null;
  return one.Withheld === '' ? Buffer.from(one.Bytes ?? []).toString() : `<${one.Withheld}>`;
}

export function draft(more: Partial<Draft> = {}): Draft {
  return {
    ...{ Kind: 'key', Name: 'a', Action: 'changed', Health: '', Text: '' },
    ...{ Node: '', Service: '', Key: '', Old: null, New: null, ...more },
  };
}

export function rule(name: string, through: number, more: Partial<Rule> = {}): Rule {
  return { kind: 'key', name, isPrefix: false, through, ...more };
}

export const position = (TimeMs: number, Index = 0, Part = 0) => ({ TimeMs, Index, Part });

export interface TestRecord extends Partial<Draft> {
  readonly at: readonly [timeMs: number, index?: number, part?: number];
  readonly author?: Author;
  readonly isApproximate?: boolean;
}

/** Without an author, a write is by `DEPLOY`, and a record without an index is an event. */
export function blockOf(records: readonly TestRecord[]) {
  const writer = new BlockWriter();
  for (const { at, author, isApproximate = false, ...fields } of records) {
    const [timeMs, index = 0, part = 0] = at;
    const trailer = trailerOf(author ?? (index > 0 ? DEPLOY : NO_AUTHOR));
    writer.add({ timeMs, index, isApproximate, trailer }, part, draft(fields));
  }
  return writer.finish();
}

/** In the order in which they were added. */
export function recordsIn(block: Buffer) {
  const records = [];
  for (const record = new BlockReader(block); record.next();) {
    const { TimeMs, Index, Part, isApproximate } = record;
    records.push({
      TimeMs,
      Index,
      Part,
      isApproximate,
      author: record.author(),
      ...record.draft(),
    });
  }
  return records.reverse();
}

export function entryRow(Kind: string, Name: string, fields: object = {}, ModifyIndex = 0) {
  return configEntryRow(encode(any, { Kind, Name, ...fields, CreateIndex: 0, ModifyIndex }));
}

export function numbered<Item>(count: number, make: (at: number) => Item): Item[] {
  return Array.from({ length: count }, (_, at) => make(at));
}
