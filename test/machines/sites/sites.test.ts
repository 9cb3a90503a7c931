import { expect, it } from 'vitest';
import { type SiteLinkRow, siteLinkMachine } from '../../../machines/sites/site-link.ts';
import { sitesMachine } from '../../../machines/sites/sites.ts';
import { refusalFault } from '../../../src/federation/sites/faults.ts';
import { did, started } from '../../support/invariants.ts';
import { resultsOf } from '../../support/invoked-events.ts';
import { modelTest } from '../../support/model-test.ts';

const SHOP: SiteLinkRow = { name: 'shop', dials: false, key: 'one' };
const HUB: SiteLinkRow = { name: 'hub', dials: true, key: '' };
const OFFER = { offer: { handle: 1 }, address: '10.0.0.1' };
const DIALED = [OFFER, refusalFault('shop', 'hub', 'removed'), refusalFault('shop', 'hub', 'busy')];

it('a link that answers is never replaced, and each offer is taken or refused', () => {
  modelTest(siteLinkMachine, {
    inputs: [SHOP, HUB],
    key: ({ row }) => row.dials,
    events: (snapshot) => [
      { type: 'link.offered', ...OFFER },
      { type: 'site.reported', told: {} },
      ...['link.silent', 'link.heard', 'link.ended', 'news.possible', 'line.changed'].map(
        (type) => ({ type }),
      ),
      ...resultsOf(snapshot, { dial: DIALED, redial: DIALED }),
    ],
    invariant: (step) => {
      const isTaken = started(step, 'session');
      if (step.event.type === 'link.offered') expect(did(step, 'refuse')).toBe(!isTaken);
      if (step.before.matches({ linked: 'heard' })) expect(isTaken).toBe(false);
      if (started(step, 'dial')) expect(step.snapshot.context.row.dials).toBe(true);
    },
  });
});

it('only the stored sites have links, and only with their stored keys', () => {
  const lists = [[], [SHOP], [{ ...SHOP, key: 'two' }], [HUB]];
  modelTest(sitesMachine, {
    key: ({ rows, differs, waiting }) => [rows, differs, waiting.length],
    events: (snapshot) => [
      ...lists.flatMap((rows) =>
        [true, false].map((differs) => ({ type: 'rows.changed', rows, differs })),
      ),
      ...[SHOP, HUB].map(({ name, key }) => ({ type: 'site.proven', name, key, ...OFFER })),
      { type: 'places.changed' },
      { type: 'line.changed' },
      { type: 'partner.changed', askers: ['shop', 'removed'] },
      ...resultsOf(snapshot, { settle: [undefined, new Error('no leader')] }),
    ],
    invariant: (step) => {
      const { children, context } = step.snapshot;
      const rows: readonly SiteLinkRow[] = context.rows;
      const links = Object.keys(children).filter((id) => id.startsWith('site-link.'));
      expect(links).toEqual(rows.map(({ name }) => `site-link.${name}`));
      expect(did(step, 'askForReports')).toBe(step.event.type === 'places.changed');
      const offers = step.effects.filter(({ type }) => type === 'xstate.sendTo').length;
      if (step.event.type === 'line.changed') {
        expect(offers).toBe(rows.filter(({ dials }) => dials).length);
        return;
      }
      if (step.event.type === 'partner.changed') {
        expect(offers).toBe(rows.filter(({ name }) => name === 'shop').length);
        return;
      }
      if (offers > 0) expect([offers, rows]).toEqual([1, [SHOP]]);
      const isTurn =
        step.before.matches({ admission: 'ready' }) || step.event.type.includes('turn');
      if (!isTurn) expect(offers).toBe(0);
      if (step.event.type !== 'site.proven') return;
      const isStored = 'key' in step.event && step.event.key === 'one' && rows[0] === SHOP;
      expect(did(step, 'refuse')).toBe(!isStored || step.before.context.waiting.length > 0);
    },
  });
});
