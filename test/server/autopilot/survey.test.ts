import { expect, it } from 'vitest';
import { shareSurveys } from '../../../src/server/autopilot/survey.ts';
import { ManualClock } from '../../support/world/manual-clock.ts';

it('callers that ask together share one survey, and a later one gets a new one', async () => {
  const asked: string[] = [];
  const survey = shareSurveys({
    clock: new ManualClock(),
    pool: { call: async ({ node }) => asked.push(node) as never, lacks: () => false },
    datacenter: 'dc1',
    nodeId: 'a',
    voters: () => ['a', 'b', 'c'].map((id) => ({ id, node: id, address: `${id}:8300` })),
    isHealthy: () => true,
  });
  const answers = await Promise.all([survey(), survey(), survey()]);
  expect(answers.map(({ length }) => length)).toEqual([3, 3, 3]);
  expect(asked).toEqual(['b', 'c']);
  await survey();
  expect(asked).toEqual(['b', 'c', 'b', 'c']);
});
