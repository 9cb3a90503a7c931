/** Binds the chart `admission` to the live tunnels, the record of members, and the gateway's host. */

import type { AnyActorRef } from 'xstate';
import { type AdmissionEvent, admissionMachine } from '../../machines/gateway/admission.ts';
import type { Applicant, Circumstances } from '../../src/federation/paths/admission.types.ts';
import type { Announcements } from '../../src/federation/paths/announcements.ts';
import { COPY_REFUSAL, OLD_IMAGE_REFUSAL } from '../../src/federation/paths/rivals.ts';
import type { Greeting, Tunnel, TunnelTrust } from '../../src/federation/paths/tunnel.ts';
import { datacenterOf } from '../../src/wire/tunnel/gateway-id.ts';
import type { Log } from '../../src/world/log/log.ts';
import { limitedWarnings } from '../../src/world/log/repeats.ts';
import type { Clock } from '../../src/world/world.ts';
import type { TunnelTable } from './tunnel.ts';

export interface AdmissionDeps {
  readonly clock: Clock;
  readonly log: Log;
  readonly trust: TunnelTrust;
  readonly tunnels: TunnelTable;
  readonly announcements: Announcements;
}

export function createAdmissionActor(deps: AdmissionDeps): typeof admissionMachine {
  const { clock, log, trust, tunnels, announcements } = deps;
  const warn = limitedWarnings(log, clock);
  const check = (self: AnyActorRef, datacenter: string | undefined): void => {
    const concerned = tunnelsTo(deps, datacenter);
    for (const tunnel of concerned) tunnel.checkCertificate();
    const progress = trust.host?.progress?.();
    if (progress !== undefined) announcements.sendProgress(progress, tunnels.open);
    const now = circumstancesOf(deps, concerned);
    tunnels.post(self, { type: 'tunnels.checked', datacenter, now } as AdmissionEvent);
  };
  return admissionMachine.provide({
    actions: {
      admit: (_, { tunnel }) => tunnels.get(tunnel)?.admit(),
      refuse: (_, { tunnel, objection }) => {
        tunnels.get(tunnel)?.refuse(objection);
        tunnels.remove(tunnel);
      },
      check: ({ self }, { datacenter }) => check(self, datacenter),
      storeVerdict: ({ self }, { accuser, gap, foundBy }) => {
        void trust.host
          ?.noteCopy(accuser, gap)
          .then(
            () => {
              if (accuser === undefined) log.info('this host is admitted again');
              else log.error(gap ? OLD_IMAGE_REFUSAL : COPY_REFUSAL, { foundBy });
            },
            (error) => warn('cannot store whether this host is a copy', '', { error }),
          )
          .then(() => check(self, undefined));
      },
      readClock: ({ self }) => self.send({ type: 'clock.read', nowMs: clock.monotonic() }),
      reportCopies: (_, { copies }) => announcements.sendCopies(copies, tunnels.open),
    },
  });
}

/** The event that asks the chart about a tunnel whose other end has just greeted. */
export function greetingEvent(deps: AdmissionDeps, tunnel: Tunnel, peer: Greeting): AdmissionEvent {
  const { endpoint, from, holder, own } = tunnel;
  const applicant: Applicant = {
    tunnel: deps.tunnels.numberOf(tunnel),
    peer,
    endpoint,
    from,
    greetedAsCopy: own.host?.refusedBy !== undefined,
    ...holder,
  };
  const now = circumstancesOf(deps, tunnelsTo(deps, datacenterOf(peer.id)));
  return { type: 'tunnel.greeted', applicant, now };
}

export function circumstancesOf(deps: AdmissionDeps, concerned: readonly Tunnel[]): Circumstances {
  const { clock, trust, tunnels } = deps;
  const expulsions = trust.expulsions?.() ?? [];
  return {
    nowMs: clock.monotonic(),
    heardAtMs: new Map(concerned.map((one) => [tunnels.numberOf(one), one.session.heardAtMs])),
    expelled: expulsions.map(({ Key, Seal }) => ({ key: Key, isSealed: Seal !== null })),
    knownStamps: trust.knownStamps?.(),
    primary: trust.host?.primary() ?? '',
    isCopy: trust.host?.isCopy() ?? false,
  };
}

function tunnelsTo({ tunnels }: AdmissionDeps, datacenter: string | undefined): readonly Tunnel[] {
  return tunnels.open.filter((one) => datacenter === undefined || one.datacenter === datacenter);
}
