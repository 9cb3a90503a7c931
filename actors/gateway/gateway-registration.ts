/**
 * Binds the chart `gateway-registration` to the HTTP API of the local agent. The built-in gateway
 * and the built-in sidecar both use it.
 */

import { gatewayRegistrationMachine } from '../../machines/gateway/gateway-registration.ts';
import { textOf } from '../../src/base/errors/text.ts';
import type { Address } from '../../src/federation/gateway/instances.ts';
import { UnexpectedStatusError } from '../../src/wire/http/client.ts';
import type { Log } from '../../src/world/log/log.ts';
import { tell } from '../tell.ts';

/** The part of `PUT /v1/agent/service/register` that all registrations have. */
interface Registered {
  readonly ID: string;
  readonly Name: string;
}

export interface GatewayRegistrationDeps<Registration extends Registered> {
  readonly agent: {
    register(registration: Registration): Promise<void>;
    /** Called at intervals. Rejects if the agent cannot be reached. */
    knows(id: string): Promise<boolean>;
    deregister(id: string): Promise<void>;
  };
  readonly log: Log;
  readonly registration: Registration;
  /** Registered instead while the gateway cannot start to listen. */
  readonly blocked?: Registration;
  /** Registered instead while the gateway is reached through a relay. */
  readonly reachedAt?: (relay: Address) => Registration;
  /** Adds the key of a site's gateway. */
  readonly withKey?: (registration: Registration, publicKey: string) => Registration;
  /** Adds why that gateway can open no tunnel. */
  readonly withFailure?: (registration: Registration, error: string) => Registration;
}

export function createGatewayRegistrationActor<Registration extends Registered>(
  deps: GatewayRegistrationDeps<Registration>,
): typeof gatewayRegistrationMachine {
  const { agent, log, registration } = deps;
  const { ID: id, Name: service } = registration;
  let blocked: Promise<boolean> | undefined;
  return gatewayRegistrationMachine.provide({
    actions: {
      registerBlocked: () => {
        const instead = deps.blocked;
        if (instead === undefined) return;
        // A failure is not logged: the watch has reported that the token lacks rights.
        const write = () =>
          agent.register(instead).then(
            () => true,
            () => false,
          );
        blocked = blocked?.then((written) => written || write()) ?? write();
      },
      register: ({ self, context: { relay, publicKey, tunnelFailure } }) => {
        const plain = (relay && deps.reachedAt?.(relay)) ?? registration;
        const keyed = (publicKey && deps.withKey?.(plain, publicKey)) || plain;
        const whole = (tunnelFailure && deps.withFailure?.(keyed, tunnelFailure)) || keyed;
        // The registration of a blocked gateway must not overtake this one.
        const write = () => agent.register(whole);
        (blocked?.then(write) ?? write()).then(
          () => tell(self, { type: 'registration.written' }),
          (error: unknown) => tell(self, { type: 'registration.failed', error: textOf(error) }),
        );
      },
      look: ({ self }) => {
        agent.knows(id).then(
          (known) => tell(self, { type: known ? 'registration.found' : 'registration.missing' }),
          (error: unknown) => tell(self, { type: 'registration.unknown', error: textOf(error) }),
        );
      },
      deregister: ({ self }) => {
        const ended = (): void => tell(self, { type: 'deregistration.ended' });
        agent.deregister(id).then(
          () => {
            log.info('deregistered service', { service });
            ended();
          },
          (error: unknown) => {
            // An agent that is stopped together with its gateway is often the first to end.
            const isRefused = error instanceof UnexpectedStatusError && error.status !== 404;
            if (isRefused) log.warn('could not deregister service', { service, error });
            else log.info('did not deregister service', { service, error });
            ended();
          },
        );
      },
      reportRegistered: () => log.info(`Registered service: ${service}`, { id }),
      reportLost: () => log.warn('the agent has forgotten the service', { service, id }),
      reportFailure: (_, { error, failures }) => {
        // Logged at each power of two: the first is visible at once, and an outage does not fill
        // the log.
        if ((failures & (failures - 1)) === 0) {
          log.error(`Error registering service ${JSON.stringify(service)}: ${error}`, { failures });
        }
      },
    },
  });
}
