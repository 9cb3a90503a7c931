/** Goal: a restore writes nothing before its checks have passed, and takes its phases in order. */

import { expect, it } from 'vitest';
import { type RestoreKind, restoreMachine } from '../../../machines/server/restore.ts';
import { modelTest, possibleIn } from '../../support/model-test.ts';

const CHECKS = ['checkingDirectory', 'finding', 'loading', 'checkingBackup'];
const FEDERATED = ['updating', 'replacingServers', 'writingCredentials'];
const LAST = ['writingRaft', 'writingAgentFiles', 'finishing', 'restored'];
const ORDERS: Readonly<Record<RestoreKind, readonly string[]>> = {
  'no federation': [...CHECKS, 'marking', 'droppingServers', ...LAST],
  'key in the backup': [...CHECKS, 'probingAndAsking', 'marking', ...FEDERATED, ...LAST],
  invitation: [...CHECKS, 'probing', 'marking', 'joining', 'asking', ...FEDERATED, ...LAST],
  'new site': [...CHECKS, 'marking', 'forgettingSecrets', 'joining', ...LAST],
};
/** These come before `marking` if no other datacenter has answered. */
const UNANSWERED = ['recalling', 'warning'];
const ENDINGS = ['unmarking', 'failed', 'restoredBefore'];
const PHASES = [...new Set(Object.values(ORDERS).flat()), ...UNANSWERED, 'unmarking'];

const done = (phase: string, output?: unknown) => ({
  type: `xstate.done.actor.0.restore.${phase}`,
  output,
});
const error = new Error('refused');
const EVENTS = [
  ...[true, false].map((isNeeded) => done('checkingDirectory', isNeeded)),
  ...Object.keys(ORDERS).map((kind) => done('checkingBackup', { kind, datacenter: 'east' })),
  ...[[], ['west']].map((answered) => done('probingAndAsking', answered)),
  ...PHASES.filter((phase) => !/^(checking|probingAndAsking)/.test(phase)).map((phase) =>
    done(phase),
  ),
  ...PHASES.map((phase) => ({ type: `xstate.error.actor.0.restore.${phase}`, error })),
];

it('begins a phase only when all before it have succeeded, and writes only after the checks', () => {
  modelTest(restoreMachine, {
    events: (snapshot) => possibleIn(snapshot, EVENTS),
    key: ({ kind, answered }) => `${kind} ${answered}`,
    invariant: ({ before, snapshot, path, event }) => {
      if (snapshot.value === before.value) return;
      const phase = String(snapshot.value);
      const events = [...path, event.type];
      const hasFailed = events.some((type) => type.startsWith('xstate.error.'));
      if (snapshot.status === 'done') {
        expect(snapshot.output).toEqual(
          hasFailed ? { kind: 'failed', error } : { kind: expect.stringMatching(/^restored/) },
        );
      }
      // A directory in which raft's files are half written must keep its mark.
      if (phase === 'unmarking') expect(LAST).not.toContain(before.value);
      if (ENDINGS.includes(phase)) return;
      const { kind, answered } = snapshot.context;
      const isUnanswered = kind === 'key in the backup' && !answered?.length;
      const order = ORDERS[kind as RestoreKind].flatMap((one) =>
        one === 'marking' && isUnanswered ? [...UNANSWERED, one] : one,
      );
      expect(order).toContain(phase);
      expect(events).toEqual(order.slice(0, order.indexOf(phase)).map((one) => done(one).type));
    },
  });
});
