/** Finds the acceptances that 0.1.0 has stored, whose keys were made from a problem's sentence. */

import { createHash } from 'node:crypto';

function wordsOf(cause: string): readonly string[] {
  return cause.split(/[\s,:;]+|\.(?=\s|$)/);
}

/**
 * The keys under which an operator may have accepted this problem in an earlier release. That took
 * the subject from the words of the sentence, and told problems apart by a digest of it.
 */
export function listFormerKeys(
  { Key, Kind, Site, Cause }: Readonly<Record<'Key' | 'Kind' | 'Site' | 'Cause', string>>,
  nodes: readonly string[],
): readonly string[] {
  const words = wordsOf(Cause);
  const named = nodes.find((node) => words.includes(node));
  const keys = named !== undefined && Key === `${Kind}:${Site}` ? [`${Key}:${named}`] : [];
  const digest = createHash('sha256').update(Cause).digest('hex').slice(0, 6);
  return [...keys, ...[Key, ...keys].map((key) => `${key}:${digest}`)];
}
