/** Messages and routes of supervision: the ways to end an agent. */

import type { AddressMove } from '../../src/agent/host-address.ts';
import type { Reply } from '../reply.ts';
import type { RouteShape } from './shape.ts';

export interface SupervisionMessages {
  /** The operator or the system requests a shutdown. */
  'shutdown.requested': { readonly signal: 'SIGINT' | 'SIGTERM' };
  /** Answered when the pools have been left. */
  'leave.requested': { readonly reply: Reply<null> };
  /** The host has got another address in place of the node's. */
  'address.replaced': { readonly move: AddressMove };
  /** The addresses or the default route of a host that only dials out have changed. */
  'line.changed': Record<never, never>;
}

export const SUPERVISION_ROUTES = [
  {
    from: 'process',
    type: 'shutdown.requested',
    to: 'agent',
    why: 'a signal starts the shutdown in tree order: leave, flush, close',
  },
  { from: 'http', type: 'leave.requested', to: 'agent', why: 'a client asks the agent to leave' },
  {
    from: 'address-watch',
    type: 'address.replaced',
    to: 'agent',
    why: "the agent stops, and starts again at its host's new address",
  },
  {
    from: 'address-watch',
    type: 'line.changed',
    to: 'sites',
    why: 'a resting link would notice only at its next ping that it is dead',
  },
  {
    from: 'address-watch',
    type: 'line.changed',
    to: 'gateway-runner',
    why: 'the gateway in the child process has tunnels that rest',
  },
] as const satisfies readonly RouteShape[];
