import { defineConfig } from 'vitest/config';
import { MEASURING } from '../../runs/measuring.ts';
import interop from '../vitest.config.ts';

// Drills need more time or larger peers than CI has. They run before a release.
export default defineConfig({
  test: {
    ...interop.test,
    include: ['test/interop/drills/*.drill.ts'],
    testTimeout: 900_000,
    setupFiles: [...MEASURING.setupFiles, './test/interop/drills/failure-logs.ts'],
  },
});
