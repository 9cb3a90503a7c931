import { readFileSync } from 'node:fs';
import { expect, test } from 'vitest';
import { metricsText } from '../../../src/api/http/json/metrics.ts';
import { metricEntry } from '../../../src/world/metrics/catalog.ts';
import { withMetricTables } from '../../../src/world/metrics/manual.ts';
import { INTERVAL_MS, Metrics, QUANTILES } from '../../../src/world/metrics/metrics.ts';
import { prometheusText } from '../../../src/world/metrics/prometheus.ts';
import type { Clock } from '../../../src/world/world.ts';
import { sourcesIn } from '../../house/sources.ts';

const START_MS = Date.UTC(2026, 10, 23, 4, 59, 50);

function metricsAt(hostname?: string): { metrics: Metrics; pass: (ms: number) => void } {
  let nowMs = START_MS;
  const clock = { now: () => nowMs } as Clock;
  const pass = (ms: number): void => {
    nowMs += ms;
  };
  return { metrics: new Metrics(clock, 'consul', hostname), pass };
}

test('returns the last complete interval', () => {
  const { metrics, pass } = metricsAt();
  for (const ms of [1, 2, 3]) metrics.sample('api.http', ms, { method: 'GET' });
  metrics.count('client.rpc');
  pass(INTERVAL_MS);
  metrics.count('client.rpc');
  metrics.gauge('version', () => 1, { version: '1.9.1' });
  metrics.gauge('raft.peers', () => null);
  expect(JSON.parse(metricsText(metrics.interval()))).toEqual({
    Timestamp: '2026-11-23 04:59:50 +0000 UTC',
    Gauges: [{ Name: 'consul.version', Value: 1, Labels: { version: '1.9.1' } }],
    Points: [],
    Counters: [
      {
        Name: 'consul.client.rpc',
        Count: 1,
        Rate: 0.1,
        Sum: 1,
        Min: 1,
        Max: 1,
        Mean: 1,
        Stddev: 0,
        Labels: {},
      },
    ],
    Samples: [
      {
        Name: 'consul.api.http',
        Count: 3,
        Rate: 0.6,
        Sum: 6,
        Min: 1,
        Max: 3,
        Mean: 2,
        Stddev: 1,
        Labels: { method: 'GET' },
      },
    ],
  });
});

test('an interval without events is empty, and sums continue', () => {
  const { metrics, pass } = metricsAt();
  metrics.count('client.rpc');
  pass(3 * INTERVAL_MS);
  expect(metrics.interval()).toMatchObject({ startMs: START_MS + 2 * INTERVAL_MS, counters: [] });
  metrics.count('client.rpc');
  expect(metrics.totals().counters[0]?.aggregate.sum).toBe(2);
});

test('returns gauges under names with the host, and all others without', () => {
  const { metrics } = metricsAt('web-1');
  metrics.gauge('raft.peers', () => 3);
  metrics.count('client.rpc');
  const text = prometheusText(metrics.answered(metrics.totals()));
  expect(text).toContain('\nconsul_web_1_raft_peers 3\n');
  expect(text).toContain('\nconsul_client_rpc 1\n');
});

test('supports the format of Prometheus', () => {
  const { metrics } = metricsAt();
  metrics.gauge('runtime.sys_bytes', () => 7);
  metrics.sample('api.http', 1.5, { path: 'a"b' });
  metrics.sample('api.http', 2, { path: 'c' });
  metrics.count('client.rpc');
  expect(prometheusText(metrics.totals())).toBe(
    [
      '# HELP consul_runtime_sys_bytes Resident memory',
      '# TYPE consul_runtime_sys_bytes gauge',
      'consul_runtime_sys_bytes 7',
      '# HELP consul_client_rpc Calls of this agent to servers',
      '# TYPE consul_client_rpc counter',
      'consul_client_rpc 1',
      '# HELP consul_api_http A request to the HTTP API',
      '# TYPE consul_api_http summary',
      ...QUANTILES.map((share) => `consul_api_http{path="a\\"b",quantile="${share}"} 1.5`),
      'consul_api_http_sum{path="a\\"b"} 1.5',
      'consul_api_http_count{path="a\\"b"} 1',
      ...QUANTILES.map((share) => `consul_api_http{path="c",quantile="${share}"} 2`),
      'consul_api_http_sum{path="c"} 2',
      'consul_api_http_count{path="c"} 1',
      '',
    ].join('\n'),
  );
});

test('has the quantiles of the last two intervals, however many samples there were', () => {
  const { metrics, pass } = metricsAt();
  const quantiles = () =>
    metrics.totals().samples[0]?.quantiles?.map((ms) => Math.round(ms / 1000));
  for (let ms = 1; ms <= 90_000; ms++) metrics.sample('kvs.apply', ms);
  pass(INTERVAL_MS);
  for (let ms = 90_001; ms <= 100_000; ms++) metrics.sample('kvs.apply', ms);
  expect(quantiles()).toEqual([50, 90, 99]);
  pass(INTERVAL_MS);
  expect(quantiles()).toEqual([95, 99, 100]);
  pass(INTERVAL_MS);
  expect(quantiles()).toEqual([Number.NaN, Number.NaN, Number.NaN]);
});

test('counts the growth of a total, also when that starts again', () => {
  const { metrics } = metricsAt();
  let total = 0;
  metrics.total('rpc.accept_conn', () => total);
  const sums = [0, 5, 5, 7, 1].map((now) => {
    total = now;
    return metrics.totals().counters[0]?.aggregate.sum;
  });
  expect(sums).toEqual([0, 5, 5, 7, 8]);
});

test('the manual has every metric of the source (npm run readme writes it)', () => {
  const recorded =
    /(?:(?:metrics\.(?:count|sample|total)|gauge|ofRaft)\(|recorder\('\w+', )'([^']+)'/g;
  const names = sourcesIn('src', 'actors').flatMap(({ text }) =>
    [...text.matchAll(recorded)].map(([, name]) => name ?? ''),
  );
  expect(names).toEqual(expect.arrayContaining(['raft.apply', 'federation.link.up', 'client.rpc']));
  expect(names.filter((name) => metricEntry(name)?.[0] !== name)).toEqual([]);
  const page = readFileSync('docs/reference/metrics.md', 'utf8');
  expect(withMetricTables(page)).toBe(page);
});
