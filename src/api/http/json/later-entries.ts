/**
 * Config entries that a primary of a later version has written. All their settings are shown, even
 * those that this program does not know.
 */

import { goDurationText } from '../../../base/go/duration.ts';
import { float32 } from '../../../model/json/output.ts';
import type { MsgpackAny } from '../../../wire/msgpack/reader.ts';

/** Shown even when empty. */
const ALWAYS = new Set(['Kind', 'Name', 'Routes', 'Splits', 'Weight']);
/** Nanoseconds that clients read as a text, `15s`. */
const DURATIONS = new Set(['ConnectTimeout', 'RequestTimeout', 'IdleTimeout']);

export function shownLater(value: MsgpackAny): MsgpackAny {
  if (Array.isArray(value)) return value.map(shownLater);
  if (!isMap(value)) return value;
  const fields = Object.entries(value).filter(([name, one]) => ALWAYS.has(name) || !isEmpty(one));
  return Object.fromEntries(fields.map(([name, one]) => [name, shownField(name, one)]));
}

function shownField(name: string, value: MsgpackAny): MsgpackAny {
  if (typeof value === 'number' && DURATIONS.has(name)) return goDurationText(value);
  return typeof value === 'number' && name === 'Weight'
    ? Number(float32.text(value))
    : shownLater(value);
}

/** Only a map can be empty: a struct always has its fields. */
function isEmpty(value: MsgpackAny): boolean {
  if (Array.isArray(value)) return value.length === 0;
  return isMap(value) ? Object.keys(value).length === 0 : !value;
}

function isMap(value: MsgpackAny): value is Readonly<Record<string, MsgpackAny>> {
  return typeof value === 'object' && value !== null && !(value instanceof Uint8Array);
}
