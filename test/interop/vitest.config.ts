import { defineConfig } from 'vitest/config';
import { MEASURING } from '../runs/measuring.ts';

// Tests with real peers and of whole processes. If a program is not installed or not permitted, its
// tests are skipped with a message. They need sockets, processes and time, so that one file runs
// after the other.
export default defineConfig({
  test: {
    include: ['test/interop/**/*.test.ts'],
    exclude: ['**/node_modules/**', '**/.peers/**'],
    globalSetup: ['./test/interop/build.ts'],
    setupFiles: MEASURING.setupFiles,
    testTimeout: 180_000,
    hookTimeout: 60_000,
    // The default of one second is too short for a busy machine.
    expect: { poll: { timeout: 60_000 } },
    fileParallelism: false,
    reporters: [
      'default',
      ...MEASURING.reporters,
      './test/interop/skips-reporter.ts',
      './test/support/summary-reporter.ts',
    ],
  },
});
