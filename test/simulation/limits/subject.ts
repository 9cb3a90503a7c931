/** What the test must be told about a stored record. Its fields come from its description. */

import { textOf } from '../../../src/base/errors/text.ts';
import { parseJson } from '../../../src/base/json/parse.ts';
import type { JsonInput } from '../../../src/model/json/input.ts';
import type { Answered } from '../../support/acl/acl-agent.ts';
import type { Json, SampleObject } from './cases.ts';
import type { Names, Server } from './server.ts';

/** `beyond`: as an agent of Consul, writes. */
export type Way = 'limited' | 'beyond';

export interface Subject {
  /** Its name in `STORED_RECORDS`. */
  readonly record: string;
  /** For a record that has several subjects. */
  readonly title?: string;
  /** The paths of the fields that are filled. Absent: all. */
  readonly fields?: RegExp;
  /** Valid values. A field is filled in the one that has most of its path, or else in any that allows it. */
  readonly samples: readonly SampleObject[];
  /** The way beyond the limits skips the record's other rules too, so it is only for what they allow. */
  readonly needsValid?: true;
  write(server: Server, value: Json, way: Way): Promise<Answered>;
  /** Changes its state. Absent: only its removal does. */
  change?(server: Server, value: Json, way: Way): Promise<void>;
  /** What a path can name to read it. `reply` is the answer to its write. */
  names(value: Json, reply: string): Names;
  removal(value: Json, reply: string): readonly [line: string, body?: unknown];
}

export const pathOf = encodeURIComponent;

/** Reads a value for the way `beyond`, where the limit of an HTTP body does not apply. */
export function readUnlimited<T>(input: JsonInput<T>, value: Json): T {
  return input.read(parseJson(JSON.stringify(value)), '');
}

/** The outcome of a write that is no HTTP request, in the form of one. */
export function answered(write: Promise<unknown>): Promise<Answered> {
  return write.then(
    () => ({ status: 200, text: '', headers: {} }),
    (error: unknown) => ({ status: 500, text: textOf(error), headers: {} }),
  );
}
