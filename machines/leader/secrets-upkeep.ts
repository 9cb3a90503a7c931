/**
 * Makes the shared facts about secrets true in this datacenter, while this server leads. Old secrets
 * end when all running nodes have confirmed the new ones, or when these have had enough time: a node
 * that is then refused fetches what it lacks.
 */

import { fromPromise, setup } from 'xstate';
import { doubledPauseMs, SECOND_MS } from '../../src/base/time.ts';

/** Shorter than a phase of a rotation, so that one slow node does not make its datacenter absent. */
const PATIENCE_MS = 20 * SECOND_MS;
/** Each round scans all tokens, so they must not follow every write of one. */
const REST_MS = 200;
const PAUSE_MOST_MS = 2 * SECOND_MS;

export interface UpkeepInput {
  readonly nodes: 'wait' | 'go on';
}

const s = setup({
  types: { context: {} as { readonly attempts: number } },
  actors: {
    /** Resolves when the store has changed, or after some seconds. */
    news: fromPromise<void>(async () => {}),
    /** Rejects with what it waits for. */
    work: fromPromise<void, UpkeepInput>(async () => {}),
  },
  actions: { announceFailure: (_, _params: { readonly error: unknown }) => {} },
  delays: {
    patience: PATIENCE_MS,
    rest: REST_MS,
    pause: ({ context }) => doubledPauseMs(context.attempts, REST_MS / 4, PAUSE_MOST_MS),
  },
});

const countAttempt = s.assign({ attempts: ({ context }) => context.attempts + 1 });

function attempts(nodes: UpkeepInput['nodes']) {
  return s.createStateConfig({
    initial: 'trying',
    states: {
      trying: {
        tags: 'routine',
        invoke: {
          src: 'work',
          input: { nodes },
          onDone: '#secrets-upkeep.resting',
          onError: {
            target: 'pausing',
            actions:
              nodes === 'wait'
                ? []
                : { type: 'announceFailure', params: ({ event }) => ({ error: event.error }) },
          },
        },
      },
      pausing: { entry: countAttempt, after: { pause: 'trying' } },
    },
  });
}

export const secretsUpkeepMachine = s.createMachine({
  id: 'secrets-upkeep',
  options: { maxIterations: 1000 },
  context: { attempts: 0 },
  initial: 'patient',
  states: {
    patient: { ...attempts('wait'), after: { patience: 'overdue' } },
    overdue: attempts('go on'),
    resting: { tags: 'routine', entry: s.assign({ attempts: 0 }), after: { rest: 'watching' } },
    watching: { tags: 'routine', invoke: { src: 'news', onDone: 'patient' } },
  },
});
