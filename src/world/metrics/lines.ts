/** Formats metrics as lines of the statsd protocol, optionally with Datadog's tags. */

import { type GaugeNaming, withHost } from './gauge-names.ts';
import type { Labels } from './metrics.ts';

export type MetricKind = 'gauge' | 'counter' | 'sample';

const LETTERS: Readonly<Record<MetricKind, string>> = { gauge: 'g', counter: 'c', sample: 'ms' };

export interface LineForm extends GaugeNaming {
  /** If set, labels are added to these tags after the value; otherwise to the name. */
  readonly tags?: readonly string[];
}

/** One line, including the line break. */
export function metricLine(
  kind: MetricKind,
  { name, labels }: { readonly name: string; readonly labels: Labels },
  value: number,
  form: LineForm,
): string {
  const told = `${value.toFixed(6)}|${LETTERS[kind]}`;
  if (form.tags === undefined) {
    const own = kind === 'gauge' ? withHost(name, form) : name;
    return `${plain([own, ...Object.values(labels)].join('.'))}:${told}\n`;
  }
  const tags = [
    ...form.tags,
    ...(form.hostname === undefined ? [] : [`host:${form.hostname}`]),
    ...Object.entries(labels).map(([label, text]) => `${label}:${text}`),
  ];
  return `${plain(name)}:${told}${tags.length === 0 ? '' : `|#${tags.map(plainTag).join(',')}`}\n`;
}

/** Replaces the characters that end a tag, a field or a line. */
function plainTag(tag: string): string {
  return tag.replace(/[,|\r\n]/g, '_');
}

/** Replaces the characters that end a name in the protocol. */
function plain(name: string): string {
  return name.replace(/[:\s|]/g, '_');
}
