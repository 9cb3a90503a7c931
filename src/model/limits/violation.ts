/**
 * Checks a value against the limits in its description. The check of a codec is put together once,
 * and visits only the parts that have a limit. Nothing is allocated for a value within its limits,
 * except for the keys of maps.
 */

import type { Codec } from '../../wire/msgpack/codec.ts';
import { type FreeFormLimit, type Limit, limitOf } from './limit.ts';

/** What is too large, and where it is within the checked value. */
interface Excess {
  readonly path: string;
  readonly words: string;
}

/** A value that was read from JSON may lack fields, so a check also takes `undefined`. */
type Check = (value: unknown) => Excess | undefined;
type Fields = Readonly<Record<string, unknown>>;

/** How much of a map's key is shown in the path of a field. */
const SHOWN_KEY_LENGTH_MAX = 64;

/** `null`: no part of the codec has a limit. */
const CHECKS = new WeakMap<object, Check | null>();

/**
 * Names the first field of `value` that exceeds its limit; `null` if none does. The codec may be that
 * of a request with records in it. `name` is what the caller knows the whole value as.
 */
export function limitViolation(codec: Codec<unknown>, value: unknown, name = ''): string | null {
  const excess = checkOf(codec)?.(value);
  if (excess === undefined) return null;
  return `${`${name}${excess.path}`.replace(/^\./, '')} ${excess.words}`;
}

function checkOf(codec: Codec<unknown>): Check | null {
  const known = CHECKS.get(codec);
  if (known !== undefined) return known;
  const check = madeCheck(codec);
  CHECKS.set(codec, check);
  return check;
}

function madeCheck(codec: Codec<unknown>): Check | null {
  const { shape } = codec;
  const limit = limitOf(codec);
  if (limit?.kind === 'text') return lengthCheck(limit.lengthMax, 'characters');
  if (limit?.kind === 'bytes') return lengthCheck(limit.lengthMax, 'bytes');
  if (limit?.kind === 'free form') return freeFormCheck(limit);
  if (shape?.kind === 'pointer') return checkOf(shape.of);
  if (shape?.kind === 'list') return listCheck(checkOf(shape.of), limit);
  if (shape?.kind === 'map' && limit?.kind === 'map') return mapCheck(checkOf(shape.of), limit);
  return 'fields' in codec
    ? fieldsCheck(codec, codec.fields as Record<string, Codec<unknown>>)
    : null;
}

function tooLong(count: number, max: number, unit: string): Excess {
  return { path: '', words: `is too long: it has ${count} ${unit}, and may have at most ${max}` };
}

function below(step: string, { path, words }: Excess): Excess {
  return { path: `${step}${path}`, words };
}

function keyStep(key: string): string {
  const cut = key.length > SHOWN_KEY_LENGTH_MAX ? '…' : '';
  return `[${JSON.stringify(`${key.slice(0, SHOWN_KEY_LENGTH_MAX)}${cut}`)}]`;
}

function ofKey({ words }: Excess): Excess {
  return { path: '', words: `has a key that ${words}` };
}

function lengthCheck(lengthMax: number, unit: string): Check {
  return (value) => {
    const length = (value as ArrayLike<unknown> | null | undefined)?.length ?? 0;
    return length > lengthMax ? tooLong(length, lengthMax, unit) : undefined;
  };
}

function listCheck(item: Check | null, limit: Limit | undefined): Check | null {
  if (item === null && limit === undefined) return null;
  const countMax = limit?.kind === 'list' ? limit.countMax : Infinity;
  return (list) => {
    if (!Array.isArray(list)) return undefined;
    if (list.length > countMax) return tooLong(list.length, countMax, 'items');
    for (let at = 0; item !== null && at < list.length; at += 1) {
      const excess = item(list[at]);
      if (excess !== undefined) return below(`[${at}]`, excess);
    }
    return undefined;
  };
}

function mapCheck(item: Check | null, limit: Extract<Limit, { kind: 'map' }>): Check {
  const checkKey = lengthCheck(limit.keyLengthMax, 'characters');
  return (map) => {
    if (map === null || map === undefined) return undefined;
    const keys = Object.keys(map);
    if (keys.length > limit.countMax) return tooLong(keys.length, limit.countMax, 'keys');
    for (const key of keys) {
      const longKey = checkKey(key);
      if (longKey !== undefined) return ofKey(longKey);
      const excess = item?.((map as Fields)[key]);
      if (excess !== undefined) return below(keyStep(key), excess);
    }
    return undefined;
  };
}

function fieldsCheck(
  codec: Codec<unknown> & { stores?(value: unknown): boolean },
  fields: Readonly<Record<string, Codec<unknown>>>,
): Check | null {
  const checked = Object.entries(fields).flatMap(([name, field]) => {
    const check = checkOf(field);
    // Only RPC has the names under which a request carries its records, such as `DirEnt`.
    const isNamed = 'record' in codec || !hasFields(field);
    return check === null ? [] : [{ name, check, step: isNamed ? `.${name}` : '' }];
  });
  if (checked.length === 0) return null;
  return (value) => {
    if (value === null || value === undefined || codec.stores?.(value) === false) return undefined;
    for (const { name, check, step } of checked) {
      const excess = check((value as Fields)[name]);
      if (excess !== undefined) return below(step, excess);
    }
    return undefined;
  };
}

function hasFields(codec: Codec<unknown>): boolean {
  return codec.shape?.kind === 'pointer' ? hasFields(codec.shape.of) : 'fields' in codec;
}

function freeFormCheck(limit: FreeFormLimit): Check {
  const { depthMax, valuesMax } = limit;
  const checkKey = lengthCheck(limit.keyLengthMax, 'characters');
  const checkText = lengthCheck(limit.textLengthMax, 'characters');
  const tooDeep = {
    path: '',
    words: `is nested too deeply: it may have at most ${depthMax} levels`,
  };
  const tooMany = { path: '', words: `is too large: it may have at most ${valuesMax} values` };

  function visit(value: unknown, depth: number, seen: { values: number }): Excess | undefined {
    if (typeof value !== 'object' || value instanceof Uint8Array) return checkText(value);
    if (value === null) return undefined;
    if (depth > depthMax) return tooDeep;
    const keys = Object.keys(value);
    seen.values += keys.length;
    if (seen.values > valuesMax) return tooMany;
    for (const key of keys) {
      const longKey = checkKey(key);
      if (longKey !== undefined) return ofKey(longKey);
      const excess = visit((value as Fields)[key], depth + 1, seen);
      if (excess === tooDeep || excess === tooMany) return excess;
      if (excess !== undefined)
        return below(Array.isArray(value) ? `[${key}]` : keyStep(key), excess);
    }
    return undefined;
  }

  return (value) => (value === null ? undefined : visit(value, 1, { values: 0 }));
}
