/**
 * Shortens a name where it becomes part of a sentence, a log line, a metric or a report. Names have a
 * limit when a caller writes them, but stored data, Consul's agents, peers and sites bypass it.
 */

import { shortened } from './detached.ts';

/** The longest name that is shown whole. A host name has up to 253 characters. */
const SHOWN_NAME_LENGTH_MAX = 256;

/** The name itself, or its beginning and its length. Rights and look-ups need the whole name. */
export function shortName(name: string): string {
  return shortened(name, SHOWN_NAME_LENGTH_MAX);
}
