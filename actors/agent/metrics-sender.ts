/**
 * Sends metrics to statsd, statsite and Datadog: counters and timers as they occur, gauges at
 * intervals.
 */

import { fromCallback } from 'xstate';
import type { ChildSpec } from '../../machines/supervisor.types.ts';
import type { Log } from '../../src/world/log/log.ts';
import { Repeats } from '../../src/world/log/repeats.ts';
import { INTERVAL_MS, type Metrics } from '../../src/world/metrics/metrics.ts';
import { MetricsSender, type MetricsTarget } from '../../src/world/metrics/sender.ts';
import type { World } from '../../src/world/world.ts';
import { child } from '../assembly/child.ts';

export interface MetricsSenderDeps {
  readonly targets: readonly MetricsTarget[];
  readonly metrics: Metrics;
  readonly world: Pick<World, 'clock' | 'network'>;
  readonly log: Log;
}

/** No child when no targets are configured. */
export function metricsSenderSpecs(deps: MetricsSenderDeps): readonly ChildSpec[] {
  if (deps.targets.length === 0) return [];
  return [
    child(
      'metrics-sender',
      fromCallback(() => start(deps)),
    ),
  ];
}

/** Returns a function that stops it. */
function start({ targets, metrics, world, log }: MetricsSenderDeps): () => void {
  const repeats = new Repeats(world.clock);
  const senders = targets.map((target) => {
    const to = target.protocol === 'unixgram' ? target.path : `${target.host}:${target.port}`;
    return new MetricsSender(target, world, (reason) => {
      const times = repeats.happened(to);
      if (times !== undefined) log.warn('metrics are lost', { to, reason, times });
    });
  });
  const ends = metrics.follow((kind, series, value) => {
    for (const sender of senders) sender.send(kind, series, value);
  });
  const sendGauges = (): void => {
    const { gauges } = metrics.interval();
    for (const sender of senders) sender.sendGauges(gauges);
    timer = world.clock.setTimeout(sendGauges, INTERVAL_MS);
  };
  let timer = world.clock.setTimeout(sendGauges, 0);
  return () => {
    ends();
    world.clock.clearTimeout(timer);
    for (const sender of senders) sender.stop();
  };
}
