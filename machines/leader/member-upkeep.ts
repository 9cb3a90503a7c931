/**
 * Keeps the leader's store in line with the expulsions. A restored snapshot or another datacenter may
 * bring an expulsion while the node that it names still has tokens, a vote or a catalog entry. So the
 * leader looks for such remains every few seconds, and removes them.
 */

import { fromPromise, setup } from 'xstate';
import { SECOND_MS } from '../../src/base/time.ts';
import { outputOf } from '../invoked.ts';

/** What is wrong with the store. */
export interface Findings {
  /** The server's directory has expulsions that the store lacks, as after a new founding. */
  readonly lacksExpulsions: boolean;
  /** An expelled node still has a member's row, a vote, a catalog entry, a token or a policy. */
  readonly hasRemains: boolean;
  /** The catalog has the name of a running member under the node ID of a former host. */
  readonly hasFormerHosts: boolean;
}

export const NO_FINDINGS: Findings = {
  lacksExpulsions: false,
  hasRemains: false,
  hasFormerHosts: false,
};

const s = setup({
  types: { context: {} as Findings },
  actors: {
    inspect: fromPromise<Findings>(async () => NO_FINDINGS),
    recoverExpulsions: fromPromise<void>(async () => {}),
    clearRemains: fromPromise<void>(async () => {}),
    /** Also makes all agents register again, since the catalog has refused some of them. */
    clearFormerHosts: fromPromise<void>(async () => {}),
  },
  actions: { announceFailure: (_, _params: { readonly error: unknown }) => {} },
  guards: {
    lacksExpulsions: ({ context }) => context.lacksExpulsions,
    hasRemains: ({ context }) => context.hasRemains,
    hasFormerHosts: ({ context }) => context.hasFormerHosts,
  },
  delays: { interval: 2 * SECOND_MS },
});

const onError = {
  target: 'waiting',
  actions: {
    type: 'announceFailure',
    params: ({ event }: { readonly event: { readonly error: unknown } }) => ({
      error: event.error,
    }),
  },
} as const;

export const memberUpkeepMachine = s.createMachine({
  id: 'member-upkeep',
  description: 'Removes what is left of expelled and replaced nodes, while this server leads.',
  options: { maxIterations: 1000 },
  context: NO_FINDINGS,
  initial: 'inspecting',
  states: {
    inspecting: {
      description: 'The leader compares its store with the expulsions and the running members.',
      tags: 'routine',
      invoke: {
        src: 'inspect',
        onDone: { target: 'deciding', actions: s.assign(({ event }) => outputOf<Findings>(event)) },
        onError,
      },
    },
    deciding: {
      description: 'The leader chooses the first repair that is needed.',
      tags: 'routine',
      always: [
        { guard: 'lacksExpulsions', target: 'recoveringExpulsions' },
        { guard: 'hasRemains', target: 'clearingRemains' },
        { guard: 'hasFormerHosts', target: 'clearingFormerHosts' },
        'waiting',
      ],
    },
    recoveringExpulsions: {
      description: "Expulsions that only this server's directory has are written to the store.",
      invoke: {
        src: 'recoverExpulsions',
        onDone: {
          target: 'clearingRemains',
          actions: s.assign({ lacksExpulsions: false, hasRemains: true }),
        },
        onError,
      },
    },
    clearingRemains: {
      description: 'The votes, catalog entries, tokens and policies of expelled nodes are removed.',
      invoke: {
        src: 'clearRemains',
        onDone: { target: 'deciding', actions: s.assign({ hasRemains: false }) },
        onError,
      },
    },
    clearingFormerHosts: {
      description:
        'Catalog entries that block the name of a running member are removed, and the blocks of lost servers end.',
      invoke: { src: 'clearFormerHosts', onDone: 'waiting', onError },
    },
    waiting: {
      description: 'The leader waits for the next inspection.',
      tags: 'routine',
      after: { interval: 'inspecting' },
    },
  },
});
