/** Why proxies lack their current configuration: refusals on their streams, and invalid settings. */

import type { Refusal } from '../../machines/mesh/exchange.ts';
import { shown } from '../../src/model/envoy/values.ts';

/** The output of a check has room for about this many. */
const REFUSALS_MAX = 3;

/** `source` is the stream or the watch that has the problem; '' ends its problem. */
export type NoteProblem = (proxy: string, source: object, problem: string) => void;

/** Calls `judged` with the first problem of a proxy after each change; '' if it has none. */
export function proxyProblems(judged: (proxy: string, problem: string) => void): NoteProblem {
  const problems = new Map<string, Map<object, string>>();
  return (proxy, source, problem) => {
    if (problem === '' && !problems.get(proxy)?.has(source)) return;
    const known = problems.get(proxy) ?? new Map<object, string>();
    if (problem === '') known.delete(source);
    else known.set(source, problem);
    if (known.size === 0) problems.delete(proxy);
    else problems.set(proxy, known);
    const [first = ''] = known.values();
    judged(proxy, first);
  };
}

export function refusalsText(refusals: readonly Refusal[]): string {
  const lines = refusals.slice(0, REFUSALS_MAX).map(({ type, resources, reason }) => {
    const [name = '', ...others] = resources;
    const more = others.length > 0 ? ` and ${others.length} more` : '';
    return `Envoy refuses ${type} ${shown(name)}${more}, and keeps what it had: ${reason}`;
  });
  const rest = refusals.length - lines.length;
  return [...lines, ...(rest > 0 ? [`The agent's log has ${rest} more refusals.`] : [])].join('\n');
}
