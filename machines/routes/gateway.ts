/**
 * Messages of the built-in mesh gateway and sidecar proxy: the gateway receives snapshots from the
 * watch, and both report their listeners to their registration.
 */

import type { Address } from '../../src/federation/gateway/instances.ts';
import type { GatewaySnapshot } from '../../src/federation/gateway/snapshot.ts';
import type { Endpoint } from '../../src/world/world.ts';
import type { RouteShape } from './shape.ts';

export interface GatewayMessages {
  /** A complete snapshot; replaces the previous one. */
  'gateway-snapshot.changed': { readonly snapshot: GatewaySnapshot };
  /** The gateway or proxy accepts connections at these endpoints. */
  'gateway.opened': { readonly endpoints: readonly Endpoint[] };
  /** The gateway does not listen, because its token may not read the servers. */
  'gateway.blocked': Record<never, never>;
  /** Where the gateway is to listen for the addresses that it has left, and that are not retired. */
  'former-ports.changed': { readonly listenAt: readonly Address[] };
  /** The relay at which a gateway that only dials out can be reached; `undefined`: at none. */
  'relay.changed': { readonly address: Address | undefined };
  /** The gateway of an untrusted site has made the key with which it proves itself to the hub. */
  'gateway-key.made': { readonly publicKey: string };
  /** Why that gateway has long had no tunnel to its hub; `undefined` when it has one again. */
  'hub-tunnels.changed': { readonly failure: string | undefined };
}

export const GATEWAY_ROUTES = [
  {
    from: 'gateway-runner',
    type: 'line.changed',
    to: 'gateway',
    why: 'a resting tunnel would notice only at its next ping that it is dead',
  },
  {
    from: 'gateway-runner',
    type: 'former-ports.changed',
    to: 'gateway',
    why: 'a gateway that has moved listens at its former address until that is retired',
  },
  {
    from: 'proxy-watch',
    type: 'gateway-snapshot.changed',
    to: 'gateway',
    why: 'the gateway routes by the latest servers and gateways',
  },
  {
    from: 'gateway',
    type: 'gateway.opened',
    to: 'gateway-registration',
    why: 'a gateway is registered once it listens, so that its check passes at once',
  },
  {
    from: 'gateway',
    type: 'gateway.blocked',
    to: 'gateway-registration',
    why: 'a gateway whose token lacks rights is registered as critical, so that servers can say why',
  },
  {
    from: 'gateway',
    type: 'relay.changed',
    to: 'gateway-registration',
    why: 'Consul and Envoy reach a gateway that only dials out at the address of its relay',
  },
  {
    from: 'gateway',
    type: 'gateway-key.made',
    to: 'gateway-registration',
    why: 'the leader of a site finds the key in the catalog, and has its hub admit it',
  },
  {
    from: 'gateway',
    type: 'hub-tunnels.changed',
    to: 'gateway-registration',
    why: 'the status of a site finds in the catalog that its calls have no tunnel',
  },
  {
    from: 'connect-proxy',
    type: 'gateway.opened',
    to: 'gateway-registration',
    why: 'a proxy is registered once it listens, so that no service connects too early',
  },
] as const satisfies readonly RouteShape[];
