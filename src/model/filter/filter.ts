/** Turns a filter expression into a predicate over values of a known shape. */

import { detached } from '../../base/text/detached.ts';
import type { FieldShape, ObjectShape } from './fields.ts';
import { FilterError, type FilterTree, type MatchOperator, parseFilter } from './parse.ts';
import { filterPatterns } from './patterns.ts';
import { FilterWork, FilterWorkError, SEARCHED_PER_STEP } from './work.ts';

export type Predicate<T> = (value: T) => boolean;

const PREFIX = 'Failed to create boolean expression evaluator: ';

/**
 * Compiles an expression; an empty one matches all. Throws a FilterError with Consul's message. The
 * predicate is for one request, and throws a `FilterWorkError` when that has taken too much work.
 */
export function compileFilter<T>(expression: string, shape: ObjectShape): Predicate<T> {
  if (expression === '') return () => true;
  try {
    const work = new FilterWork();
    const test = compile(parsed(expression), shape, { work, patterns: filterPatterns(work) });
    return (value) => {
      work.nextRecord();
      return test(value);
    };
  } catch (error) {
    if (!(error instanceof FilterError)) throw error;
    throw new FilterError(PREFIX + error.message, { cause: error });
  }
}

/**
 * The items that pass; none if the filter is too much work. It is for gateways, where the subset of
 * one service must not fail the configuration of all others.
 */
export function passingOrNone<T>(items: readonly T[], expression: string, shape: ObjectShape): T[] {
  try {
    return items.filter(compileFilter(expression, shape));
  } catch (error) {
    if (error instanceof FilterWorkError) return [];
    throw error;
  }
}

/** A watcher sends its filter again after each change. A full cache is cleared. */
const PARSED = new Map<string, FilterTree>();
const PARSED_MAX = 512;
const PARSED_LENGTH_MAX = 512;

function parsed(expression: string): FilterTree {
  if (expression.length > PARSED_LENGTH_MAX) return parseFilter(expression);
  const known = PARSED.get(expression);
  if (known !== undefined) return known;
  const text = detached(expression);
  const tree = parseFilter(text);
  if (PARSED.size >= PARSED_MAX) PARSED.clear();
  PARSED.set(text, tree);
  return tree;
}

type Test = (value: unknown) => boolean;

/** What all terms of a filter share. */
interface Shared {
  readonly patterns: ReturnType<typeof filterPatterns>;
  readonly work: FilterWork;
}

function compile(tree: FilterTree, shape: ObjectShape, shared: Shared): Test {
  switch (tree.kind) {
    case 'and': {
      const terms = tree.terms.map((term) => compile(term, shape, shared));
      return (value) => terms.every((term) => term(value));
    }
    case 'or': {
      const terms = tree.terms.map((term) => compile(term, shape, shared));
      return (value) => terms.some((term) => term(value));
    }
    case 'not': {
      const inner = compile(tree.of, shape, shared);
      return (value) => !inner(value);
    }
    case 'match':
      return along(tree.selector, 0, shape, { ...shared, ...tree });
  }
}

type Match = Extract<FilterTree, { kind: 'match' }> & Shared;

/** Compiles the selector from step `at` on. The test takes the value at which that step starts. */
function along(selector: readonly string[], at: number, shape: FieldShape, match: Match): Test {
  const step = selector[at];
  if (step === undefined) return leaf(shape, match);
  switch (shape.kind) {
    case 'object': {
      const field = Object.hasOwn(shape.fields, step) ? shape.fields[step] : undefined;
      if (field === undefined) throw notValid(match, at);
      const rest = along(selector, at + 1, field, match);
      return (value) => rest(member(value, step));
    }
    case 'map': {
      const rest = along(selector, at + 1, shape.value, match);
      const whenMissing = MISSING_KEY_PASSES.has(match.operator);
      return (value) => {
        const found = member(value, step);
        return found === undefined ? whenMissing : rest(found);
      };
    }
    case 'list': {
      if (shape.item.kind !== 'object') throw notValid(match, at);
      const rest = along(selector, at, shape.item, match);
      return (value) => Array.isArray(value) && value.some(rest);
    }
    default:
      throw notValid(match, at);
  }
}

/** Operators that match when a map does not have the key; in Consul, `Matches` is one of them. */
const MISSING_KEY_PASSES: ReadonlySet<MatchOperator> = new Set([
  'Not Equal',
  'Not In',
  'Is Empty',
  'Matches',
  'Not Matches',
]);

function member(value: unknown, name: string): unknown {
  if (value === null || typeof value !== 'object' || !Object.hasOwn(value, name)) return undefined;
  return (value as Readonly<Record<string, unknown>>)[name];
}

function leaf(shape: FieldShape, match: Match): Test {
  switch (shape.kind) {
    case 'string':
      return textTest(match);
    case 'number':
    case 'bool':
      return scalarTest(shape.kind, match);
    case 'map':
      return mapTest(match);
    case 'list':
      return listTest(shape.item, match);
    case 'object':
      throw badOperator(match);
  }
}

function textTest(match: Match): Test {
  const { value: wanted, work } = match;
  const contains: Test = (value) => {
    if (typeof value !== 'string') return false;
    work.take(value.length / SEARCHED_PER_STEP);
    return value.includes(wanted);
  };
  switch (match.operator) {
    case 'Equal':
      return (value) => (value ?? '') === wanted;
    case 'Not Equal':
      return (value) => (value ?? '') !== wanted;
    case 'In':
      return contains;
    case 'Not In':
      return (value) => !contains(value);
    case 'Matches': {
      const matches = match.patterns(wanted);
      return (value) => matches(typeof value === 'string' ? value : '');
    }
    case 'Not Matches': {
      const matches = match.patterns(wanted);
      return (value) => !matches(typeof value === 'string' ? value : '');
    }
    default:
      throw badOperator(match);
  }
}

function scalarTest(kind: 'number' | 'bool', match: Match): Test {
  if (match.operator !== 'Equal' && match.operator !== 'Not Equal') throw badOperator(match);
  const wanted = coerce(kind, match);
  return match.operator === 'Equal' ? (value) => value === wanted : (value) => value !== wanted;
}

function mapTest(match: Match): Test {
  const { value: key } = match;
  switch (match.operator) {
    case 'Is Empty':
      return (value) => isEmptyMap(value);
    case 'Is Not Empty':
      return (value) => !isEmptyMap(value);
    case 'In':
      return (value) => member(value, key) !== undefined;
    case 'Not In':
      return (value) => member(value, key) === undefined;
    default:
      throw badOperator(match);
  }
}

function isEmptyMap(value: unknown): boolean {
  return value === null || typeof value !== 'object' || Object.keys(value).length === 0;
}

function listTest(item: FieldShape, match: Match): Test {
  const isEmpty: Test = (value) => !Array.isArray(value) || value.length === 0;
  if (match.operator === 'Is Empty') return isEmpty;
  if (match.operator === 'Is Not Empty') return (value) => !isEmpty(value);
  if (item.kind !== 'string' || (match.operator !== 'In' && match.operator !== 'Not In')) {
    throw badOperator(match);
  }
  const has: Test = (value) => Array.isArray(value) && value.includes(match.value);
  return match.operator === 'In' ? has : (value) => !has(value);
}

const TRUE_TEXTS = new Set(['1', 't', 'T', 'true', 'TRUE', 'True']);
const FALSE_TEXTS = new Set(['0', 'f', 'F', 'false', 'FALSE', 'False']);

function coerce(kind: 'number' | 'bool', match: Match): number | boolean {
  const { value } = match;
  if (kind === 'bool') {
    if (TRUE_TEXTS.has(value)) return true;
    if (FALSE_TEXTS.has(value)) return false;
    throw notCoercible(match, 'ParseBool');
  }
  if (!/^[+-]?\d+$/.test(value)) throw notCoercible(match, 'ParseInt');
  return Number(value);
}

function notCoercible(match: Match, parse: string): FilterError {
  const value = JSON.stringify(match.value);
  return new FilterError(
    `Failed to coerce value ${value} for selector "${match.selector.join('.')}": strconv.${parse}: parsing ${value}: invalid syntax`,
  );
}

/** Contains the selector up to the first step that is not valid. */
function notValid({ selector }: Match, at: number): FilterError {
  return new FilterError(`Selector "${selector.slice(0, at + 1).join('.')}" is not valid`);
}

function badOperator(match: Match): FilterError {
  return new FilterError(
    `Invalid match operator "${match.operator}" for selector "${match.selector.join('.')}"`,
  );
}
