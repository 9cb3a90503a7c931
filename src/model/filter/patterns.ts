/**
 * The regular expressions of filters. Thirty characters can compile to megabytes, and a blocking
 * query keeps its filter for minutes. So filters keep only the texts, and share a cache of programs.
 */

import { detached } from '../../base/text/detached.ts';
import type { Steps } from '../../world/turns.ts';
import { compileQuickPattern, type Matcher, type Pattern } from '../pattern.ts';
import { FilterError } from './parse.ts';
import { type FilterWork, NEEDS_PAUSES } from './work.ts';

/** Sizes are instructions, of about 150 bytes each. All of one filter must fit into the cache. */
const FILTER_SIZE_MAX = 100_000;
const CACHE_SIZE_MAX = 120_000;
/** What an expression takes besides its instructions. */
const PATTERN_SIZE = 20;
/** A class such as `\pL` is one instruction with a table of up to 1,400 numbers. */
const UNICODE_CLASS_SIZE = 100;
/**
 * A larger program is kept packed, in less memory than one of this size. Its thousands of objects would
 * otherwise grow old in the cache, and only a full garbage collection could free them.
 */
const UNPACKED_SIZE_MAX = 2_000;

interface Compiled {
  /** `null` once it has left the cache. */
  pattern: Matcher | null;
  /** What it counts toward the limit of its filter, and toward that of the cache. */
  readonly size: number;
  readonly keptSize: number;
}

/** The oldest is first. */
const cache = new Map<string, Compiled>();
let cachedSize = 0;

/** One regular expression of a filter. */
export class FilterPattern {
  readonly #source: string;
  readonly #work: FilterWork;
  #compiled: Compiled | undefined;

  constructor(source: string, work: FilterWork) {
    this.#source = source;
    this.#work = work;
  }

  /** Returns its size. Throws a FilterError. */
  compile(): number {
    this.#compiled = compiledOf(this.#source);
    return this.#compiled.size;
  }

  matches(text: string): boolean {
    return this.#prepareFor(text).matches(text);
  }

  matchInSteps(text: string): Steps<boolean> {
    return this.#prepareFor(text).matchInSteps(text);
  }

  #prepareFor(text: string): Matcher {
    while (!this.#compiled?.pattern) {
      if (this.#work.isAttempt) throw NEEDS_PAUSES;
      this.compile();
    }
    const { pattern } = this.#compiled;
    this.#work.take(pattern.size * text.length);
    return pattern;
  }
}

/** Compiles the expressions of one filter, each in a step. Throws a FilterError. */
export function* compileFilterPatterns(patterns: Iterable<FilterPattern>): Steps<void> {
  let size = 0;
  for (const pattern of patterns) {
    size += pattern.compile();
    if (size > FILTER_SIZE_MAX) {
      throw new FilterError(
        `the regular expressions have more than ${FILTER_SIZE_MAX} instructions together: use fewer or simpler ones`,
      );
    }
    yield;
  }
}

function compiledOf(source: string): Compiled {
  const known = cache.get(source);
  if (known !== undefined) return known;
  const key = detached(source);
  const pattern = patternOf(key);
  const classes = key.match(/\\p/gi)?.length ?? 0;
  const fixedSize = PATTERN_SIZE + classes * UNICODE_CLASS_SIZE;
  const isLarge = pattern.size > UNPACKED_SIZE_MAX;
  const compiled = {
    pattern: isLarge ? pattern.pack() : pattern,
    size: fixedSize + pattern.size,
    keptSize: fixedSize + Math.min(pattern.size, UNPACKED_SIZE_MAX),
  };
  cachedSize += compiled.keptSize;
  for (const [oldKey, old] of cache) {
    if (cachedSize <= CACHE_SIZE_MAX) break;
    cache.delete(oldKey);
    cachedSize -= old.keptSize;
    old.pattern = null;
  }
  cache.set(key, compiled);
  return compiled;
}

/** Reports an invalid pattern as an error of the filter. */
function patternOf(source: string): Pattern {
  try {
    return compileQuickPattern(source);
  } catch (cause) {
    const quoted = JSON.stringify(source);
    const reason = cause instanceof Error ? cause.message : String(cause);
    throw new FilterError(`Failed to compile regular expression ${quoted}: ${reason}`, { cause });
  }
}
