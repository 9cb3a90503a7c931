/** Makes one problem from its kind and its fields, and words it as the table says. */

import { sameValue } from '../../base/same-value.ts';
import type { Remedy } from '../../base/shell/remedy.ts';
import { reportedName, shortName } from '../../base/text/short-name.ts';
import type { Decisions, Replacement } from './decisions.ts';
import {
  type AnyDeclaration,
  type Fields,
  type FieldType,
  fieldOf,
  type Hop,
} from './declaration.ts';
import { type GivenFor, type Kind, PROBLEMS } from './table.ts';

/** Something that is wrong. It is plain data, so that a chart can keep it. */
export interface Found {
  /** Its kind, such as `tcp.refused`. */
  readonly id: string;
  readonly fields: Fields;
  /** What is wrong, in whole sentences. It is for people, and nothing is decided by it. */
  readonly cause: string;
  readonly remedy: Remedy;
}

/** A problem of a datacenter, or of the path to one. */
export interface Fault extends Found {
  /** The first step that fails; `upkeep` in a warning, where none does yet. */
  readonly hop: Hop | 'upkeep';
  /** The datacenter in which the remedy is applied. */
  readonly datacenter: string;
}

type Value = string | number | boolean | readonly string[];

export function found<K extends Kind>(kind: K, given: GivenFor<K>): Found {
  return makeProblem(kind, given);
}

function makeProblem(kind: string, values: Readonly<Record<string, unknown>>): Found {
  const declared = PROBLEMS.get(kind) as AnyDeclaration;
  const fields = Object.keys(declared.fields)
    .map((name) => [name, sent(values[name] as Value | undefined).map(reportedName)] as const)
    .filter(([, texts]) => texts.length > 0);
  return worded(kind, declared, Object.fromEntries(fields));
}

export function fault<K extends Kind>(kind: K, given: GivenFor<K>): Fault {
  const one = found(kind, given);
  const hop = PROBLEMS.get(kind)?.hop ?? 'upkeep';
  return { ...one, hop, datacenter: fieldOf(one, 'datacenter') };
}

/** `fields` may be anything that was received: what the kind does not declare is not looked at. */
export function worded(id: string, declared: AnyDeclaration, fields: Fields): Found {
  // A command needs the whole name.
  const remedy = declared.remedy(readFields(declared, fields));
  return { id, fields, cause: declared.cause(readFields(declared, fields, shortName)), remedy };
}

/** The problem as it is in the light of what an operator has decided; `undefined` if that changes nothing. */
export function heed(
  { id, fields }: Pick<Found, 'id' | 'fields'>,
  decided: Decisions,
): Found | undefined {
  const declared = PROBLEMS.get(id);
  if (typeof declared?.heeds !== 'function') return undefined;
  const values = readFields(declared, fields);
  const change = declared.heeds(values as never, decided);
  if (change === undefined) return undefined;
  if (isReplacement(change)) return makeProblem(change.becomes, change.fields);
  const changed = { ...values, ...change };
  return sameValue(changed, values) ? undefined : makeProblem(id, changed);
}

function isReplacement(change: object): change is Replacement {
  return 'becomes' in change;
}

function readFields(declared: AnyDeclaration, fields: Fields, shown = (name: string) => name) {
  return Object.fromEntries(
    Object.entries(declared.fields).map(([name, type]) => {
      const texts = fields[name] ?? [];
      return [name, read(type, `${type}`.startsWith('text') ? texts : texts.map(shown))];
    }),
  );
}

function sent(value: Value | undefined): readonly string[] {
  if (typeof value === 'object') return value;
  return value ? [value === true ? '1' : `${value}`] : [];
}

function read(type: FieldType, texts: readonly string[]): Value {
  const [first = ''] = texts;
  if (typeof type === 'object') return type.includes(first) ? first : (type[0] ?? '');
  if (type === 'flag') return first !== '';
  if (type === 'count') return Number(first) || 0;
  return /s\??$/.test(type) ? texts : first;
}

/** The values of all fields of a problem that have one of these types, in the singular. */
export function valuesOf(
  { id, fields }: Pick<Found, 'id' | 'fields'>,
  ...types: readonly ('name' | 'node' | 'service' | 'text')[]
): readonly string[] {
  return Object.entries(PROBLEMS.get(id)?.fields ?? {}).flatMap(([name, type]) =>
    typeof type === 'string' && types.some((one) => type.startsWith(one))
      ? (fields[name] ?? [])
      : [],
  );
}

/** A text that is the same for all reports of one problem, whoever has made them. */
export function identityOf({ id, fields }: Pick<Found, 'id' | 'fields'>): string {
  const { mutual = [], fields: types = fields } = PROBLEMS.get(id) ?? {};
  const shared = mutual.flatMap((name) => fields[name] ?? []).sort();
  const all = shared.length > 0 ? shared : Object.keys(types).map((name) => fields[name] ?? []);
  return JSON.stringify([id, all]);
}
