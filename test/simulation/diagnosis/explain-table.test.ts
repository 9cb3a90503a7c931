// Each fault of the table in a simulated federation: `explain` names it, and its remedy heals it.
// `status` reports it meanwhile, and no longer afterwards.

import { beforeAll, describe, it } from 'vitest';
import { MINUTE_MS } from '../../../src/base/time.ts';
import type { ShownOverview } from '../../../src/cli/status-text.ts';
import type { Site } from '../../support/faults/lab.ts';
import { SimulatedLab } from '../../support/faults/simulated-lab.ts';
import { MAINTENANCE, playRow, ROWS } from '../../support/faults/table.ts';
import { seeds } from '../../support/seeds.ts';
import { useRepeatableSignatures } from '../../support/world/repeatable.ts';

useRepeatableSignatures();

/** The longest pause between two trials of a link, and the trials themselves. */
const TRIED_WITHIN_MS = 6 * MINUTE_MS;

describe.each(seeds([1]))('explain names the cause, and its remedy heals, seed %i', (seed) => {
  let lab: SimulatedLab;
  beforeAll(async () => {
    lab = new SimulatedLab(seed, { servers: 1, gateways: 1, pace: 'default' });
    await lab.build();
  });

  /** `undefined` if the site does not answer. Each datacenter of the lab has one server. */
  const problemsAt = async (site: Site): Promise<number | undefined> => {
    const { status, body } = await lab.ask(site, '/v1/overview');
    if (status !== 200) return undefined;
    const { Problems }: ShownOverview = JSON.parse(body);
    return Problems.filter(({ Kind }) => Kind !== 'spare.server').length;
  };
  const isReported = async () => {
    if (((await problemsAt('east')) ?? (await problemsAt('west')) ?? 0) > 0) return true;
    await lab.pause(2_000);
    return false;
  };

  /** The lab configures its node IDs, so east knows the emptied server, and misses its data. */
  const acceptLoss = async (): Promise<boolean> => {
    const path = '/v1/operator/federation/accept-revert?name=west';
    const { status, body } = await lab.ask('east', path, { method: 'PUT', body: {} });
    return status === 200 && body.includes('west has gone back in time');
  };

  for (const row of [...ROWS, MAINTENANCE]) {
    it(`when ${row.name}`, async () => {
      // The status is checked with the usual seed only.
      if (seed !== 1) return void (await playRow(lab, row));
      // Only a trial sends large packets.
      const limitMs = row.id === 'packet.lost' ? TRIED_WITHIN_MS : undefined;
      await playRow(lab, row, () => lab.until('a problem in the status', isReported, limitMs));
      if (row.name.startsWith('a new datacenter')) await lab.until('the consent', acceptLoss);
      await lab.until('a status without problems', async () => (await problemsAt('east')) === 0);
    });
  }
});
