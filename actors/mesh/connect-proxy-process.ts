/** The built-in sidecar proxy as a separate process: its actors under one supervisor. */

import type { InspectionEvent } from 'xstate';
import type { SupervisorInput } from '../../machines/supervisor.types.ts';
import type { ProxyAgentClient } from '../../src/mesh/proxy/agent-client.ts';
import type { ProxyRegistration } from '../../src/mesh/proxy/registration.ts';
import type { ProxySettings } from '../../src/mesh/proxy/settings.ts';
import { createWindowBudget } from '../../src/wire/tunnel/window-budget.ts';
import type { Log } from '../../src/world/log/log.ts';
import { trafficCores } from '../../src/world/traffic-cores.ts';
import type { World } from '../../src/world/world.ts';
import { child } from '../assembly/child.ts';
import { type Bus, createBus } from '../bus.ts';
import { createGatewayRegistrationActor } from '../gateway/gateway-registration.ts';
import { createSupervisorActor, type Root, startRoot } from '../supervisor.ts';
import { createConnectProxyActor } from './connect-proxy.ts';

const DEREGISTER_LIMIT_MS = 5_000;

export interface ConnectProxyProcessDeps {
  readonly world: Pick<World, 'network' | 'clock' | 'random' | 'hostCores'>;
  readonly log: Log;
  readonly agent: ProxyAgentClient;
  readonly source: string | ProxySettings;
  /** Absent: the proxy is registered by other means, or has no public listener. */
  readonly registration?: ProxyRegistration;
  /** The bus and the observer of an inspector, if the process has one. */
  readonly bus?: Bus;
  readonly inspect?: (event: InspectionEvent) => void;
}

export function startConnectProxyProcess(deps: ConnectProxyProcessDeps): Root {
  const { world, log, agent, source, registration } = deps;
  const bus = deps.bus ?? createBus({ clock: world.clock, log });
  const post = bus.postFor('connect-proxy');
  const proxy = createConnectProxyActor({
    world,
    log: log.child('proxy'),
    agent,
    source,
    post,
    cores: trafficCores(world, log.child('proxy')),
    windows: createWindowBudget(world.hostCores?.().memoryBytes),
    registersAs: registration?.ID,
  });
  const input: SupervisorInput = {
    children: [
      child('connect-proxy', proxy, { restart: 'transient', shutdownMs: 1_000 }),
      ...(registration === undefined
        ? []
        : [
            child(
              'gateway-registration',
              createGatewayRegistrationActor({
                agent: {
                  register: (one: ProxyRegistration) => agent.register(one),
                  knows: () => agent.keepAlive(registration),
                  deregister: (id) => agent.deregister(id),
                },
                registration,
                log: log.child('registration'),
              }),
              { restart: 'transient', shutdownMs: DEREGISTER_LIMIT_MS },
            ),
          ]),
    ],
    strategy: 'rest-for-one',
    intensity: 3,
    periodMs: 10_000,
    backoffMs: [500, 2_000],
  };
  return startRoot({
    logic: createSupervisorActor({ log }),
    input,
    name: 'connect-proxy-process',
    clock: world.clock,
    bus,
    ...(deps.inspect ? { inspect: deps.inspect } : {}),
  });
}
