import { expect, it } from 'vitest';
import { siteReportsMachine } from '../../../machines/sites/site-reports.ts';
import { did, started } from '../../support/invariants.ts';
import { resultsOf } from '../../support/invoked-events.ts';
import { modelTest } from '../../support/model-test.ts';
import { createStepper } from '../../support/step.ts';

it('no needed report is forgotten, none follows without a pause, and a silent link gets nothing', () => {
  modelTest(siteReportsMachine, {
    key: ({ isNeeded, isSilent, nowMs, ended }) => [isNeeded, isSilent, nowMs > 0, ended.size],
    events: (snapshot) => [
      ...['report.needed', 'link.silent', 'link.ended'].map((type) => ({ type })),
      ...['link.heard', 'hub.asked', 'peerings.changed'].map((type) => ({ type, nowMs: 0 })),
      { type: 'stream.ended', nowMs: 0, peer: 'hub', ageMs: 0 },
      ...resultsOf(snapshot, { report: [undefined, new Error('no answer')] }),
    ],
    invariant: (step) => {
      const { before, snapshot, event } = step;
      const isSent = started(step, 'report');
      if (isSent) expect(before.matches({ linked: { reports: 'reporting' } })).toBe(false);
      if (isSent || did(step, 'openStreams')) expect(snapshot.context.isSilent).toBe(false);
      const isOwed = before.context.isNeeded || /needed|asked|error/.test(event.type);
      if (isOwed && !isSent) expect(snapshot.context.isNeeded).toBe(true);
      if (snapshot.matches({ linked: { reports: 'current' } }))
        expect(snapshot.context.isNeeded).toBe(false);
    },
  });
});

it('the pause of a peer doubles, and ends with a steady stream or a question of the hub', () => {
  const stepper = createStepper(siteReportsMachine);
  let { snapshot } = stepper.start(undefined);
  const pausedAfter = (type: string, nowMs: number, ageMs?: number) => {
    const step = stepper.next(snapshot, { type, nowMs, ageMs, peer: 'plant' } as never);
    snapshot = step.snapshot;
    return step.effects.find((one) => one.type === 'openStreams')?.params;
  };
  const [paused, due] = [{ paused: ['plant'] }, { paused: [] }];
  expect([
    pausedAfter('stream.ended', 0, 0),
    pausedAfter('peerings.changed', 1_000),
    pausedAfter('stream.ended', 1_000, 0),
    pausedAfter('peerings.changed', 2_999),
    pausedAfter('peerings.changed', 3_000),
    pausedAfter('stream.ended', 3_000, 0),
    pausedAfter('hub.asked', 4_000),
    pausedAfter('stream.ended', 64_000, 60_000),
  ]).toEqual([paused, due, paused, paused, due, paused, due, due]);
});
