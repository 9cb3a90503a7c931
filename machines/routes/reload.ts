/** Messages of a reload of the configuration. */

import type { Concealed } from '../../src/base/concealed.ts';
import type { AgentPlan } from '../../src/config/plan.ts';
import type { Reply } from '../reply.ts';
import type { RouteShape } from './shape.ts';

export interface ReloadMessages {
  /** The operator requests a reload (SIGHUP). Nobody waits for it, so a failure is logged. */
  'reload.requested': { readonly signal: 'SIGHUP' };
  /** Answered when every receiver has applied the configuration; refused with the failure. */
  'configuration.reload': { readonly reply: Reply<null> };
  /** Apply this plan as a reload does, without reading the files. */
  'configuration.apply': { readonly plan: Concealed<AgentPlan>; readonly reply: Reply<null> };
  /** Refused if the receiver could not apply this plan. Changes nothing. */
  'configuration.proposed': { readonly plan: Concealed<AgentPlan>; readonly reply: Reply<null> };
  /** The receiver answers when it has applied its settings. A refusal ends the reload. */
  'configuration.reloaded': { readonly plan: Concealed<AgentPlan>; readonly reply: Reply<null> };
  /** Refused if the catalog refuses a service or check of the files. */
  'definitions.confirm': { readonly reply: Reply<null> };
}

/** The receivers of `configuration.reloaded` get it one after the other, in this order. */
export const RELOAD_ROUTES = [
  {
    from: 'process',
    type: 'reload.requested',
    to: 'reload',
    why: 'SIGHUP or a changed file reads the configuration again',
  },
  { from: 'http', type: 'configuration.reload', to: 'reload', why: 'a client requests a reload' },
  {
    from: 'auto-config',
    type: 'configuration.apply',
    to: 'reload',
    why: 'the servers have sent new settings and a new token',
  },
  {
    from: 'reload',
    type: 'configuration.proposed',
    to: 'local-services',
    why: 'definitions that do not fit end the reload before anything has changed',
  },
  {
    from: 'reload',
    type: 'configuration.reloaded',
    to: 'agent',
    why: "the agent's tokens, its rate limits and the filter of metrics",
  },
  {
    from: 'reload',
    type: 'configuration.reloaded',
    to: 'alpn-listener',
    why: 'the limit of connections for each client',
  },
  {
    from: 'reload',
    type: 'configuration.reloaded',
    to: 'local-services',
    why: "the services and checks of the files, and the node's metadata",
  },
  {
    from: 'reload',
    type: 'configuration.reloaded',
    to: 'http-listener',
    why: 'the limit of connections for each client, and the metadata that the API shows',
  },
  {
    from: 'reload',
    type: 'configuration.reloaded',
    to: 'store-quota',
    why: 'the limit of the store',
  },
  { from: 'reload', type: 'configuration.reloaded', to: 'watches', why: 'the watches to run' },
  {
    from: 'reload',
    type: 'configuration.reloaded',
    to: 'declared-ports',
    why: 'the blocks expose, reach and follow',
  },
  {
    from: 'reload',
    type: 'configuration.reloaded',
    to: 'dns-listener',
    why: 'the settings of DNS answers, and the recursors',
  },
  {
    from: 'reload',
    type: 'definitions.confirm',
    to: 'local-services',
    why: 'a reload reports the services and checks that the catalog refuses',
  },
] as const satisfies readonly RouteShape[];
