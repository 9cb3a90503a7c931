/** A remedy as text and as data; `src/base/shell/remedy.ts` writes and reads it. Not in Consul. */

import { list, map, str, u64 } from '../wire/msgpack/schema.ts';
import { field, optional, record } from './record.ts';

const RemedyPart = record('RemedyPart', {
  Text: str,
  Program: str,
  Args: list(str),
  Blanks: list(u64),
  Datacenter: str,
  Node: str,
});

export const REMEDY_FIELDS = { Remedy: str, RemedyParts: list(RemedyPart) };

/**
 * The fields of a problem, by which servers compare and filter it; `src/federation/problems` declares
 * them for each kind.
 */
export const PROBLEM_FIELDS = {
  Fields: field(map(list(str)), { internal: true }),
  /** A digest of kind and fields, by which a client finds the warnings of the federation among the accepted ones. */
  Digest: optional(str),
};

/** The field with which a hub marks a problem that an untrusted site has reported. It has its name. */
export const CLAIMED = 'claimedBy';
