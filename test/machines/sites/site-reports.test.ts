import { expect, it } from 'vitest';
import { siteReportsMachine } from '../../../machines/sites/site-reports.ts';
import { started } from '../../support/invariants.ts';
import { resultsOf } from '../../support/invoked-events.ts';
import { modelTest } from '../../support/model-test.ts';

it('no needed report is forgotten, and only the second one follows without a pause', () => {
  modelTest(siteReportsMachine, {
    key: (context) => context,
    events: (snapshot) => [
      ...['report.needed', 'link.silent', 'link.heard', 'link.ended'].map((type) => ({ type })),
      ...resultsOf(snapshot, { report: [true, false, new Error('no answer')] }),
    ],
    invariant: (step) => {
      const { before, snapshot, event } = step;
      const isSent = started(step, 'report');
      if (isSent && before.matches('reporting')) expect(before.context.isFirst).toBe(true);
      else if (isSent) expect(snapshot.context.isSilent).toBe(false);
      const isOwed = before.context.isNeeded || /needed|error/.test(event.type);
      if (isOwed && !isSent) expect(snapshot.context.isNeeded).toBe(true);
      if (snapshot.matches('current')) expect(snapshot.context.isNeeded).toBe(false);
    },
  });
});
