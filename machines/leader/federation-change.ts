/**
 * The phases in which a leader promotes a datacenter to be the primary, or removes a datacenter.
 * `phases.ts` explains how the phases are run and resumed.
 *
 *     planned move, in the old primary   preparing → draining → released → spreading
 *     forced move, in the new primary    taking → spreading → trusting
 *     removal, in the primary            removing → spreading → revoking
 *
 * Before `released`, a phase that runs out of time calls the move off. A later phase that runs out
 * of time ends with a list of the datacenters that have not confirmed it.
 */

import { SECOND_MS } from '../../src/base/time.ts';
import type { Phase } from '../../src/federation/charter/change.ts';
import { phaseMachine } from './phases.ts';

export type ChangeTrait = 'planned move' | 'forced move' | 'removal';

const CALLED_OFF = 'out of time, or another move came first';
const SUPERSEDED = 'another move came first';

export const federationChangeMachine = phaseMachine<Phase, ChangeTrait>({
  id: 'federation-change',
  description: 'Promotes a datacenter to be the primary, or removes a datacenter, phase by phase.',
  first: [
    { to: 'preparing', when: 'planned move' },
    { to: 'taking', when: 'forced move' },
    { to: 'removing', when: 'removal' },
  ],
  phases: {
    preparing: {
      description: 'The future primary prepares a root certificate for the mesh.',
      limitMs: 20 * SECOND_MS,
      next: [{ to: 'draining' }],
      fails: CALLED_OFF,
    },
    draining: {
      description:
        'Global writes are held until the future primary has replicated all earlier ones.',
      // The phase must end before the writes that it holds give up.
      limitMs: 10 * SECOND_MS,
      pauseMostMs: 200,
      next: [{ to: 'released' }],
      fails: CALLED_OFF,
    },
    released: {
      description: 'This datacenter has offered its role for good, and waits until it is taken.',
      next: [{ to: 'spreading' }],
      fails: SUPERSEDED,
    },
    taking: {
      description: 'This datacenter makes itself the primary, without the former primary.',
      next: [{ to: 'spreading' }],
      fails: 'its clock is ahead, or another move came first',
    },
    removing: {
      description: 'The datacenter is recorded as removed, and its gateways are forgotten.',
      next: [{ to: 'spreading' }],
      fails: SUPERSEDED,
    },
    spreading: {
      description: 'The other datacenters store the new charter, and those that do not are listed.',
      limitMs: 15 * SECOND_MS,
      next: [
        { to: 'trusting', when: 'forced move' },
        { to: 'revoking', when: 'removal' },
        { to: 'done' },
      ],
    },
    trusting: {
      description: 'The other datacenters learn the new root of the mesh before it begins to sign.',
      limitMs: 30 * SECOND_MS,
      next: [{ to: 'done' }],
      fails: SUPERSEDED,
    },
    revoking: {
      description:
        'The tokens of the removed datacenter are deleted, if the operator asked for it.',
      next: [{ to: 'done' }],
      fails: SUPERSEDED,
    },
    done: { description: 'No promotion or removal is under way.' },
    failed: { description: 'The latest promotion or removal was called off.' },
  },
});
