/** Goal: bytes that come without a tunnel count for the one datacenter at their address, and else for none. */

import { expect, test } from 'vitest';
import { createDirectCounter, listSenders } from '../../../src/federation/lines/beside-tunnels.ts';
import { LineCounts } from '../../../src/federation/lines/counts.ts';
import { createLineDescriber, readCountedLines } from '../../../src/federation/lines/sums.ts';
import type { Tunnel } from '../../../src/federation/paths/tunnel.ts';
import { ManualClock } from '../../support/world/manual-clock.ts';

const FROM = '203.0.113.7';

function createGateway() {
  const lines = new LineCounts(new ManualClock(), 'gateway');
  const tunnels: Tunnel[] = [];
  return {
    accept: (datacenter: string) => tunnels.push({ datacenter, from: FROM } as Tunnel),
    count: createDirectCounter(lines, () => listSenders(tunnels, 'hub').get(FROM)),
    describe: (name: string) =>
      createLineDescriber(readCountedLines('hub-1', lines.listGauges()), 0)(name, 'spoke'),
  };
}

test('bytes from before the first tunnel count once it is there', () => {
  const { accept, count, describe } = createGateway();
  count(1_000);
  accept('hub');
  accept('shop');
  accept('shop');
  count(1_000);
  expect(describe('shop')).toMatchObject({ Counted: { Upkeep: 2 * 1_078 }, Gaps: [] });
});

test('an address of two datacenters counts for neither, and both say so', () => {
  const { accept, count, describe } = createGateway();
  accept('shop');
  accept('plant');
  count(1_000);
  for (const name of ['shop', 'plant']) {
    const Gaps = [expect.stringContaining('an address that several datacenters share')];
    expect(describe(name)).toMatchObject({ Counted: { Upkeep: 0 }, Gaps });
  }
});
