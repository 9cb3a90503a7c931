/**
 * Goal: plain TCP is the judge of a call. What it delivers, mobius delivers, and what it shows as an error
 * never looks like an end. Seeded scripts run on five ways, directly and through real processes.
 *
 * `MOBIUS_SEED` is the first script, and `MOBIUS_SCRIPTS` their number in each of the four tests.
 */

import { afterAll, beforeAll, describe, expect, test } from 'vitest';
import { HAS_NAMESPACES } from '../fault-lab.ts';
import { COUNT, FIRST_SEED, JudgedLab } from './like-tcp/lab.ts';

/** Slows what passes between gateways, and nothing else. */
const SLOW_LINE = `tc qdisc add dev lo root handle 1: htb
  tc class add dev lo parent 1: classid 1:1 htb rate 30mbit quantum 1500
  for end in sport dport; do
    tc filter add dev lo parent 1: protocol ip u32 match ip $end 8443 0xffff flowid 1:1
  done`;

describe.skipIf(!HAS_NAMESPACES)('a call beside plain TCP', () => {
  const lab = new JudgedLab();

  beforeAll(async () => {
    await lab.openNetwork();
    await lab.startPlaces();
  }, 400_000);

  afterAll(() => lab.close());

  const CASES = [
    { kind: 'shared', line: 'quick', largestBytes: 3_000_000 },
    { kind: 'own', line: 'quick', largestBytes: 3_000_000 },
    { kind: 'shared', line: 'slow', largestBytes: 400_000 },
    { kind: 'own', line: 'slow', largestBytes: 400_000 },
  ].map((one, at) => ({ ...one, firstSeed: FIRST_SEED + at * COUNT }));

  test.for(CASES)(
    'differs in nothing on a $kind connection and a $line line',
    { timeout: 300_000 + 1_000 * COUNT },
    async ({ kind, line, largestBytes, firstSeed }, { onTestFinished }) => {
      if (line === 'slow') {
        await lab.run('sh', '-ec', SLOW_LINE);
        onTestFinished(async () => void (await lab.run('tc', 'qdisc', 'del', 'dev', 'lo', 'root')));
      }
      const { dialsEach } = await lab.judge({ kind, firstSeed, largestBytes });
      // The judge dials twice and the service's sidecar once. Own connections add those to gateways and sidecar.
      expect(dialsEach > 4.5 ? 'own' : 'shared', `${dialsEach} dials`).toBe(kind);
    },
  );
});
