import { expect, test } from 'vitest';
import {
  type GroupRestartContext,
  groupRestartMachine,
  SITES_AT_A_TIME,
} from '../../../machines/agent/group-restart.ts';
import { modelTest } from '../../support/model-test.ts';

const SITES = ['a', 'b', 'c', 'd', 'e', 'f', 'g'];

test('one site goes first, a few follow at a time, and none begins after a failure', () => {
  modelTest(groupRestartMachine, {
    inputs: [{ pending: SITES }, { pending: [] }],
    events: ({ context }) =>
      context.restarting.flatMap((site: string) => [
        { type: 'site.returned', site, isProof: true } as const,
        { type: 'site.returned', site, isProof: false } as const,
        { type: 'site.failed', site, error: site } as const,
      ]),
    key: ({ pending, restarting, errors }: GroupRestartContext) => [
      pending,
      restarting,
      errors.length,
    ],
    invariant: ({ before, snapshot, event }) => {
      const [was, is]: GroupRestartContext[] = [before.context, snapshot.context];
      const { pending = [], restarting = [], returned = [], errors = [] } = is ?? {};
      expect([...pending, ...restarting, ...returned, ...errors].sort()).toEqual(SITES);
      expect(restarting.length).toBeLessThanOrEqual(returned.length === 0 ? 1 : SITES_AT_A_TIME);
      if (before.matches('trying') && restarting.length > 1)
        expect(event).toMatchObject({ isProof: true });
      if (errors.length > 0) expect(pending).toEqual(was?.pending);
      if (snapshot.status === 'done') expect(restarting).toEqual([]);
      expect(snapshot.matches('done')).toBe(returned.length === SITES.length);
    },
  });
});
