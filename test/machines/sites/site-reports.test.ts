import { expect, it } from 'vitest';
import { siteReportsMachine } from '../../../machines/sites/site-reports.ts';
import { started } from '../../support/invariants.ts';
import { resultsOf } from '../../support/invoked-events.ts';
import { modelTest } from '../../support/model-test.ts';

it('no needed report is forgotten, and none follows without a pause', () => {
  modelTest(siteReportsMachine, {
    key: (context) => context,
    events: (snapshot) => [
      ...['report.needed', 'link.silent', 'link.heard', 'link.ended'].map((type) => ({ type })),
      ...resultsOf(snapshot, { report: [undefined, new Error('no answer')] }),
    ],
    invariant: (step) => {
      const { before, snapshot, event } = step;
      const isSent = started(step, 'report');
      if (isSent)
        expect([before.matches('reporting'), snapshot.context.isSilent]).toEqual([false, false]);
      const isOwed = before.context.isNeeded || /needed|error/.test(event.type);
      if (isOwed && !isSent) expect(snapshot.context.isNeeded).toBe(true);
      if (snapshot.matches('current')) expect(snapshot.context.isNeeded).toBe(false);
    },
  });
});
