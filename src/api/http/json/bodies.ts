/** Request bodies that write to the catalog and to sessions. */

import { JsonNumber } from '../../../base/json/parse.ts';
import { NS_PER_SECOND } from '../../../base/time.ts';
import { DeregisterRequest, RegisterRequest } from '../../../model/catalog/catalog.ts';
import {
  duration,
  type InputOf,
  into,
  type JsonInput,
  list,
  object,
  str,
} from '../../../model/json/input.ts';
import { inputFields } from '../../../model/json/record-input.ts';
import { Session } from '../../../model/kv/session.ts';

/** Clients may also send the token in this nested object. */
const WriteRequest = object({ Token: str }, { name: 'WriteRequest', unknown: 'refuse' });

export const registerInput = into(
  object(
    { ...inputFields(RegisterRequest), WriteRequest },
    { name: 'RegisterRequest', unknown: 'refuse' },
  ),
  ({ WriteRequest: { Token }, ...read }) =>
    RegisterRequest.of({ ...read, Token: read.Token || Token }),
);

/** `Address` is an obsolete key that old clients still send. */
export const deregisterInput = into(
  object(
    { ...inputFields(DeregisterRequest), Address: str, WriteRequest },
    { name: 'DeregisterRequest', unknown: 'refuse' },
  ),
  ({ Address: _obsolete, WriteRequest: { Token }, ...read }) =>
    DeregisterRequest.of({ ...read, Token: read.Token || Token }),
);

const LOCK_DELAY_DEFAULT_NS = 15e9;
/** Numbers below this are seconds, others nanoseconds. */
const LOCK_DELAY_SECONDS_BELOW = 1000;

const lockDelayInput: JsonInput<number> = {
  zero: () => LOCK_DELAY_DEFAULT_NS,
  read(value, path) {
    if (value === null) return LOCK_DELAY_DEFAULT_NS;
    if (value instanceof JsonNumber) {
      const number = Number(value.text);
      return number < LOCK_DELAY_SECONDS_BELOW ? number * NS_PER_SECOND : number;
    }
    return duration.read(value, path);
  },
};

/** `undefined` = the key was missing; `null` stays `null`. */
function optional<T>(input: JsonInput<T>): JsonInput<T | undefined> {
  return { zero: () => undefined, read: (value, path) => input.read(value, path) };
}

/** `undefined` = the key was missing or `null`; the default then applies. */
function unlessNull<T>(input: JsonInput<T>): JsonInput<T | undefined> {
  return {
    zero: () => undefined,
    read: (value, path) => (value === null ? undefined : input.read(value, path)),
  };
}

export const sessionCreateInput = object(
  {
    // With ID and indexes, which clients send back. The server sets them.
    ...inputFields(Session),
    Datacenter: str,
    Node: unlessNull(str),
    LockDelay: lockDelayInput,
    NodeChecks: optional(list(str)),
    Checks: optional(list(str)),
  },
  { name: 'Session', unknown: 'refuse values' },
);
export type SessionCreate = InputOf<typeof sessionCreateInput>;
