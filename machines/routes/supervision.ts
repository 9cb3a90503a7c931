/** Messages and routes of supervision: the signals of the process. */

import type { RouteShape } from './shape.ts';

export interface SupervisionMessages {
  /** The operator or the system requests a shutdown. */
  'shutdown.requested': { readonly signal: 'SIGINT' | 'SIGTERM' };
}

export const SUPERVISION_ROUTES = [
  {
    from: 'process',
    type: 'shutdown.requested',
    to: 'agent',
    why: 'a signal starts the shutdown in tree order: leave, flush, close',
  },
] as const satisfies readonly RouteShape[];
