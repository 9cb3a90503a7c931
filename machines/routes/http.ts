/** Messages between the HTTP API and the actors whose state it shows. */

import type {
  CheckDefinition,
  LocalView,
  Registration,
} from '../../src/agent/local/definitions.ts';
import type { Reply } from '../reply.ts';
import type { RouteShape } from './shape.ts';

export interface HttpMessages {
  /** Add or replace a service with its checks; `replace` drops its other checks. */
  'local-service.register': {
    readonly registration: Registration;
    readonly others: 'keep' | 'replace';
    readonly reply: Reply<null>;
  };
  /** An unknown ID is not an error. */
  'local-service.deregister': { readonly id: string; readonly reply: Reply<null> };
  /** Refused when its service does not exist. */
  'local-check.register': { readonly definition: CheckDefinition; readonly reply: Reply<null> };
  'local-check.deregister': { readonly id: string; readonly reply: Reply<null> };
  /** A client's result for a TTL check; refused when there is no TTL check with this ID. */
  'local-check.feed': {
    readonly id: string;
    readonly status: string;
    readonly output: string;
    readonly reply: Reply<null>;
  };
  /** A proxy has accepted its listeners: its checks can pass from now on. */
  'local-proxy.listens': { readonly id: string };
  /** `problem`: why a proxy lacks its current configuration; '' once it has it. */
  'local-proxy.judged': { readonly id: string; readonly problem: string };
  'local-view.changed': { readonly view: LocalView };
  /** The datacenter has a new leader, given by its node name. */
  'leader.reported': { readonly node: string };
}

export const HTTP_ROUTES = [
  { from: 'http', type: 'local-service.register', to: 'local-services', why: 'a client registers' },
  {
    from: 'http',
    type: 'local-service.deregister',
    to: 'local-services',
    why: 'a client deregisters a service',
  },
  {
    from: 'http',
    type: 'local-check.register',
    to: 'local-services',
    why: 'a client adds a check',
  },
  {
    from: 'http',
    type: 'local-check.deregister',
    to: 'local-services',
    why: 'a client deregisters a check',
  },
  {
    from: 'http',
    type: 'local-proxy.listens',
    to: 'checks',
    why: 'the checks of the proxy run now instead of at their next interval',
  },
  {
    from: 'http',
    type: 'local-proxy.judged',
    to: 'local-services',
    why: 'a proxy that refuses its configuration fails a check',
  },
  {
    from: 'http',
    type: 'local-check.feed',
    to: 'local-services',
    why: 'a client updates a TTL check',
  },
  {
    from: 'local-services',
    type: 'local-view.changed',
    to: 'local-view',
    why: "the agent's own services and checks, for its API",
  },
  {
    from: 'gossip.lan',
    type: 'lan-members.changed',
    to: 'local-services',
    why: 'a new server triggers a sync; the size of the pool sets the interval of full syncs',
  },
  {
    from: 'agent',
    type: 'leader.reported',
    to: 'local-services',
    why: 'a new leader triggers a sync of what could not be written before',
  },
  {
    from: 'agent',
    type: 'leader.reported',
    to: 'absence-report',
    why: 'a new leader lacks the report',
  },
  {
    from: 'agent',
    type: 'leader.reported',
    to: 'unsaved-report',
    why: 'a new leader lacks the report',
  },
  {
    from: 'agent',
    type: 'leader.reported',
    to: 'port-report',
    why: 'a new leader lacks the report',
  },
  {
    from: 'agent',
    type: 'leader.reported',
    to: 'unmet-report',
    why: 'a new leader lacks the report',
  },
] as const satisfies readonly RouteShape[];
