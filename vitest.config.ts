import { readdirSync, readFileSync } from 'node:fs';
import { defineConfig } from 'vitest/config';

const FILES = readdirSync('test', { recursive: true, encoding: 'utf8' })
  .filter((file) => file.endsWith('.test.ts') && !file.startsWith('interop/'))
  .map((file) => `test/${file}`);

/** Replacing a module only works before anything else has loaded it. */
const OWN_MODULES = FILES.filter((file) => readFileSync(file, 'utf8').includes('vi.mock('));

export default defineConfig({
  test: {
    testTimeout: 30_000,
    // The default of one second is too short on a busy machine.
    expect: { poll: { timeout: 20_000 } },
    // Vitest leaves one core idle, which is half of a small machine.
    maxWorkers: '100%',
    // Simulations allocate much that lives briefly: this saves an eighth of their time.
    execArgv: ['--max-semi-space-size=64'],
    // Translating the sources takes most of the time of a run of one file.
    experimental: { fsModuleCache: true },
    reporters: ['default', './test/support/summary-reporter.ts'],
    projects: [
      { extends: true, test: { name: 'own modules', include: OWN_MODULES } },
      {
        extends: true,
        test: {
          name: 'shared modules',
          include: FILES.filter((file) => !OWN_MODULES.includes(file)),
          // Loading the same sources for each of 300 files costs a third of the time.
          isolate: false,
        },
      },
    ],
  },
});
