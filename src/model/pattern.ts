/**
 * Regular expressions from users and other members, with Go's syntax. Matching takes time linear in
 * the text and the expression, which a backtracking engine does not guarantee.
 */

import type { RE2JS } from 're2js';
import { expandedSize } from './pattern-size.ts';
import { re2 } from './re2.lazy.ts';

/** Most characters of an expression; longer ones are refused. */
const EXPRESSION_MAX = 1_024;
/** Most instructions of the compiled program: each character of a text may pass through all. */
const PROGRAM_MAX = 20_000;

/** A compiled expression. Not anchored, like Go's MatchString. */
export interface Pattern {
  /** Instructions of its program. */
  readonly size: number;
  matches(text: string): boolean;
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

/** Throws a `PatternError` for an expression that is invalid or too large. */
export function compilePattern(expression: string): Pattern {
  if (expression.length > EXPRESSION_MAX) throw tooLarge();
  if (expandedSize(expression) > PROGRAM_MAX) throw tooLarge();
  const compiled = compiledOf(expression);
  if (compiled.programSize() > PROGRAM_MAX) throw tooLarge();
  return {
    size: compiled.programSize(),
    matches: (text) => compiled.matcher(text).find(),
    groups: (text) => {
      const matcher = compiled.matcher(text);
      if (!matcher.find()) return null;
      return Array.from({ length: matcher.groupCount() + 1 }, (_, at) => matcher.group(at) ?? '');
    },
  };
}

/** Like `compilePattern`, but returns `null` for an expression that is invalid or too large. */
export function patternOrNull(expression: string): Pattern | null {
  try {
    return compilePattern(expression);
  } catch (error) {
    if (error instanceof PatternError) return null;
    throw error;
  }
}

function compiledOf(expression: string): RE2JS {
  try {
    return re2().RE2JS.compile(expression);
  } catch (cause) {
    if (!(cause instanceof re2().RE2JSSyntaxException)) throw cause;
    throw new PatternError(cause.message, { cause });
  }
}

function tooLarge(): PatternError {
  return new PatternError('error parsing regexp: expression too large');
}
