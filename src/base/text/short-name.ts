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

/** Twice the limit of a name, since agents make the IDs of checks and sidecars by adding to one. */
const REPORTED_NAME_LENGTH_MAX = 2_048;

/**
 * For a field of a report that programs read, or from which a command is made: every name within the
 * limits stays whole. One that has bypassed them is shortened, and so cannot fill the report.
 */
export function reportedName(name: string): string {
  return shortened(name, REPORTED_NAME_LENGTH_MAX);
}
