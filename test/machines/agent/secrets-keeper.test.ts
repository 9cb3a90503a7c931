import { expect, test } from 'vitest';
import { createActor, fromPromise, waitFor } from 'xstate';
import {
  CALLERS_MAX,
  type Recovery,
  type Round,
  type Servers,
  secretsKeeperMachine,
} from '../../../machines/agent/secrets-keeper.ts';
import { resultsOf } from '../../support/invoked-events.ts';
import { modelTest } from '../../support/model-test.ts';

const progress = { stamp: null, ownRing: { difference: 'a', sinceMs: 1 } };
const ROUNDS = [null, new Error('refused')].map((error) => ({ progress, error }));
const RESULTS = {
  readServers: [
    { areKnown: true, takePart: true },
    { areKnown: true, takePart: false },
    { areKnown: false, takePart: true },
  ],
  follow: ROUNDS,
  recover: ROUNDS,
};

test('only an answer of the leader ends the pauses, and older servers are not asked', () => {
  modelTest(secretsKeeperMachine, {
    key: ({ failures, lastLogged, callers }) => [Math.min(failures, 3), lastLogged, callers],
    events: (snapshot) => [
      ...(snapshot.matches('unsupported') ? [{ type: 'lan-members.changed' }] : []),
      { type: 'lan-stream.undecryptable', address: '127.0.0.2' },
      ...resultsOf(snapshot, RESULTS),
    ],
    invariant: ({ before, snapshot, event, effects }) => {
      // An expelled server has another gossip key too, so a node that has a leader notes no caller.
      const { failures, callers } = snapshot.context;
      if (snapshot.matches('following') && failures === 0) expect(callers).toEqual([]);
      // A server without a leader, as an expelled one is, must not make the node forget the real ones.
      if (snapshot.matches('following') && failures > 0) {
        expect(callers).toEqual(
          event.type === 'lan-stream.undecryptable' ? ['127.0.0.2'] : before.context.callers,
        );
      }
      if (event.type === 'lan-stream.undecryptable') {
        expect(snapshot.value).toBe(before.value);
        return;
      }
      if (before.matches('recovering')) expect(snapshot.value).toBe('pausing');
      if (snapshot.matches('following'))
        expect(event).toMatchObject({ output: { takePart: true } });
      // Without a leader every round fails, and the wait for the node's own keys must still end.
      if (/follow|recover/.test(event.type)) expect(snapshot.context.progress).toBe(progress);
      if (before.context.lastLogged === 'refused') {
        expect(effects.map(({ type }) => type)).not.toContain('announceFailure');
      }
    },
  });
});

test('a node without servers keeps the latest callers, each once', async () => {
  const actors = {
    readServers: fromPromise<Servers>(async () => ({ areKnown: false, takePart: true })),
    recover: fromPromise<Round, Recovery>(() => new Promise(() => {})),
  };
  const actor = createActor(secretsKeeperMachine.provide({ actors })).start();
  await waitFor(actor, (snapshot) => snapshot.matches('recovering'));
  const hosts = Array.from({ length: CALLERS_MAX + 1 }, (_, at) => `127.0.0.${at + 2}`);
  for (const address of [...hosts, '127.0.0.4']) {
    actor.send({ type: 'lan-stream.undecryptable', address });
  }
  expect(actor.getSnapshot().context.callers).toEqual([
    '127.0.0.3',
    ...hosts.slice(3),
    '127.0.0.4',
  ]);
  actor.stop();
});
