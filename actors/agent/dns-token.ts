/** Gets the token with which a host of `start` answers DNS, and a new one when that is deleted. */

import { fromPromise } from 'xstate';
import { periodicDutyMachine } from '../../machines/leader/periodic-duty.ts';
import type { ChildSpec } from '../../machines/supervisor.types.ts';
import type { HttpContext } from '../../src/api/http/context.ts';
import { fetchHostToken } from '../../src/mesh/own/access.ts';
import { limitedWarnings } from '../../src/world/log/repeats.ts';
import { child } from '../assembly/child.ts';
import type { Foundation } from '../assembly/foundation.ts';

const INTERVAL_MS = 3_000;
/** An agent that starts has no servers at first. */
const QUIET_FAILURES = 5;

export function dnsTokenSpecs(base: Foundation, context: HttpContext): readonly ChildSpec[] {
  if (!base.plan.acls.fetchesDnsToken || !base.plan.acls.enabled) return [];
  const publish = base.own('dnsToken');
  const warn = limitedWarnings(base.log.child('dns'), base.world.clock);
  let failures = 0;
  const logic = periodicDutyMachine.provide({
    actors: {
      run: fromPromise(async () => {
        publish((await fetchHostToken(context, '', base.tokens.own())).SecretID);
        failures = 0;
      }),
    },
    actions: {
      announceFailure: (_, { error }) => {
        failures += 1;
        if (failures > QUIET_FAILURES) warn('gets no token from servers of "start"', '', { error });
      },
    },
  });
  return [child('dns-token', logic, { input: { intervalMs: INTERVAL_MS } })];
}
