/**
 * The text that Prometheus gets for a whole federation, and the compressed form in which the series of
 * a datacenter travel. Prometheus refuses a scrape for one bad line, so nothing that another datacenter
 * has sent is printed unchecked.
 */

import { deflateRawSync, inflateRawSync } from 'node:zlib';
import {
  DatacenterMetrics,
  type ScrapedDatacenter,
  type Series,
} from '../../model/federation/metrics.ts';
import { SMALL_LIMITS } from '../../wire/msgpack/limits.ts';
import { decode, encode } from '../../wire/msgpack/schema.ts';
import { familyHead, metricName, seriesName } from '../../world/metrics/prometheus.ts';
import type { Steps } from '../../world/turns.ts';
import { gauge } from './series.ts';

/** The limit of one datacenter. That of the scraped one is always this. */
export const DATACENTER_SERIES_MAX = 10_000;
/** The other datacenters share this many series, but each may have the minimum. */
const SHARED_SERIES_MAX = 50_000;
const DATACENTER_SERIES_MIN = 100;
/** A part is packed or unpacked without a pause. */
const PART_SERIES = 250;
const PART_BYTES_MAX = 384 * 1_024;
/** A series with twenty labels has fewer than a hundred values. */
const PART_LIMITS = { ...SMALL_LIMITS, valuesMax: 100 * PART_SERIES };
const LINE_LENGTH_MAX = 2_048;

/** Whatever `telemetry.metrics_prefix` is, so that the shipped rules fit every federation. */
const PREFIX = 'consul.';
const NAME = /^[a-z][\w.-]{0,127}$/i;
const LABEL = /^[a-z]\w{0,63}$/i;
const SUFFIXES: Readonly<Record<string, readonly string[]>> = {
  gauge: [''],
  counter: [''],
  summary: ['', '_sum', '_count'],
};

export function seriesMaxAmong(datacenters: number): number {
  const share = Math.floor(SHARED_SERIES_MAX / datacenters);
  return Math.max(DATACENTER_SERIES_MIN, Math.min(DATACENTER_SERIES_MAX, share));
}

export function* packed({ Series, Dropped }: DatacenterMetrics): Steps<readonly Uint8Array[]> {
  const parts: Uint8Array[] = [];
  for (let at = 0; at === 0 || at < Series.length; at += PART_SERIES) {
    const part = { Series: Series.slice(at, at + PART_SERIES), Dropped: at === 0 ? Dropped : 0 };
    parts.push(deflateRawSync(encode(DatacenterMetrics, part)));
    yield;
  }
  return parts;
}

/** `undefined` if the bytes are damaged, or too many. */
function* unpacked({ Packed, SeriesMax }: ScrapedDatacenter): Steps<DatacenterMetrics | undefined> {
  if (Packed.length === 0 || Packed.length > Math.ceil(SeriesMax / PART_SERIES)) return undefined;
  const whole = { Series: [] as Series[], Dropped: 0 };
  for (const bytes of Packed) {
    try {
      const inflated = inflateRawSync(bytes ?? '', { maxOutputLength: PART_BYTES_MAX });
      const part = decode(DatacenterMetrics, inflated, 0, PART_LIMITS);
      if (part.Series.length > PART_SERIES) return undefined;
      whole.Series.push(...part.Series);
      whole.Dropped += part.Dropped;
    } catch {
      return undefined;
    }
    yield;
  }
  return whole;
}

interface Family {
  readonly name: string;
  readonly type: string;
  /** The values, by name and labels. */
  readonly lines: Map<string, number>;
}

/** Returns the text in pieces, one for each metric. */
export function* scrapeText(datacenters: readonly ScrapedDatacenter[]): Steps<readonly string[]> {
  const families = new Map<string, Family>();
  const add = (dc: string, { Name, Type: type, Suffix, Labels, Value }: Series): boolean => {
    const isValid =
      NAME.test(Name) &&
      Object.hasOwn(SUFFIXES, type) &&
      SUFFIXES[type]?.includes(Suffix) &&
      Object.keys(Labels ?? {}).every((label) => LABEL.test(label) && label !== 'dc');
    if (!isValid) return false;
    const name = metricName(PREFIX + Name);
    const family = families.get(name) ?? { name: PREFIX + Name, type, lines: new Map() };
    const line = seriesName(name + Suffix, { dc, ...Labels });
    if (family.type !== type || line.length > LINE_LENGTH_MAX || family.lines.has(line))
      return false;
    families.set(name, family);
    family.lines.set(line, Value);
    return true;
  };
  for (const one of datacenters) {
    const metrics = one.Missing === '' ? yield* unpacked(one) : undefined;
    const reason = one.Missing || (metrics === undefined ? 'failed' : '');
    if (reason !== 'apart') add(one.Name, gauge('datacenter.up', one.Up));
    add(one.Name, gauge('datacenter.reporting', reason === '', { reason }));
    yield;
    if (metrics === undefined) continue;
    let added = 0;
    for (const series of metrics.Series.slice(0, one.SeriesMax)) {
      // Only the scraped server says whether a datacenter answers.
      const isOwn = /^datacenter.(up|reporting|series.dropped)$/.test(series.Name);
      if (!isOwn && add(one.Name, series)) added += 1;
      yield;
    }
    const dropped = metrics.Dropped + metrics.Series.length - added;
    add(one.Name, gauge('datacenter.series_dropped', dropped));
  }
  const pieces: string[] = [];
  for (const { name, type, lines } of families.values()) {
    let text = `${familyHead(name, type).join('\n')}\n`;
    for (const [line, value] of lines) {
      text += `${line} ${value}\n`;
      yield;
    }
    pieces.push(text);
  }
  return pieces;
}
