/** `telemetry.prefix_filter`: allows or blocks metrics by name prefix. */

export interface MetricFilter {
  /** `+consul.raft.` allows, `-consul.http.` blocks; the longest matching prefix decides. */
  readonly rules: readonly string[];
  readonly byDefault: 'allowed' | 'blocked';
}

export const ALL_METRICS: MetricFilter = { rules: [], byDefault: 'allowed' };

export function isAllowed(name: string, { rules, byDefault }: MetricFilter): boolean {
  let longest = '';
  for (const rule of rules) {
    if (rule.length > longest.length && name.startsWith(rule.slice(1))) longest = rule;
  }
  return longest === '' ? byDefault === 'allowed' : longest.startsWith('+');
}
