// However fast questions arrive, few lookups run, and no answer is older than its question.

import * as fc from 'fast-check';
import { expect, it } from 'vitest';
import {
  LookupQueue,
  PATIENCE_MS,
  RUNNING_LOOKUPS_MAX,
} from '../../../src/api/dns/lookup-queue.ts';
import { textOf } from '../../../src/base/errors/text.ts';
import { pause } from '../../../src/world/pause.ts';
import { ManualClock } from '../../support/world/manual-clock.ts';

it('answers each question soon, by a lookup that began after it', async () => {
  const LOOKUP_MS = 50;
  const arrival = fc.record({ question: fc.constantFrom('A', 'SRV'), gapMs: fc.nat(8) });
  const property = fc.property(fc.array(arrival, { minLength: 40 }), async (arrivals) => {
    const clock = new ManualClock();
    const queue = new LookupQueue<{ question: string; beganMs: number }>(clock);
    let running = 0;
    const ask = async (question: string): Promise<void> => {
      const askedMs = clock.monotonic();
      const answer = await queue.lookUp('web', question, async () => {
        const beganMs = clock.monotonic();
        expect(++running).toBeLessThanOrEqual(RUNNING_LOOKUPS_MAX);
        await pause(clock, LOOKUP_MS);
        running -= 1;
        return { question, beganMs };
      });
      expect(answer.question).toBe(question);
      expect(answer.beganMs).toBeGreaterThanOrEqual(askedMs);
      expect(answer.beganMs).toBeLessThanOrEqual(askedMs + LOOKUP_MS);
    };
    const asked: Promise<void>[] = [];
    for (const { question, gapMs } of arrivals) {
      asked.push(ask(question));
      await clock.advance(gapMs);
    }
    await Promise.all([...asked, clock.advance(PATIENCE_MS)]);
  });
  await fc.assert(property, { seed: 1, numRuns: 10 });
});

it('lookups that hang hold up only their subject, until their clients have given up', async () => {
  const clock = new ManualClock();
  const queue = new LookupQueue<string>(clock);
  const answer = async () => 'answered';
  for (let at = 0; at < RUNNING_LOOKUPS_MAX; at++) {
    void queue.lookUp('web', 'A', () => new Promise(() => {}));
  }
  const late = queue.lookUp('web', 'SRV', answer).catch(textOf);
  expect(await queue.lookUp('db', 'A', answer)).toBe('answered');
  await clock.advance(PATIENCE_MS + 1);
  expect(await queue.lookUp('web', 'A', answer)).toBe('answered');
  expect(await late).toContain('questions arrive faster');
});
