/**
 * The check of a proxy that runs with an outdated configuration. It is added at the first problem,
 * and passes once there is none. It is not stored: after a restart the proxy reports again.
 *
 * Its status is `warning`, with which an instance keeps its traffic. All proxies of a service get
 * the same update, so `critical` would turn one bad update into an outage of a service that still
 * works. Nor would that enforce a missing denial: the proxy accepts whoever knows its address.
 */

import type { CheckDefinition } from './definitions.ts';
import { type CheckResult, type LocalState, withCheck } from './state.ts';

/** `problem`: why the proxy lacks its current configuration; '' if it has it. */
export function proxyResult(proxy: string, problem: string): CheckResult {
  const id = `_proxy_configuration:${proxy}`;
  return problem === ''
    ? { id, status: 'passing', output: 'The proxy refuses nothing.' }
    : { id, status: 'warning', output: problem };
}

/** Adds the check if the result is its first failure. */
export function withProxyCheck(state: LocalState, proxy: string, result: CheckResult): LocalState {
  const isNeeded = result.status !== 'passing' && state.services.get(proxy)?.local;
  if (!isNeeded || state.checks.get(result.id)?.local?.definition.run.kind === 'proxy')
    return state;
  const definition: CheckDefinition = {
    origin: 'client',
    id: result.id,
    name: 'Proxy Configuration',
    notes: '',
    serviceId: proxy,
    token: '',
    status: result.status,
    run: { kind: 'proxy' },
    successBeforePassing: 0,
    failuresBeforeWarning: 0,
    failuresBeforeCritical: 0,
    deregisterServiceAfterMs: 0,
    outputBytesMax: 0,
  };
  return withCheck(state, definition);
}
