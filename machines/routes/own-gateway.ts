/**
 * Messages between an agent and the child process that runs the gateway of `mobius start`. The
 * agent keeps the gateway's token, and knows who may have a tunnel. The child carries the traffic,
 * and asks the agent's API through the agent.
 */

import type { Concealed } from '../../src/base/concealed.ts';
import type { Address } from '../../src/federation/gateway/instances.ts';
import type { Registration } from '../../src/federation/gateway/registration.ts';
import type { TrustReport } from '../../src/federation/paths/trust-report.ts';
import type { HttpAnswer, HttpRequest } from '../../src/wire/http/client.ts';
import type { HostGap } from '../../src/wire/lineage-stamp.ts';
import type { LocalDial } from '../../src/world/local-dials.ts';
import type { Reply } from '../reply.ts';
import type { RouteShape } from './shape.ts';

/** An address that the gateway has left, and where it listens only for that one. */
interface FormerListeners {
  readonly address: string;
  readonly sinceMs: number;
  readonly listenAt: readonly Address[];
}

export interface GatewaySettings {
  readonly listenAt: readonly Address[];
  readonly former: readonly FormerListeners[];
  /** All addresses that reach this gateway. */
  readonly own: readonly Address[];
  /** The networks whose connections may begin with a PROXY header. */
  readonly proxySenders: readonly string[];
  /** The gateway accepts no connections from other datacenters. */
  readonly dialsOut: boolean;
  readonly registration: Registration;
  readonly localDials: readonly LocalDial[];
}

export interface OwnGatewayMessages {
  'gateway.open': { readonly settings: GatewaySettings };
  /** Starts the process, which then loads its code while the agent waits for a leader. */
  'gateway.prepare': Record<never, never>;
  /** The gateway should run. Of a later message, only `trust` and the `former` addresses count. */
  'gateway.wanted': {
    readonly settings: GatewaySettings;
    readonly trust: Concealed<TrustReport>;
    /** How long the agent had run at the Unix time `atMs`. */
    readonly uptimeMs: number;
    readonly atMs: number;
  };
  'gateway.stop': Record<never, never>;
  'gateway.listens': Record<never, never>;
  /** The gateway has given up after several attempts. Its supervisor starts it again. */
  'gateway.failed': { readonly reason: string };
  /** A request to the agent's API, which gets the gateway's token. `call` names it for a cancel. */
  'gateway.ask': {
    readonly call: number;
    readonly request: Omit<HttpRequest, 'signal' | 'token'>;
    readonly reply: Reply<HttpAnswer>;
  };
  'gateway.cancel': { readonly call: number };
  /** `accuser` is the key of the gateway that has found this host to be a copy, or withdraws that. */
  'verdict.store': {
    readonly accuser: string | undefined;
    readonly gap?: HostGap | undefined;
    readonly reply: Reply<null>;
  };
  /** The view `storedNode` has a new record or new secrets. */
  'node.stored': Record<never, never>;
}

const TO_CHILD = { from: 'own-gateway', to: 'gateway-runner' } as const;
const TO_AGENT = { from: 'gateway-runner', to: 'own-gateway' } as const;
const to = 'own-gateway';

export const OWN_GATEWAY_ROUTES = [
  { from: 'process', type: 'gateway.open', to, why: 'the servers know the token of the gateway' },
  { ...TO_CHILD, type: 'gateway.prepare', why: 'the process starts while the server does' },
  {
    ...TO_CHILD,
    type: 'gateway.wanted',
    why: 'tunnels use the latest certificates, and refuse expelled hosts',
  },
  { ...TO_CHILD, type: 'gateway.stop', why: 'connections drain while the server stops' },
  { ...TO_AGENT, type: 'gateway.listens', why: 'a node is ready when its gateway listens' },
  { ...TO_AGENT, type: 'gateway.failed', why: 'a start fails if the gateway cannot listen' },
  { ...TO_AGENT, type: 'gateway.ask', why: 'the gateway reads its routes, or registers itself' },
  { ...TO_AGENT, type: 'gateway.cancel', why: 'the gateway no longer waits for a blocking query' },
  { ...TO_AGENT, type: 'verdict.store', why: 'this host was found to be a second copy' },
  { from: 'tls-material', type: 'certificates.changed', to, why: 'tunnels use them too' },
  { from: 'node-directory', type: 'node.stored', to, why: 'the record lists expelled hosts' },
  { from: 'child-process', type: 'process.lost', to, why: 'the next process must run the gateway' },
] as const satisfies readonly RouteShape[];
