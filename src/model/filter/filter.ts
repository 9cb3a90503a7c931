/** Turns a filter expression into a predicate over values of a known shape. */

import { detached } from '../../base/text/detached.ts';
import { Cache } from '../../world/cache.ts';
import type { Steps } from '../../world/turns.ts';
import type { FieldShape, ObjectShape } from './fields.ts';
import { FilterError, type FilterTree, type MatchOperator, parseFilter } from './parse.ts';
import { compileFilterPatterns, FilterPattern } from './patterns.ts';
import { UnfinishedTest } from './unfinished.ts';
import { FilterWork, FilterWorkError, NEEDS_PAUSES, SEARCHED_PER_STEP } from './work.ts';

export type Predicate<T> = (value: T) => boolean;

const PREFIX = 'Failed to create boolean expression evaluator: ';
/** So few terms without regular expressions take about as long as a check of rights. */
const TRIVIAL_TERMS_MAX = 8;
/** A filter with more terms pauses between them, since each may walk through long lists. */
const UNPAUSED_TERMS_MAX = 256;

/**
 * Compiles an expression; an empty one matches all. Throws a FilterError with Consul's message. The
 * predicate is for one request, and throws a `FilterWorkError` when that has taken too much work.
 */
export function compileFilter<T>(expression: string, shape: ObjectShape): Predicate<T> {
  if (expression === '') return () => true;
  const steps = compileWhole(expression, shape);
  let step = steps.next();
  while (step.done !== true) step = steps.next();
  const { test, work } = step.value;
  return (value) => {
    work.nextRecord();
    return test(value);
  };
}

export interface PausingFilter<T> {
  /** Throws an `UnfinishedTest` for a record that needs pauses. `Selection.collect` handles that. */
  readonly passes: Predicate<T>;
  /** Whether it is cheap for any record. */
  readonly isTrivial: boolean;
}

/** Like `compileFilter`, for the filter of a caller: neither compiling nor testing holds up the thread. */
export function* compileFilterInSteps<T>(
  expression: string,
  shape: ObjectShape,
): Steps<PausingFilter<T>> {
  if (expression === '') return { passes: () => true, isTrivial: true };
  const filter = yield* compileWhole(expression, shape);
  const isTrivial = filter.patterns.size === 0 && filter.terms <= TRIVIAL_TERMS_MAX;
  return { passes: (value) => testOrPause(filter, value), isTrivial };
}

interface CompiledFilter extends Shared {
  readonly tree: FilterTree;
  readonly shape: ObjectShape;
  readonly test: Test;
  readonly terms: number;
  /** The result of a test with pauses. The next call, which follows without a pause, takes it. */
  verdict: boolean | undefined;
}

function testOrPause(filter: CompiledFilter, value: unknown): boolean {
  const { work, verdict } = filter;
  filter.verdict = undefined;
  if (verdict !== undefined) return verdict;
  work.nextRecord();
  work.isAttempt = true;
  try {
    if (filter.terms <= UNPAUSED_TERMS_MAX) return filter.test(value);
  } catch (error) {
    if (error !== NEEDS_PAUSES) throw error;
  } finally {
    work.isAttempt = false;
  }
  throw new UnfinishedTest(findVerdict(filter, value));
}

function* findVerdict(filter: CompiledFilter, value: unknown): Steps<void> {
  filter.work.nextRecord();
  filter.verdict = yield* testInSteps(filter, filter.tree, value);
}

function* testInSteps(filter: CompiledFilter, tree: FilterTree, value: unknown): Steps<boolean> {
  if (tree.kind === 'not') return !(yield* testInSteps(filter, tree.of, value));
  if (tree.kind === 'match') return yield* testTermInSteps(filter, tree, value);
  const decisive = tree.kind === 'or';
  for (const term of tree.terms) {
    if ((yield* testInSteps(filter, term, value)) === decisive) return decisive;
  }
  return !decisive;
}

function* testTermInSteps(filter: CompiledFilter, term: Term, value: unknown): Steps<boolean> {
  yield;
  const pattern = filter.patterns.get(term);
  if (pattern === undefined) return filter.tests.get(term)?.(value) === true;
  // A term passes if any of its texts does, so a test that passes none is shown all of them.
  const texts: string[] = [];
  const collect = (text: string): boolean => {
    texts.push(text);
    return false;
  };
  const match = { work: filter.work, passesText: collect, ...term };
  if (along(term.selector, 0, filter.shape, match)(value)) return true;
  for (const text of texts) {
    if ((yield* pattern.matchInSteps(text)) === (term.operator === 'Matches')) return true;
    yield;
  }
  return false;
}

function* compileWhole(expression: string, shape: ObjectShape): Steps<CompiledFilter> {
  try {
    const shared: Shared = { work: new FilterWork(), patterns: new Map(), tests: new Map() };
    const tree = parsed(expression);
    const test = compile(tree, shape, shared);
    yield* compileFilterPatterns(shared.patterns.values());
    return { tree, shape, test, terms: shared.tests.size, verdict: undefined, ...shared };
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

/** A watcher sends its filter again after each change. */
const PARSED = new Cache<string, FilterTree>('filters');
/** The most that a tree takes for each character of its filter. */
const TREE_BYTES_EACH = 50;
const PARSED_LENGTH_MAX = 512;

function parsed(expression: string): FilterTree {
  if (expression.length > PARSED_LENGTH_MAX) return parseFilter(expression);
  const known = PARSED.get(expression);
  if (known !== undefined) return known;
  const text = detached(expression);
  const tree = parseFilter(text);
  PARSED.set(text, tree, TREE_BYTES_EACH * text.length);
  return tree;
}

type Test = (value: unknown) => boolean;

/** What all terms of a filter share. */
interface Shared {
  readonly patterns: Map<Term, FilterPattern>;
  readonly tests: Map<Term, Test>;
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
      return compileTerm(tree, shape, shared);
  }
}

type Term = Extract<FilterTree, { kind: 'match' }>;

interface Match extends Term {
  readonly work: FilterWork;
  /** The test of a term with a regular expression. */
  readonly passesText: ((text: string) => boolean) | undefined;
}

function compileTerm(term: Term, shape: ObjectShape, { work, patterns, tests }: Shared): Test {
  const { operator } = term;
  const hasPattern = operator === 'Matches' || operator === 'Not Matches';
  const pattern = hasPattern ? new FilterPattern(term.value, work) : undefined;
  const passesText =
    pattern && ((text: string) => pattern.matches(text) === (operator === 'Matches'));
  const test = along(term.selector, 0, shape, { work, passesText, ...term });
  if (pattern !== undefined) patterns.set(term, pattern);
  tests.set(term, test);
  return test;
}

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
    case 'Matches':
    case 'Not Matches':
      return (value) => match.passesText?.(typeof value === 'string' ? value : '') === true;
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
