/**
 * Reads the sentences of releases that send no fields. This is the only code that looks into a
 * sentence, and it knows only what those releases have written, so rewording the table changes nothing.
 */

import { createHash } from 'node:crypto';
import type { Fields } from './declaration.ts';
import { PROBLEMS } from './table.ts';

/** The names that the reader of a report knows: the servers and gateways of its datacenter, and the offline datacenters. */
export interface KnownNames {
  readonly nodes?: readonly string[];
  readonly offline?: readonly string[];
}

function wordsOf(cause: string): readonly string[] {
  return cause.split(/[\s,:;]+|\.(?=\s|$)/);
}

/** Whether the account of a gateway says that its path has failed beyond a relay. */
export function saysBeyondRelay(account: string): boolean {
  return /, but there the way to \S+ ends\.$/.test(account);
}

/** The fields that the rules for consequences need, as far as the sentence has them. */
export function earlierFields(
  { Kind, Cause, Subject = '' }: { Kind: string; Cause: string; Subject?: string },
  { nodes = [], offline = [] }: KnownNames = {},
): Fields {
  const words = wordsOf(Cause);
  const { subject = 'node' } = PROBLEMS.get(Kind) ?? {};
  const named = Subject || nodes.find((node) => words.includes(node));
  const away = offline.find((name) => words.includes(name));
  const [, spoke] = /^Two hosts run as (\S+): /.exec(Cause) ?? [];
  return {
    ...(named && !spoke && { [subject]: [named] }),
    ...(spoke && { spoke: [spoke] }),
    ...(away && { keeper: [away], source: [away] }),
    ...(/^(node|peering)\./.test(Kind) && { services: words }),
    ...(Cause.startsWith('The server ') && { isServer: ['1'] }),
    ...(Cause.includes(' has one server') && { servers: ['one'] }),
    ...(Kind === 'way.none' && saysBeyondRelay(Cause) && { endsAtRelay: ['1'] }),
  };
}

/** A text that is the same for all reports of one problem. Both sides of a disagreement name themselves first. */
export function earlierIdentity(kind: string, cause: string): string {
  return PROBLEMS.get(kind)?.mutual ? cause.split(/\W/).sort().join() : cause;
}

/**
 * The keys under which an operator may have accepted this problem in an earlier release. That took
 * the subject from the words of the sentence, and told problems apart by a digest of it.
 */
export function earlierKeys(
  { Key, Kind, Site, Cause }: Readonly<Record<'Key' | 'Kind' | 'Site' | 'Cause', string>>,
  nodes: readonly string[],
): readonly string[] {
  const words = wordsOf(Cause);
  const named = nodes.find((node) => words.includes(node));
  const keys = named !== undefined && Key === `${Kind}:${Site}` ? [`${Key}:${named}`] : [];
  const digest = createHash('sha256').update(Cause).digest('hex').slice(0, 6);
  return [...keys, ...[Key, ...keys].map((key) => `${key}:${digest}`)];
}
