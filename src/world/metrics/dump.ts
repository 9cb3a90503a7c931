/** The metrics as lines for people, as Consul's agent prints them at SIGUSR1. */

import type { Aggregate } from './aggregate.ts';
import type { MetricsView, Series } from './metrics.ts';

export function metricsDump({ startMs, gauges, counters, samples }: MetricsView): string {
  const time = `${new Date(startMs).toISOString().slice(0, 19).replace('T', ' ')} +0000 UTC`;
  const line = (kind: string, { name, labels }: Series, text: string): string => {
    const whole = [name, ...Object.values(labels)].join('.').replace(/[\s:]/g, '_');
    return `[${time}][${kind}] '${whole}': ${text}\n`;
  };
  return [
    ...gauges.map((gauge) => line('G', gauge, gauge.value.toFixed(3))),
    ...counters.map((counter) => line('C', counter, aggregateText(counter.aggregate))),
    ...samples.map((sample) => line('S', sample, aggregateText(sample.aggregate))),
  ].join('');
}

function aggregateText({ count, min, mean, max, deviation, sum }: Aggregate): string {
  const spread = deviation === 0 ? {} : { Min: min, Mean: mean, Max: max, Stddev: deviation };
  const figures = Object.entries({ ...spread, Sum: sum });
  return `Count: ${count} ${figures.map(([name, value]) => `${name}: ${value.toFixed(3)}`).join(' ')}`;
}
