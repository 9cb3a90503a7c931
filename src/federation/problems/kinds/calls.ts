/** The problems of calls between services. */

import { mobius } from '../../../base/shell/command.ts';
import { advice } from '../../../base/shell/remedy.ts';
import { type Consequence, fieldOf, problem } from '../declaration.ts';
import { sentence } from '../words.ts';

const OF_CALL = { health: 'warning', traits: ['of-workloads'], subject: 'service' } as const;

const AFTER_SERVICE: Consequence = {
  of: 'service-out',
  when: (call, { fields }) =>
    [...(fields['service'] ?? []), ...(fields['services'] ?? [])].includes(
      fieldOf(call, 'service'),
    ),
};

export const CALL_PROBLEMS = {
  'calls.denied': problem({
    ...OF_CALL,
    means:
      'intentions deny a call that a port of `reach` is for, or that was tried in the last five minutes',
    /** `by` has the source and the destination of the intention that denies it, if there is one. */
    fields: { source: 'service', service: 'service', by: 'texts?' },
    follows: [],
    cause: ({ source, service, by }) =>
      `${source} may not call ${service}: ${by.length > 0 ? `the intention ${by.join(' => ')} denies it` : 'no intention allows it'}.`,
    remedy({ source, service, by }) {
      const replace = by[0] === source && by[1] === service;
      return advice`If it should, run ${mobius('intention create', { replace }, source, service)} with the management token.`;
    },
  }),
  'calls.failing': problem({
    ...OF_CALL,
    means:
      'calls have failed in the last 20 s, and no other problem explains it. A caller in an untrusted site or a peer is named `CALLER@SITE`, and one whose certificate was refused is not named.',
    /** A `caller` in a site or a peer may have the name of a local service, and is not that one. */
    fields: {
      datacenter: 'name',
      source: 'service?',
      caller: 'name?',
      peer: 'name?',
      service: 'service',
      reason: 'text',
      isDenied: 'flag',
    },
    follows: [
      AFTER_SERVICE,
      { of: 'offline', when: () => true },
      { of: 'breaks-calls', when: (_, { health }) => health === 'critical' },
    ],
    cause({ datacenter, source, caller, peer, service, reason }) {
      const from = peer === '' ? source : `${caller}@${peer}`;
      return sentence(
        `Calls ${from && `from ${from} `}to ${service} fail in ${datacenter}: ${reason}`,
      );
    },
    remedy({ source, caller, peer, service, isDenied }) {
      if (source !== '') {
        return advice`Run ${mobius('troubleshoot call', { as: source }, service)} on the host of ${source}: it names the hop that fails.`;
      }
      if (peer === '') {
        return advice`Compare the clocks of the hosts of ${service} and of its callers, and check that those hosts reach their servers. The caller may also be a stranger.`;
      }
      return isDenied
        ? advice`If it should call, name ${caller}@${peer} in -allow of ${mobius('expose')} on a host of ${service}, or in the intentions of ${service}.`
        : advice`Run ${mobius('troubleshoot call')} on the host of ${caller} in ${peer}: it names the hop that fails.`;
    },
  }),
};
