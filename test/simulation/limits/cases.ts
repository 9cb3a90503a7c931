/** Makes the worst values of each field from its limit, and puts them into a valid sample. */

import { ITEM, limitedFields, pathText, VALUE } from '../../../src/model/limits/fields.ts';
import type { Limit } from '../../../src/model/limits/limit.ts';
import type { Codec } from '../../../src/wire/msgpack/codec.ts';

/** JSON in which a function stands for a list: it makes the item at each place, and the sample has one. */
export type Sample =
  string | number | boolean | readonly number[] | ((at: number) => Sample) | SampleObject;
export type SampleObject = { readonly [name: string]: Sample };
export type Json = Record<string, unknown>;

/** One of the worst values of one field. */
export interface Case {
  readonly path: readonly string[];
  /** Such as `Check.Name: one word`. */
  readonly title: string;
  /** What the limit counts: characters, items or levels. */
  readonly limit: number;
  /** The size that is stored past the limit. */
  readonly beyond: number;
  /** Whether it has many items. A record's own rules often allow fewer than its limit. */
  readonly isCount: boolean;
  /** `sample` is what the field has in the sample, if anything. */
  value(size: number, sample: Sample | undefined): unknown;
}

/** No sentence has a run of one of these. JSON writes `<` as six characters. */
const FILLERS = { 'one word': 'w', 'characters that JSON escapes': '<' } as const;
/** What a request of a few hundred kilobytes can carry. */
const BEYOND = { 'one word': 200_000, 'characters that JSON escapes': 100_000 } as const;
/** The readers of msgpack take 512 levels. */
const DEEPEST = 400;
const MOST_VALUES = 100_000;

type Worst = Omit<Case, 'path' | 'isCount'> & { readonly isCount?: true };

export function casesOf(record: Codec<unknown>): readonly Case[] {
  const fields = limitedFields(record);
  return fields.flatMap((field) => {
    if ('like' in field) return [];
    const { path, limit, codec } = field;
    return worstOf(limit, codec).map(({ title, isCount = false, ...worst }) => ({
      ...{ path, isCount, ...worst },
      title: `${pathText(path)}: ${title}`,
    }));
  });
}

function worstOf(limit: Limit, codec: Codec<unknown>): readonly Worst[] {
  switch (limit.kind) {
    case 'text':
      return texts('', limit.lengthMax, begunLike);
    case 'bytes':
      return texts('', limit.lengthMax, (text) => Buffer.from(text).toString('base64'));
    case 'list':
      return [most(limit.countMax, (count, sample) => times(count, itemMaker(sample, codec)))];
    case 'map': {
      const valueIn = (sample: Sample | undefined) =>
        jsonOf(Object.values(sample ?? {})[0] ?? plainItem(codec, 0));
      const entries = (count: number, sample: Sample | undefined) =>
        Object.fromEntries(times(count, (at) => [`k${at}`, valueIn(sample)]));
      return [
        most(limit.countMax, entries),
        ...texts('a key of ', limit.keyLengthMax, (key, sample) => ({ [key]: valueIn(sample) })),
      ];
    }
    case 'free form':
      return freeForms(limit);
    default:
      return [];
  }
}

function texts(
  what: string,
  limit: number,
  placed: (text: string, sample: Sample | undefined) => unknown,
): readonly Worst[] {
  return (Object.keys(FILLERS) as (keyof typeof FILLERS)[]).map((kind) => ({
    ...{ title: `${what}${kind}`, limit, beyond: Math.max(BEYOND[kind], limit + 1) },
    value: (size, sample) => placed(FILLERS[kind].repeat(size), sample),
  }));
}

/** A path or a URL must begin as that of the sample does. */
function begunLike(text: string, sample: Sample | undefined): string {
  const start = typeof sample === 'string' ? (/^(\w+:\/\/[^/]*)?\//.exec(sample)?.[0] ?? '') : '';
  return start + text.slice(start.length);
}

function most(limit: number, value: Worst['value'], beyond = limit * 1.25): Worst {
  return { title: 'the most items', limit, beyond, isCount: true, value };
}

/** The settings of the sample stay, since they may be required. */
function freeForms(limit: Extract<Limit, { kind: 'free form' }>): readonly Worst[] {
  const { depthMax, valuesMax } = limit;
  const beside = (sample: Sample | undefined, more: Json) => ({
    ...(jsonOf(sample ?? {}) as Json),
    ...more,
  });
  const numbers = (count: number) => times(count, (at) => at % 10);
  const deep = (levels: number, sample: Sample | undefined) => {
    let inner: unknown = numbers(levels > depthMax + 1 ? MOST_VALUES : valuesMax - 100);
    for (let level = 2; level < levels; level += 1) inner = [inner];
    return beside(sample, { inner });
  };
  const keys = (count: number) => Object.fromEntries(times(count, (at) => [`k${at}`, at]));
  return [
    { title: 'the deepest nesting', limit: depthMax, beyond: DEEPEST, value: deep },
    most(valuesMax, (count, sample) =>
      beside(sample, keys(count - valuesIn(jsonOf(sample ?? {})))),
    ),
    ...texts('a key of ', limit.keyLengthMax, (key, sample) => beside(sample, { [key]: 1 })),
    ...texts('a value of ', limit.textLengthMax, (text, sample) => beside(sample, { text })),
  ];
}

function valuesIn(value: unknown): number {
  if (typeof value !== 'object' || value === null) return 0;
  return Object.values(value).reduce((sum: number, one) => sum + 1 + valuesIn(one), 0);
}

function times<T>(count: number, make: (at: number) => T): T[] {
  return Array.from({ length: count }, (_, at) => make(at));
}

function itemMaker(sample: Sample | undefined, list: Codec<unknown>): (at: number) => unknown {
  return (at) => jsonOf(typeof sample === 'function' ? sample(at) : plainItem(list, at));
}

/** An item for a list or a map that no sample has. */
function plainItem({ shape }: Codec<unknown>, at: number): Sample {
  const kind = shape !== undefined && 'of' in shape ? shape.of.shape?.kind : undefined;
  if (kind === 'text') return `item-${at}`;
  if (kind === 'list') return () => 'item';
  return kind === 'record' || kind === 'pointer' ? {} : at;
}

export function jsonOf(sample: Sample): unknown {
  if (typeof sample === 'function') return [jsonOf(sample(0))];
  if (!isObject(sample)) return sample;
  return Object.fromEntries(Object.entries(sample).map(([name, one]) => [name, jsonOf(one)]));
}

function isObject(sample: Sample | undefined): sample is SampleObject {
  return typeof sample === 'object' && !Array.isArray(sample);
}

function partOf(sample: Sample | undefined, step: string): Sample | undefined {
  if (typeof sample === 'function') return sample(0);
  if (!isObject(sample)) return undefined;
  return step === VALUE ? Object.values(sample)[0] : sample[step];
}

/** Those first that have most of the path. */
export function fitting(samples: readonly SampleObject[], { path }: Case): readonly SampleObject[] {
  const reach = (sample: Sample | undefined, [step, ...rest]: readonly string[]): number =>
    sample === undefined ? 0 : 1 + (step === undefined ? 0 : reach(partOf(sample, step), rest));
  return samples.toSorted((a, b) => reach(b, path) - reach(a, path));
}

/** The sample, with the field set to the case's value of this size. */
export function filled(whole: SampleObject, worst: Case, size: number): Json {
  const fill = (sample: Sample | undefined, [step, ...rest]: readonly string[]): unknown => {
    if (step === undefined) return worst.value(size, sample);
    const part = fill(partOf(sample, step), rest);
    if (step === ITEM) return [part];
    const name = step === VALUE ? (Object.keys(sample ?? {})[0] ?? 'key') : step;
    return { ...(jsonOf(sample ?? {}) as Json), [name]: part };
  };
  return fill(whole, worst.path) as Json;
}
