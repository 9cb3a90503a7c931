import { expect, test } from 'vitest';
import { createActor } from 'xstate';
import { createBus } from '../../../actors/bus.ts';
import { createCopiesActor } from '../../../actors/server/copies.ts';
import { copiesMachine } from '../../../machines/server/copies.ts';
import { fault } from '../../../src/federation/problems/found.ts';
import { aclReplicationStatus } from '../../../src/federation/replication/acl-status.ts';
import {
  applyCopyReport,
  type Copies,
  type CopyReport,
  listCopies,
  NO_COPIES,
} from '../../../src/federation/replication/copies.ts';
import { silentLog } from '../../../src/world/log/log.ts';
import { modelTest } from '../../support/model-test.ts';
import { ManualClock } from '../../support/world/manual-clock.ts';

const AT = { nowMs: 5, wallMs: 1_000 };
const ENDS = { datacenter: 'west', source: 'east' };
const SETTINGS = { SourceDatacenter: 'east', ReplicationType: 'tokens' };
const REPORTS: readonly CopyReport[] = [
  ...(['policies', 'CA roots'] as const).flatMap((kind): CopyReport[] => [
    { what: 'begun', kind },
    { what: 'ended', kind },
    { what: 'succeeded', kind, index: 7 },
    { what: 'failed', kind, error: 'no answer' },
  ]),
  { what: 'join failed', error: 'no comparison' },
  { what: 'stopped', stop: { reason: 'identity', fault: fault('copy.stopped.identity', ENDS) } },
  { what: 'stopped', stop: { reason: 'token', fault: fault('copy.stopped.token', ENDS) } },
  { what: 'released', reason: 'identity' },
  { what: 'released', reason: 'token' },
];

test('publishes each report, and wakes the replicators only when a stop of the join ends', () => {
  modelTest(copiesMachine, {
    events: ({ context }) => [
      ...REPORTS.map((report) => ({ type: 'copy.reported', report, ...AT })),
      { type: 'copies.found', copies: context.copies },
    ],
    key: ({ copies }: { copies: Copies }) => [
      listCopies(copies, 0)
        .map(({ kind, state }) => `${kind} ${state}`)
        .sort(),
      [...copies.stops.keys()].sort(),
    ],
    invariant: ({ before, event, snapshot, effects }) => {
      if (event.type !== 'copy.reported') return;
      const { report } = event as unknown as { report: CopyReport };
      const [was, copies]: readonly Copies[] = [before.context.copies, snapshot.context.copies];
      const isReleased =
        report.what === 'released' && was?.stops.has('identity') && !copies?.stops.has('identity');
      expect(effects.map(({ type }) => type)).toEqual([
        'publish',
        ...(isReleased ? ['wakeReplicators'] : []),
      ]);
      expect(effects[0]?.params).toEqual({ copies });
      const { Running } = aclReplicationStatus(snapshot.context.copies, SETTINGS);
      expect(Running).toBe(!copies?.stops.has('identity'));
    },
  });
});

test('goes on after a restart with what it had published', () => {
  const before = applyCopyReport(NO_COPIES, { what: 'begun', kind: 'roles' }, AT);
  const published: Copies[] = [];
  const post = createBus({ clock: new ManualClock(), log: silentLog }).postFor('copies');
  const logic = createCopiesActor({
    post,
    published: () => before,
    publish: (one) => published.push(one),
  });
  const actor = createActor(logic).start();
  actor.send({
    type: 'copy.reported',
    report: { what: 'failed', kind: 'roles', error: 'x' },
    ...AT,
  });
  expect(listCopies(published[0] ?? NO_COPIES, 5)).toMatchObject([
    { kind: 'roles', state: 'failing' },
  ]);
});
