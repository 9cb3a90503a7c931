import { EventEmitter } from 'node:events';
import { expect, it } from 'vitest';
import { unlessInterrupted } from '../../src/cli/agent-process.ts';
import { createMemoryLog } from '../../src/world/log/log.ts';

it.each(['SIGINT', 'SIGTERM'])('%s ends an agent that is still starting', async (signal) => {
  const signals = new EventEmitter();
  const log = createMemoryLog();
  const starting = unlessInterrupted(new Promise<void>(() => {}), signals, log);
  signals.emit('SIGHUP');
  signals.emit(signal);
  await expect(starting).rejects.toThrow('Error starting agent: interrupted');
  expect(log.lines).toMatchObject([{ text: 'cannot reload before agent started' }]);
  expect(signals.eventNames()).toEqual([]);
});

it('signals are free for the agent once it has started', async () => {
  const signals = new EventEmitter();
  expect(await unlessInterrupted(Promise.resolve(7), signals, createMemoryLog())).toBe(7);
  expect(signals.eventNames()).toEqual([]);
});
