/** Goal: a reload answers only when it is applied, reports failures, and never overlaps another. */

import { expect, it } from 'vitest';
import { createActor, fromPromise } from 'xstate';
import {
  type Delivery,
  type Reading,
  type ReloadContext,
  reloadMachine,
} from '../../../machines/agent/reload.ts';
import { Concealed } from '../../../src/base/concealed.ts';
import { reloaded } from '../../support/agents/reloaded.ts';
import { modelTest } from '../../support/model-test.ts';

const { plan, reply } = reloaded();
const READING: Reading = {
  plan,
  warnings: [],
  waiting: [],
  material: new Concealed({ caPem: [] }),
};
const input = { receivers: ['agent', 'watches'] } as const;
const SIGHUP = { type: 'reload.requested', signal: 'SIGHUP' } as const;

it('reaches every state and transition', () => {
  const error = new Error('no');
  const requests = [
    SIGHUP,
    { type: 'configuration.reload', reply },
    { type: 'configuration.apply', plan, reply },
  ];
  const results = [
    { type: 'xstate.done.actor.read', output: READING },
    { type: 'xstate.done.actor.read', output: null },
    { type: 'xstate.error.actor.read', error },
    { type: 'xstate.done.actor.propose' },
    { type: 'xstate.error.actor.propose', error },
    { type: 'xstate.done.actor.useCertificates' },
    { type: 'xstate.error.actor.useCertificates', error },
    { type: 'xstate.done.actor.deliver' },
    { type: 'xstate.error.actor.deliver', error },
    { type: 'xstate.done.actor.confirm' },
    { type: 'xstate.error.actor.confirm', error },
  ];
  modelTest(reloadMachine, {
    inputs: [input],
    key: ({ queued, served, deliveries }: ReloadContext) => [
      [queued, served].map((list) => list.map(({ type }) => type)),
      deliveries.length,
    ],
    events: ({ context, children }) => [
      ...(context.queued.length < 2 ? requests : []),
      ...results.filter(({ type }) => Object.keys(children).some((id) => type.endsWith(id))),
    ],
    invariant: ({ before, event, snapshot }) => {
      // A configuration that is refused changes no certificate.
      if (snapshot.matches('usingCertificates') && !before.matches('usingCertificates')) {
        expect(event.type).toBe('xstate.done.actor.propose');
      }
    },
  });
});

/** Each read and delivery lasts until the test ends it. */
function start() {
  const seen: string[] = [];
  let end: (error?: Error) => void = () => {};
  const held = <T>(what: string, value: T): Promise<T> =>
    new Promise((resolve, reject) => {
      seen.push(what);
      end = (error) => (error === undefined ? resolve(value) : reject(error));
    });
  const machine = reloadMachine.provide({
    actors: {
      read: fromPromise<Reading | null>(() => held('read', READING)),
      deliver: fromPromise<void, Delivery | undefined>(({ input: delivery }) =>
        held(delivery?.to ?? '', undefined),
      ),
    },
    actions: {
      settle: (_, { replies, error }) =>
        void seen.push(`${replies.length} ${error ? `refused: ${error.message}` : 'answered'}`),
      announceFailure: (_, { error }) => void seen.push(`logged: ${error?.message}`),
    },
  });
  const actor = createActor(machine, { input }).start();
  const finish = async (error?: Error): Promise<void> => {
    end(error);
    await new Promise((resolve) => setImmediate(resolve));
  };
  return { actor, seen, finish };
}

it('reads once more for all requests that arrive during a reload', async () => {
  const { actor, seen, finish } = start();
  for (let n = 0; n < 3; n++) actor.send({ type: 'configuration.reload', reply });
  for (let n = 0; n < 6; n++) await finish();
  const round = ['read', 'agent', 'watches'];
  expect(seen.filter((what) => round.includes(what))).toEqual([...round, ...round]);
  expect(seen.filter((what) => !round.includes(what))).toEqual(['1 answered', '2 answered']);
  expect(seen.indexOf('1 answered')).toBeGreaterThan(seen.indexOf('watches'));
  expect(actor.getSnapshot().value).toEqual({ idle: 'applied' });
});

it('ends at a refusal, which is answered or else logged', async () => {
  const { actor, seen, finish } = start();
  actor.send({ type: 'configuration.apply', plan, reply });
  await finish(new Error('a'));
  actor.send(SIGHUP);
  await finish(new Error('b'));
  expect(seen).toEqual(['agent', '1 refused: a', 'read', 'logged: b']);
  expect(actor.getSnapshot().value).toEqual({ idle: 'failed' });
});

it('applies a given plan that waits behind a request to read the files', async () => {
  const { actor, seen, finish } = start();
  actor.send(SIGHUP);
  actor.send(SIGHUP);
  actor.send({ type: 'configuration.apply', plan, reply });
  for (let n = 0; n < 8; n++) await finish();
  const answers = seen.filter((what) => what.endsWith('answered'));
  expect(answers).toEqual(['0 answered', '0 answered', '1 answered']);
});
