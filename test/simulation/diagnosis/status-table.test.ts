// Each fault of an ordinary week in a simulated federation of `start`, as `mobius status` shows it.

import { beforeAll, describe, expect, it } from 'vitest';
import { SimulatedStartedLab } from '../../support/faults/simulated-started-lab.ts';
import { playStatusRow, STATUS_ROWS } from '../../support/faults/status-table.ts';
import { useRepeatableSignatures, useSynchronousZlib } from '../../support/world/repeatable.ts';

useRepeatableSignatures();
useSynchronousZlib();

const SEED = 1;
const LIMIT_MS = 600_000;
const STAY_MS = 70_000;

describe('status names the fault first and for as long as it lasts, and is green again', () => {
  let lab: SimulatedStartedLab;
  beforeAll(async () => {
    lab = new SimulatedStartedLab(SEED);
    await lab.build();
  }, LIMIT_MS);

  for (const row of STATUS_ROWS.filter(({ needsEarlier }) => !needsEarlier)) {
    it(`when ${row.name}`, { timeout: LIMIT_MS }, async () => {
      const played = await playStatusRow(lab, row, STAY_MS);
      expect(played.namedMs).toBeLessThan(30_000);
    });
  }
});
