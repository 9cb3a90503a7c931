/** Messages between the pool of checks and the actor that stores their results. */

import type { CheckResult } from '../../src/agent/local/state.ts';
import type { Reply } from '../reply.ts';
import type { RouteShape } from './shape.ts';

export interface ChecksMessages {
  /** Results that differ from the stored ones; answered when they are stored. */
  'checks.resulted': { readonly results: readonly CheckResult[]; readonly reply: Reply<null> };
  /** A check was critical for longer than `deregister_critical_service_after`. */
  'service.doomed': { readonly id: string };
  /** A client has sent a result for this TTL check. */
  'local-check.fed': { readonly id: string };
}

export const CHECKS_ROUTES = [
  {
    from: 'local-services',
    type: 'local-view.changed',
    to: 'checks',
    why: 'the checks to run, and their stored results',
  },
  { from: 'local-services', type: 'local-check.fed', to: 'checks', why: 'its TTL begins again' },
  {
    from: 'checks',
    type: 'checks.resulted',
    to: 'local-services',
    why: 'new results are stored, and written to the catalog',
  },
  {
    from: 'checks',
    type: 'service.doomed',
    to: 'local-services',
    why: 'a service whose check stays critical is deregistered',
  },
] as const satisfies readonly RouteShape[];
