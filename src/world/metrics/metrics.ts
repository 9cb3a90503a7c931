/**
 * The agent's metrics in the form that Consul's tools expect: counters and samples of the last ten
 * seconds, and current gauges. Prometheus gets the totals since the start.
 */

import type { Clock } from '../world.ts';
import { Aggregate } from './aggregate.ts';
import { ALL_METRICS, isAllowed, type MetricFilter } from './filter.ts';
import { type GaugeNaming, withHost } from './gauge-names.ts';
import { quantiles, Selection } from './quantiles.ts';

/** Length of an interval for counters and samples. */
export const INTERVAL_MS = 10_000;
/**
 * Further series are dropped. Names and labels come only from this program, so the limit should
 * never be reached.
 */
const SERIES_MAX = 4096;

/** The quantiles of Consul's summaries. */
export const QUANTILES = [0.5, 0.9, 0.99] as const;

export type Labels = Readonly<Record<string, string>>;

export interface Series {
  readonly name: string;
  readonly labels: Labels;
}

export interface GaugeValue extends Series {
  readonly value: number;
}

export interface AggregateValue extends Series {
  readonly aggregate: Aggregate;
  /** Of samples in the totals: the values for `QUANTILES`, from the last 10 to 20 seconds. */
  readonly quantiles?: readonly number[];
}

/** All metrics at one time, each list sorted by name and labels. */
export interface MetricsView {
  /** Start of the interval, Unix milliseconds. */
  readonly startMs: number;
  readonly gauges: readonly GaugeValue[];
  readonly counters: readonly AggregateValue[];
  readonly samples: readonly AggregateValue[];
}

/** Called with each counter increment and sample as it is recorded. */
export type MetricsFollower = (kind: 'counter' | 'sample', series: Series, value: number) => void;

/** Reads a gauge; `null` if it has no value. */
export type GaugeReader = () => number | null;

type Kind = 'counters' | 'samples';
type Book = Record<Kind, Map<string, AggregateValue>>;

/** A series with its aggregates, which are looked up once for each interval and filter. */
interface Recorded {
  readonly kind: Kind;
  readonly series: Series;
  epoch: number;
  /** Of the totals and of the current interval; `null` if the filter blocks the series. */
  aggregates: readonly Aggregate[] | null;
}

export class Metrics {
  readonly #clock: Clock;
  readonly #naming: GaugeNaming;
  readonly #prefix: string;
  readonly #gauges = new Map<string, Series & { readonly read: GaugeReader }>();
  readonly #families: (() => readonly GaugeValue[])[] = [];
  readonly #collectors: (() => void)[] = [];
  readonly #totals: Book = emptyBook();
  readonly #recordedByKey: Record<Kind, Map<string, Recorded>> = {
    counters: new Map(),
    samples: new Map(),
  };
  /** Changes with each interval and each filter. */
  #epoch = 0;
  #startMs: number;
  #current: Book = emptyBook();
  #filter: MetricFilter = ALL_METRICS;
  readonly #followers = new Set<MetricsFollower>();
  #finished: { readonly startMs: number; readonly book: Book } | null = null;

  /** All names begin with `prefix`, `consul` by default. */
  constructor(clock: Clock, prefix: string, hostname?: string) {
    this.#clock = clock;
    this.#naming = { prefix, ...(hostname !== undefined && { hostname }) };
    this.#prefix = prefix === '' ? '' : `${prefix}.`;
    this.#startMs = intervalStart(clock.now());
  }

  /** What all names begin with, such as `consul.`. */
  get prefix(): string {
    return this.#prefix;
  }

  /** Registers a gauge that is read on every request. */
  gauge(name: string, read: GaugeReader, labels: Labels = {}): void {
    const full = this.#prefix + name;
    this.#gauges.set(keyOf(full, labels), { name: full, labels, read });
  }

  /** Registers gauges whose names or labels change. */
  gauges(read: () => readonly GaugeValue[]): void {
    this.#families.push(read);
  }

  /** The gauges of `gauges` that have these names, without prefix, and whatever the filter allows. */
  readGauges(names: readonly string[]): readonly GaugeValue[] {
    return this.#families.flatMap((read) => read()).filter(({ name }) => names.includes(name));
  }

  /** Registers a counter that its owner keeps as a plain number. `collect` records its growth. */
  total(name: string, read: () => number, labels?: Labels): void {
    const record = this.recorder('counters', name, labels);
    let known: number | undefined;
    this.#collectors.push(() => {
      const now = read();
      // A total that has become less was started again.
      if (now !== known) record(known === undefined || now < known ? now : now - known);
      known = now;
    });
  }

  collect(): void {
    for (const collect of this.#collectors) collect();
  }

  count(name: string, labels?: Labels): void {
    this.#note(this.#recorded('counters', name, labels), 1);
  }

  /** `ms` is a duration. */
  sample(name: string, ms: number, labels?: Labels): void {
    this.#note(this.#recorded('samples', name, labels), ms);
  }

  /**
   * Returns a function that records one value. For metrics of each request: the name and its labels
   * are joined only once.
   */
  recorder(kind: Kind, name: string, labels?: Labels): (value: number) => void {
    const recorded = this.#recorded(kind, name, labels);
    return (value) => this.#note(recorded, value);
  }

  /** From now on, records, returns and sends only these metrics. */
  only(filter: MetricFilter): void {
    this.#filter = filter;
    this.#epoch += 1;
    for (const book of [this.#totals, this.#current]) {
      for (const series of [book.counters, book.samples]) {
        for (const [key, { name }] of series) if (!isAllowed(name, filter)) series.delete(key);
      }
    }
  }

  /** Returns a function that removes the follower. */
  follow(follower: MetricsFollower): () => void {
    this.#followers.add(follower);
    return () => this.#followers.delete(follower);
  }

  /** The last complete interval, or the current one if none is complete. */
  interval(): MetricsView {
    this.#turn();
    const { startMs, book } = this.#finished ?? { startMs: this.#startMs, book: this.#current };
    return this.#viewOf(startMs, book);
  }

  /** Everything since the start. */
  totals(): MetricsView {
    this.collect();
    this.#turn();
    const view = this.#viewOf(this.#startMs, this.#totals);
    const recent = [this.#finished?.book, this.#current];
    const samples = view.samples.map((series) => {
      const key = keyOf(series.name, series.labels);
      const selections = recent.flatMap(
        (book) => book?.samples.get(key)?.aggregate.selection ?? [],
      );
      return { ...series, quantiles: quantiles(selections, QUANTILES) };
    });
    return { ...view, samples };
  }

  /** The metrics as this agent's API returns them: with the host in gauge names. */
  answered(view: MetricsView): MetricsView {
    const gauges = view.gauges.map((one) => ({ ...one, name: withHost(one.name, this.#naming) }));
    return { ...view, gauges };
  }

  #recorded(kind: Kind, name: string, labels?: Labels): Recorded {
    const key = labels === undefined ? name : keyOf(name, labels);
    const all = this.#recordedByKey[kind];
    let recorded = all.get(key);
    if (recorded === undefined) {
      const series = { name: this.#prefix + name, labels: labels ?? {} };
      recorded = { kind, series, epoch: -1, aggregates: null };
      if (all.size < SERIES_MAX) all.set(key, recorded);
    }
    return recorded;
  }

  #note(recorded: Recorded, value: number): void {
    this.#turn();
    if (recorded.epoch !== this.#epoch) {
      recorded.epoch = this.#epoch;
      recorded.aggregates = this.#aggregatesOf(recorded);
    }
    if (recorded.aggregates === null) return;
    for (const aggregate of recorded.aggregates) aggregate.add(value);
    if (this.#followers.size === 0) return;
    for (const follower of this.#followers) {
      follower(recorded.kind === 'counters' ? 'counter' : 'sample', recorded.series, value);
    }
  }

  #aggregatesOf({ kind, series }: Recorded): Recorded['aggregates'] {
    if (!isAllowed(series.name, this.#filter)) return null;
    const selection = kind === 'samples' ? new Selection() : undefined;
    return [
      aggregateOf(this.#totals[kind], series),
      aggregateOf(this.#current[kind], series, selection),
    ].flatMap((aggregate) => aggregate ?? []);
  }

  #turn(): void {
    const nowMs = this.#clock.now();
    if (nowMs >= this.#startMs && nowMs < this.#startMs + INTERVAL_MS) return;
    const startMs = intervalStart(nowMs);
    const justOver = startMs === this.#startMs + INTERVAL_MS;
    this.#finished = justOver
      ? { startMs: this.#startMs, book: this.#current }
      : { startMs: startMs - INTERVAL_MS, book: emptyBook() };
    this.#startMs = startMs;
    this.#current = emptyBook();
    this.#epoch += 1;
  }

  #viewOf(startMs: number, book: Book): MetricsView {
    const all = new Map(this.#gauges);
    for (const { name: short, labels, value } of this.#families.flatMap((read) => read())) {
      const name = this.#prefix + short;
      all.set(keyOf(name, labels), { name, labels, read: () => value });
    }
    const gauges = ordered(all).flatMap(({ name, labels, read }) => {
      const value = isAllowed(name, this.#filter) ? read() : null;
      return value === null ? [] : [{ name, labels, value }];
    });
    return { startMs, gauges, counters: ordered(book.counters), samples: ordered(book.samples) };
  }
}

/** Creates the aggregate if it is the first one; `undefined` when there are too many series. */
function aggregateOf(
  all: Map<string, AggregateValue>,
  { name, labels }: Series,
  selection?: Selection,
): Aggregate | undefined {
  const key = keyOf(name, labels);
  const known = all.get(key);
  if (known !== undefined) return known.aggregate;
  if (all.size >= SERIES_MAX) return undefined;
  const aggregate = new Aggregate(selection);
  all.set(key, { name, labels, aggregate });
  return aggregate;
}

function emptyBook(): Book {
  return { counters: new Map(), samples: new Map() };
}

function intervalStart(nowMs: number): number {
  return nowMs - (nowMs % INTERVAL_MS);
}

function keyOf(name: string, labels: Labels): string {
  let key = name;
  for (const label in labels) key += `;${label}=${labels[label]}`;
  return key;
}

function ordered<T>(series: ReadonlyMap<string, T>): readonly T[] {
  return [...series].sort(([a], [b]) => (a < b ? -1 : 1)).map(([, value]) => value);
}
