import { expect, test } from 'vitest';
import {
  choosePauseMs,
  dataComparisonMachine,
  REQUESTS_MAX,
} from '../../../machines/server/data-comparison.ts';
import { resultsOf } from '../../support/invoked-events.ts';
import { modelTest } from '../../support/model-test.ts';
import { UNHEARD } from '../../support/replies.ts';

const EVENTS = [
  ...['', 'a b', 'a consul'].map((group) => ({
    type: 'group.changed',
    group,
    needsSnapshots: group === 'a consul',
  })),
  ...['data.compare', 'data.repair'].map((type) => ({ type, reply: UNHEARD })),
];

test('each request is answered once, and only the responsible server compares unasked', () => {
  modelTest(dataComparisonMachine, {
    key: ({ group, queue }) => [group, queue.length],
    events: (snapshot) => [
      ...EVENTS,
      ...resultsOf(snapshot, {
        compare: [true, false].map((isSettled) => ({ isSettled, hashingMs: 0 })),
        compareSnapshots: [true, false],
        serve: [null, new Error('failed')],
      }),
    ],
    invariant: ({ before, event, snapshot, effects }) => {
      const { queue, group } = snapshot.context;
      const answers = effects.filter(({ type }) => /^(answer|refuse)/.test(type));
      expect(queue.length + answers.length).toBe(
        before.context.queue.length + Number('reply' in event),
      );
      expect(queue.length).toBeLessThanOrEqual(REQUESTS_MAX);
      if (snapshot.value.work === 'serving') expect(queue).not.toEqual([]);
      if (snapshot.value.work === before.value.work) return;
      if (snapshot.value.work === 'comparing') expect(group).not.toBe('');
      if (snapshot.value.work === 'comparingSnapshots') expect(group).toBe('a consul');
    },
  });
});

test.each([true, false])('hashing takes under 1 %% of the time; settled: %s', (isSettled) => {
  for (const hashingMs of [1, 900, 12_000, 30_000])
    expect(hashingMs / choosePauseMs({ isSettled, hashingMs })).toBeLessThan(0.01);
});
