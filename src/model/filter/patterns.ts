/**
 * The regular expressions of filters. Thirty characters can compile to megabytes, and a blocking
 * query keeps its filter for minutes. So filters keep only the texts, and share a cache of programs.
 */

import { detached } from '../../base/text/detached.ts';
import { compilePattern, type Pattern } from '../pattern.ts';
import { FilterError } from './parse.ts';
import type { FilterWork } from './work.ts';

/** Sizes are instructions, of about 150 bytes each. All of one filter must fit into the cache. */
const FILTER_SIZE_MAX = 100_000;
const CACHE_SIZE_MAX = 120_000;
/** What an expression takes besides its instructions. */
const PATTERN_SIZE = 20;
/** A class such as `\pL` is one instruction with a table of up to 1,400 numbers. */
const UNICODE_CLASS_SIZE = 100;

interface Compiled {
  /** `null` once it has left the cache. */
  pattern: Pattern | null;
  readonly size: number;
}

/** The oldest is first. */
const cache = new Map<string, Compiled>();
let cachedSize = 0;

/** Makes the tests of one filter. The function throws a FilterError. */
export function filterPatterns(work: FilterWork): (source: string) => (text: string) => boolean {
  let size = 0;
  return (source) => {
    let compiled = compiledOf(source);
    size += compiled.size;
    if (size > FILTER_SIZE_MAX) {
      throw new FilterError(
        `the regular expressions have more than ${FILTER_SIZE_MAX} instructions together: use fewer or simpler ones`,
      );
    }
    return (text) => {
      if (compiled.pattern === null) compiled = compiledOf(source);
      work.take((compiled.pattern?.size ?? 0) * text.length);
      return compiled.pattern?.matches(text) === true;
    };
  };
}

function compiledOf(source: string): Compiled {
  const known = cache.get(source);
  if (known !== undefined) return known;
  const key = detached(source);
  const pattern = patternOf(key);
  const classes = key.match(/\\p/gi)?.length ?? 0;
  const compiled = { pattern, size: PATTERN_SIZE + pattern.size + classes * UNICODE_CLASS_SIZE };
  cachedSize += compiled.size;
  for (const [oldKey, old] of cache) {
    if (cachedSize <= CACHE_SIZE_MAX) break;
    cache.delete(oldKey);
    cachedSize -= old.size;
    old.pattern = null;
  }
  cache.set(key, compiled);
  return compiled;
}

/** Reports an invalid pattern as an error of the filter. */
function patternOf(source: string): Pattern {
  try {
    return compilePattern(source);
  } catch (cause) {
    const quoted = JSON.stringify(source);
    const reason = cause instanceof Error ? cause.message : String(cause);
    throw new FilterError(`Failed to compile regular expression ${quoted}: ${reason}`, { cause });
  }
}
