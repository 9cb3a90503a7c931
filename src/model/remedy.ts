/** A remedy as text and as data; `src/base/shell/remedy.ts` writes and reads it. Not in Consul. */

import { list, str, u64 } from '../wire/msgpack/schema.ts';
import { record } from './record.ts';

const RemedyPart = record('RemedyPart', {
  Text: str,
  Program: str,
  Args: list(str),
  Blanks: list(u64),
  Datacenter: str,
  Node: str,
});

export const REMEDY_FIELDS = { Remedy: str, RemedyParts: list(RemedyPart) };
