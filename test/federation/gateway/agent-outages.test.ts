import { expect, it } from 'vitest';
import { AgentOutages } from '../../../src/federation/gateway/agent-outages.ts';
import { createMemoryLog } from '../../../src/world/log/log.ts';

it('warns about an outage, but not while the agent starts', () => {
  const log = createMemoryLog();
  const outages = new AgentOutages(log);
  const error = new Error('connect ECONNREFUSED');
  const [roots, leaf] = ['/v1/agent/connect/ca/roots', '/v1/agent/connect/ca/leaf/web'];
  for (const path of [roots, leaf]) outages.failed(path, error);
  for (const path of [roots, leaf]) outages.read(path);
  for (const path of [leaf, roots]) outages.failed(path, error);
  for (const path of [leaf, roots]) outages.read(path);
  expect(log.lines.map(({ level, text }) => `${level}: ${text}`)).toEqual([
    'info: waits for the agent',
    'info: the agent answers',
    'warn: cannot read the agent',
    'info: reads the agent again',
  ]);
});

it('warns about the first outage after an undisturbed start', () => {
  const log = createMemoryLog();
  const outages = new AgentOutages(log);
  outages.read('/v1/agent/self');
  outages.failed('/v1/agent/self', new Error('connect ECONNREFUSED'));
  expect(log.lines).toMatchObject([{ level: 'warn', text: 'cannot read the agent' }]);
});
