/** Drops the further reports of a problem that several servers or datacenters have found. */

import { createHash } from 'node:crypto';
import type { Fields } from './declaration.ts';
import { identityOf } from './found.ts';

interface Reported {
  readonly Kind: string;
  readonly Fields: Fields | null;
}

/** A text that is the same for all reports of one problem. */
export function identifyReport({ Kind, Fields }: Reported): string {
  return identityOf({ id: Kind, fields: Fields ?? {} });
}

/** Keeps the first report of each problem. */
export function eachOnce<One>(all: readonly One[], identify: (one: One) => string): One[] {
  const seen = new Set<string>();
  return all.filter((one) => {
    const identity = identify(one);
    return !seen.has(identity) && seen.add(identity);
  });
}

/** The `Digest` of a problem. */
export function digestProblem(problem: Reported): string {
  return createHash('sha256').update(identifyReport(problem)).digest('hex').slice(0, 16);
}
