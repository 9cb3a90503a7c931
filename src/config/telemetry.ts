/** The settings of metrics: names, filter and destinations. */

import type { MetricFilter } from '../world/metrics/filter.ts';
import type { LineForm } from '../world/metrics/lines.ts';
import type { MetricsTarget } from '../world/metrics/sender.ts';
import { type ConfigIssue, valueIssue, warning } from './issues.ts';
import type { Settings } from './settings.ts';

export function telemetryOf(settings: Settings, hostname: string, issues: ConfigIssue[]) {
  const prefix = settings.get('telemetry.metrics_prefix');
  const isNamed = hostname !== '' && !settings.get('telemetry.disable_hostname');
  const named: { readonly hostname?: string } = isNamed ? { hostname } : {};
  const target = (
    key: 'statsd_address' | 'statsite_address' | 'dogstatsd_addr',
    protocol: 'udp' | 'tcp',
    form: LineForm,
  ): readonly MetricsTarget[] => {
    const text = settings.get(`telemetry.${key}`);
    if (text === '') return [];
    const path = key === 'dogstatsd_addr' ? /^unix(?:gram)?:\/\/(.+)$/.exec(text)?.[1] : undefined;
    if (path !== undefined) return [{ protocol: 'unixgram', path, form }];
    const found = /^\[?([^\]]+?)\]?:(\d+)$/.exec(text);
    if (found !== null) {
      return [{ protocol, host: found[1] as string, port: Number(found[2]), form }];
    }
    const problem = `telemetry.${key}: expected host:port, got ${JSON.stringify(text)}`;
    issues.push(valueIssue('telemetry.address', `telemetry.${key}`, problem));
    return [];
  };
  const tags = settings.get('telemetry.dogstatsd_tags');
  return {
    /** `hostname` is part of the names of gauges. */
    ...named,
    prometheus: settings.get('telemetry.prometheus_retention_time') > 0,
    filter: filterOf(settings, issues),
    /** Whether request times are also published under their names of Consul 1.8. */
    oldNames: !settings.get('telemetry.disable_compat_1.9'),
    targets: [
      ...target('statsite_address', 'tcp', { prefix, ...named }),
      ...target('statsd_address', 'udp', { prefix, ...named }),
      ...target('dogstatsd_addr', 'udp', { prefix, ...named, tags }),
    ],
  } as const;
}

function filterOf(settings: Settings, issues: ConfigIssue[]): MetricFilter {
  const rules = settings.get('telemetry.prefix_filter').filter((rule) => {
    if (/^[+-]/.test(rule)) return true;
    const text =
      rule === ''
        ? 'Cannot have empty filter rule in prefix_filter'
        : `Filter rule must begin with either '+' or '-': ${JSON.stringify(rule)}`;
    issues.push(warning('telemetry.filter', text));
    return false;
  });
  const byDefault = settings.get('telemetry.filter_default') ? 'allowed' : 'blocked';
  return { rules, byDefault };
}
