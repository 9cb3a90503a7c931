/** The mesh gateway that runs in the process of a server, as a client of its HTTP API. */

import {
  type GatewayProcess,
  startGatewayProcess,
} from '../../../actors/gateway/gateway-process.ts';
import { joinHostPort, splitHostPort } from '../../base/text/host-port.ts';
import { SECOND_MS } from '../../base/time.ts';
import type { AgentPlan } from '../../config/plan.ts';
import {
  type AgentClientOptions,
  createAgentClient,
} from '../../federation/gateway/agent-client.ts';
import { makeRegistration } from '../../federation/gateway/registration.ts';
import { GATEWAY_SERVICE } from '../../federation/joining/access.ts';
import type { Log } from '../../world/log/log.ts';
import type { Endpoint, World } from '../../world/world.ts';

/** Short, since the server behind it has stopped already. */
const DRAIN_MS = SECOND_MS;

export function gatewayEndpoint({ addresses }: AgentPlan, wanAddress: string): Endpoint {
  return { address: addresses.advertiseLan, port: splitHostPort(wanAddress).port };
}

export interface OwnGateway {
  readonly world: World;
  readonly log: Log;
  readonly plan: AgentPlan;
  readonly wanAddress: string;
  /** For the HTTP API of the server, with the token of the gateway. */
  readonly client: AgentClientOptions['client'];
}

export function startOwnGateway({
  world,
  log,
  plan,
  wanAddress,
  client,
}: OwnGateway): GatewayProcess {
  const { address: host, port } = gatewayEndpoint(plan, wanAddress);
  const request = {
    service: GATEWAY_SERVICE,
    id: GATEWAY_SERVICE,
    address: joinHostPort(host, port),
    wanAddress,
    bindAddresses: [],
    exposesServers: true,
    deregisterAfter: '6h',
  };
  const agent = createAgentClient({ client, clock: world.clock, log });
  return startGatewayProcess({
    world,
    log,
    // It ends only with its node. Other datacenters must keep its address for the next start.
    agent: { ...agent, deregister: async () => {} },
    listenAt: [{ host, port }],
    own: [{ host, port }, splitHostPort(wanAddress)],
    exposesServers: true,
    registration: makeRegistration(request, world.network.interfaces()),
    drainMs: DRAIN_MS,
  });
}
