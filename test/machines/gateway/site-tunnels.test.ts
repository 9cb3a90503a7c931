import { expect, it } from 'vitest';
import { type SiteDuties, siteTunnelsMachine } from '../../../machines/gateway/site-tunnels.ts';
import { untried } from '../../../machines/gateway/tunnel.ts';
import { did } from '../../support/invariants.ts';
import { resultsOf } from '../../support/invoked-events.ts';
import { modelTest } from '../../support/model-test.ts';

const endpointAt = (host: string) => ({
  ...{ datacenter: 'hub', text: `${host}:443`, takesTunnels: true },
  address: { host, port: 443 },
});
const [ONE, TWO] = [endpointAt('one'), endpointAt('two')];
const DUTIES: readonly SiteDuties[] = [
  { endpoints: [], isHub: false, linkedAtMs: 0 },
  { endpoints: [ONE], isHub: true, linkedAtMs: 0 },
  { endpoints: [ONE, TWO], isHub: false, linkedAtMs: 1 },
  { endpoints: [TWO], isHub: false, linkedAtMs: 2 },
];

it('sites are admitted only after a leader was known, and each wanted gateway is dialed', () => {
  modelTest(siteTunnelsMachine, {
    inputs: [{ datacenter: 'shop', spread: 0 }],
    key: ({ duties, errors }) => [duties, errors],
    events: (snapshot) => [
      ...DUTIES.map((duties) => ({ type: 'duties.changed', duties })),
      ...['tunnel.changed', 'review.due'].map((type) => ({ type, place: 'hub' })),
      ...snapshot.context.duties.endpoints.flatMap((one: typeof ONE) =>
        ['', 'refused'].map((error) => ({
          type: 'endpoint.changed',
          status: { ...untried(one), isUp: error === '', error },
        })),
      ),
      { type: 'close' },
      ...resultsOf(snapshot, { first: [true, false], renewal: [true, false] }),
    ],
    invariant: (step) => {
      const { before, snapshot, event, effects } = step;
      const [was, is] = [before.matches('admitting'), snapshot.matches('admitting')];
      const verdicts = effects.filter(({ type }) => type === 'setAdmissions');
      const expected = was === is ? [] : [{ are: is ? 'honoured' : 'refused' }];
      expect(verdicts.map(({ params }) => params)).toEqual(expected);
      if (is && !was) expect(event).toMatchObject({ output: true });
      const [had, has] = [before, snapshot].map((one) => one.matches({ dialing: 'failed' }));
      expect(did(step, 'announceFailure')).toBe(had !== has);
      if (has) expect(Object.values(snapshot.context.errors)).not.toContain('');
      if (event.type === 'close') return;
      const { endpoints, linkedAtMs }: SiteDuties = snapshot.context.duties;
      const dialed = Object.keys(snapshot.children).filter((id) => id.startsWith('tunnel.'));
      expect(dialed.sort()).toEqual(endpoints.map(({ text }) => `tunnel.hub.${text}`));
      expect(did(step, 'probe')).toBe(linkedAtMs !== before.context.duties.linkedAtMs);
    },
  });
});
