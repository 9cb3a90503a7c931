/**
 * Regular expressions from users and other members, with Go's syntax. Matching takes time linear in
 * the text and the expression, which a backtracking engine does not guarantee.
 */

import type { RE2JS } from 're2js';
import { atOnce, type Steps } from '../world/turns.ts';
import { chargeCompilation } from './pattern-budget.ts';
import { endsInQuote, expandedSize, isSlowToCompile } from './pattern-size.ts';
import { PackedProgram } from './pattern-steps.ts';
import { re2 } from './re2.lazy.ts';

/** Most characters of an expression; longer ones are refused. */
const EXPRESSION_MAX = 1_024;
/** Most instructions of the compiled program: each character of a text may pass through all. */
const PROGRAM_MAX = 20_000;
const INSTRUCTIONS_PER_GROUP = 2;
const TOO_LARGE = 'error parsing regexp: expression too large';

/** A compiled expression. Not anchored, like Go's MatchString. */
export interface Matcher {
  /** Instructions of its program. */
  readonly size: number;
  matches(text: string): boolean;
  /** The same with pauses. The steps do not keep this pattern in memory. */
  matchInSteps(text: string): Steps<boolean>;
}

export interface Pattern extends Matcher {
  /** A form that takes a thirtieth of the memory, and lacks the library's shortcuts for plain texts. */
  pack(): Matcher;
  /**
   * The leftmost match and its groups (`''` for a group that did not match), like Go's
   * FindStringSubmatch; `null` when nothing matches.
   */
  groups(text: string): readonly string[] | null;
}

/** The message is that of Go's `regexp.Compile`. */
class PatternError extends Error {
  override readonly name = 'PatternError';
}

/**
 * Throws a `PatternError` for an expression that is invalid or too large. The state machine calls it,
 * so it judges by no estimate: a better one would refuse entries that are already in the log.
 */
export function compilePattern(expression: string): Pattern {
  if (expression.length > EXPRESSION_MAX) throw tooLarge();
  const { compiled, addedGroups } = compiledOf(expression);
  const size = compiled.programSize() - addedGroups * INSTRUCTIONS_PER_GROUP;
  if (size > PROGRAM_MAX) throw tooLarge();
  let packed: PackedProgram | undefined;
  return {
    size,
    matches: (text) => compiled.matcher(text).find(),
    matchInSteps: (text) => {
      packed ??= new PackedProgram(compiled.re2().prog);
      return packed.match(text);
    },
    pack: () => createPackedMatcher(new PackedProgram(compiled.re2().prog), size),
    groups: (text) => {
      const matcher = compiled.matcher(text);
      if (!matcher.find()) return null;
      const length = matcher.groupCount() + 1 - addedGroups;
      return Array.from({ length }, (_, at) => matcher.group(at + addedGroups) ?? '');
    },
  };
}

/** A function of its own, so that the result does not keep the library's program alive. */
function createPackedMatcher(program: PackedProgram, size: number): Matcher {
  return {
    size,
    matches: (text) => atOnce(program.match(text)),
    matchInSteps: (text) => program.match(text),
  };
}

/** Refuses an expression that would take long to compile, without compiling it; `null` for any other. */
export function slowPatternFault(expression: string): string | null {
  const isSlow =
    expression.length > EXPRESSION_MAX ||
    expandedSize(expression) > PROGRAM_MAX ||
    isSlowToCompile(expression);
  return isSlow ? TOO_LARGE : null;
}

/** For an expression that anybody may send: it is also too large if compiling it would take long. */
export function compileQuickPattern(expression: string): Pattern {
  if (slowPatternFault(expression) !== null) throw tooLarge();
  return compilePattern(expression);
}

/** Like `compileQuickPattern`, but returns `null` for an expression that is invalid or too large. */
export function patternOrNull(expression: string): Pattern | null {
  try {
    return compileQuickPattern(expression);
  } catch (error) {
    if (error instanceof PatternError) return null;
    throw error;
  }
}

/** Throws the library's `RE2JSSyntaxException` for an invalid expression. It only parses. */
export function checkSyntax(expression: string): void {
  new (re2().RE2Set)().add(expression);
}

/**
 * If a program begins with `^`, the library looks for a way to match it in one pass (`makeOnePass` of
 * re2js), which takes up to 8 MiB and twenty times as long. It has no switch for that, so a group is put around such an
 * expression, and the program begins with the group.
 */
function compiledOf(expression: string): { compiled: RE2JS; addedGroups: 0 | 1 } {
  chargeCompilation(expression);
  const { RE2JS, RE2JSSyntaxException } = re2();
  try {
    if (!/\^|\\A/.test(expression)) return { compiled: RE2JS.compile(expression), addedGroups: 0 };
    // The group would show in messages, and would make `^a)(b` valid.
    checkSyntax(expression);
    const closed = endsInQuote(expression) ? `${expression}\\E` : expression;
    return { compiled: RE2JS.compile(`(${closed})`), addedGroups: 1 };
  } catch (cause) {
    if (!(cause instanceof RE2JSSyntaxException)) throw cause;
    throw new PatternError(cause.message, { cause });
  }
}

function tooLarge(): PatternError {
  return new PatternError(TOO_LARGE);
}
