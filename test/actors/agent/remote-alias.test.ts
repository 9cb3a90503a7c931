/** Goal: an alias check of another node follows the catalog, and reports when it cannot. */

import { expect, it } from 'vitest';
import { AgentTokens } from '../../../src/acl/agent-tokens.ts';
import { followRemoteAlias } from '../../../src/agent/checks/probes/remote-alias.ts';
import { checkRegistrationInput } from '../../../src/agent/local/bodies.ts';
import { checkDefinition } from '../../../src/agent/local/check-rules.ts';
import type { CheckResult } from '../../../src/agent/local/state.ts';
import { HealthCheck } from '../../../src/model/catalog/health-check.ts';
import type { RpcCaller } from '../../../src/rpc/method.ts';
import type { Clock } from '../../../src/world/world.ts';

const described = { ...checkRegistrationInput.zero(), AliasNode: 'n2', AliasService: 'db' };
const own = { id: 'a', name: 'a', serviceId: '', token: 't', origin: 'client' } as const;
const alias = { kind: 'alias', node: 'n2', service: 'db' } as const;
const failing = { Name: 'disk', Status: 'critical', Output: 'full', ServiceID: 'db' };

/** A clock whose pauses end at once. */
const IMPATIENT: Clock = {
  now: () => 0,
  monotonic: () => 0,
  setTimeout(due) {
    queueMicrotask(due);
    return 0;
  },
  clearTimeout: () => {},
};

/** Answers with the states of the node one after the other; `null` is a failure. */
async function follow(states: readonly ({ checks: object[]; services: string[] } | null)[]) {
  const results: CheckResult[] = [];
  const stop = new AbortController();
  let at = -1;
  const call = async ({ name }: { readonly name: string }): Promise<unknown> => {
    if (name === 'Health.NodeChecks') at += 1;
    const state = states[at];
    if (at >= states.length - 1) stop.abort();
    if (state === null || state === undefined) throw new Error('No cluster leader');
    const HealthChecks = state.checks.map((check) => HealthCheck.of(check));
    const Services = state.services.map((ID) => ({ ID }));
    return { Index: 1, HealthChecks, NodeServices: { Services } };
  };
  const rpc = { call } as unknown as RpcCaller;
  const report = (reported: readonly CheckResult[]) => void results.push(...reported);
  const tokens = new AgentTokens('n1', 'deny');
  const deps = { rpc, tokens, clock: IMPATIENT, datacenter: 'dc1', report };
  await followRemoteAlias(deps, checkDefinition(described, own), alias, stop.signal);
  return results.map(({ status, output }) => `${status}: ${output}`);
}

it('has the worst status of the service and of its node', async () => {
  const fine = { ...failing, Status: 'passing' };
  const other = { ...failing, ServiceID: 'other' };
  expect(
    await follow([
      { checks: [fine, other], services: ['db'] },
      { checks: [fine, failing], services: ['db'] },
      { checks: [], services: [] },
      null,
    ]),
  ).toEqual([
    'passing: All checks passing.',
    'critical: Aliased check "disk" failing: full',
    'critical: Service db could not be found on node n2',
  ]);
});

it('is critical when the catalog repeatedly cannot be read', async () => {
  expect(await follow([null, null, { checks: [], services: ['db'] }, null])).toEqual([
    'critical: Failure checking aliased node or service: No cluster leader',
    'passing: No checks found.',
  ]);
});
