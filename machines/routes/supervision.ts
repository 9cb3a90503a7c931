/** Messages and routes of supervision: the ways to end an agent. */

import type { Reply } from '../reply.ts';
import type { RouteShape } from './shape.ts';

export interface SupervisionMessages {
  /** The operator or the system requests a shutdown. */
  'shutdown.requested': { readonly signal: 'SIGINT' | 'SIGTERM' };
  /** Answered when the pools have been left. */
  'leave.requested': { readonly reply: Reply<null> };
}

export const SUPERVISION_ROUTES = [
  {
    from: 'process',
    type: 'shutdown.requested',
    to: 'agent',
    why: 'a signal starts the shutdown in tree order: leave, flush, close',
  },
  { from: 'http', type: 'leave.requested', to: 'agent', why: 'a client asks the agent to leave' },
] as const satisfies readonly RouteShape[];
