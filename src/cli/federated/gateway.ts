/**
 * Opens the mesh gateway that `start` runs beside a server, in a child process of the agent. Like a
 * separate gateway, it registers itself and reads the catalog through the server's HTTP API.
 */

import type { RunningAgent } from '../../../actors/assembly/start.ts';
import { splitHostPort } from '../../base/text/host-port.ts';
import { makeRegistration } from '../../federation/gateway/registration.ts';
import { addressText } from '../../federation/gateway/routes.ts';
import { STARTED_META } from '../../federation/gateway-addresses.ts';
import { GATEWAY_SERVICE } from '../../federation/joining/access.ts';
import { formerAddressMeta } from '../../federation/moves/former-addresses.ts';
import { isUnspecified } from '../../world/addresses.ts';
import type { World } from '../../world/world.ts';
import type { GatewayPlace } from './gateway-place.ts';

/** The agent must have been started with a `gatewayClient`. The gateway stops with it. */
export function openOwnGateway(world: World, agent: RunningAgent, place: GatewayPlace): void {
  const { listenAt, lan, local, wanAddress, proxySenders, former } = place;
  const listeners = listenAt.map(addressText);
  const address = addressText(lan);
  const request = {
    service: GATEWAY_SERVICE,
    id: GATEWAY_SERVICE,
    address,
    wanAddress,
    bindAddresses:
      listeners.join() === address ? [] : listeners.map((at, index) => `start-${index}=${at}`),
    exposesServers: true,
    deregisterAfter: '6h',
  };
  const registration = makeRegistration(request, world.network.interfaces());
  const kept = former.filter(({ error }) => error === '');
  const specific = [...listenAt, ...kept.flatMap((one) => one.listenAt)].filter(
    ({ host }) => !isUnspecified(host),
  );
  const published = [wanAddress, ...kept.map((one) => one.address)];
  const settings = {
    listenAt,
    former: former.map(({ address, sinceMs, listenAt }) => ({ address, sinceMs, listenAt })),
    own: [lan, ...specific, ...published.filter(Boolean).map(splitHostPort)],
    proxySenders,
    dialsOut: wanAddress === '',
    registration: {
      ...registration,
      Meta: { ...registration.Meta, [STARTED_META]: '1', ...formerAddressMeta(former) },
      Check: { ...registration.Check, TCP: addressText(local) },
    },
    localDials: world.localDials ?? [],
  };
  agent.bus.postFor('process').send('own-gateway', { type: 'gateway.open', settings });
}
