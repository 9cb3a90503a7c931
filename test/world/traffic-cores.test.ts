import { expect, it } from 'vitest';
import { createMemoryLog } from '../../src/world/log/log.ts';
import { trafficCores } from '../../src/world/traffic-cores.ts';

it.each([
  [16, 256, '', 1],
  [16, 1024, '', 2],
  [16, 65_536, '', 8],
  [4, 65_536, '', 2],
  [16, 256, '4', 4],
])('%i cores with %i MiB and the wish "%s" use %i for traffic', (available, mib, wanted, count) => {
  const hostCores = () => ({ available, memoryBytes: mib * 2 ** 20, wanted });
  expect(trafficCores({ hostCores }, createMemoryLog()).count).toBe(count);
});
