import { readFileSync } from 'node:fs';
import { defineConfig } from 'vitest/config';
import { isLong } from './test/long-files.ts';
import { MEASURING } from './test/runs/measuring.ts';
import { COLLECTION } from './test/support/bundle.ts';
import { filesBelow } from './test/support/files.ts';

const FILES = filesBelow('test')
  .filter((file) => file.endsWith('.test.ts') && !file.startsWith('interop/'))
  .map((file) => `test/${file}`);

/** What an earlier simulation has left in the heap may be freed while this file measures it. */
const MEASURES_HEAP = 'test/simulation/consensus/store-size.test.ts';
/** Replacing a module only works before anything else has loaded it. */
const OWN_MODULES = FILES.filter(
  (file) => file === MEASURES_HEAP || readFileSync(file, 'utf8').includes('vi.mock('),
);

const LONG = FILES.filter(isLong);
const SHORT = FILES.filter((file) => !LONG.includes(file));
const SIMULATIONS = LONG.filter((file) => file.startsWith('test/simulation/'));
const OTHER_LONG = LONG.filter((file) => !SIMULATIONS.includes(file));

/** This saves simulations about a quarter of their time; `typescript-hooks.mjs` says why. */
const IMPORTED_BY_NODE = {
  experimental: { viteModuleRunner: false, nodeLoader: false },
  execArgv: [
    '--import=./test/support/typescript-hooks.mjs',
    '--enable-source-maps',
    ...COLLECTION,
    // Whole agents run so much different code that inlining costs more time than it saves.
    '--no-turbo-inlining',
  ],
};

/** Beside real processes, simulations get only the time that those leave. */
export const LONG_LIMITS = { testTimeout: 600_000, hookTimeout: 600_000 };

const withOwnModules = (name: string, files: readonly string[], limits = {}) => ({
  extends: true as const,
  test: { name, ...limits, include: files.filter((file) => OWN_MODULES.includes(file)) },
});

/** Loading the same sources for each of 500 files would cost a third of the time. */
const sharingModules = (name: string, files: readonly string[], limits = {}) => ({
  extends: true as const,
  test: {
    name,
    ...limits,
    include: files.filter((file) => !OWN_MODULES.includes(file)),
    isolate: false,
  },
});

export default defineConfig({
  test: {
    globalSetup: ['./src/mesh/xds/build-messages.mjs'],
    setupFiles: [
      ...MEASURING.setupFiles,
      './test/support/property-seed.ts',
      './test/support/no-warnings.ts',
      './test/support/problem-tests/check.ts',
      ...(process.env['MOBIUS_RECORDINGS'] ? ['./test/support/recording/failing-tests.ts'] : []),
    ],
    // These limits only end what hangs: a busy machine may need ten times as long as an idle one.
    testTimeout: 120_000,
    hookTimeout: 120_000,
    expect: { poll: { timeout: 60_000 } },
    // Vitest leaves one core idle, which is half of a small machine.
    maxWorkers: '100%',
    // Simulations allocate much that lives briefly: this saves an eighth of their time.
    execArgv: ['--max-semi-space-size=64'],
    // Translating the sources takes most of the time of a run of one file.
    fsModuleCache: true,
    reporters: ['default', ...MEASURING.reporters, './test/support/summary-reporter.ts'],
    projects: [
      withOwnModules('short, own modules', SHORT),
      withOwnModules('long, own modules', LONG, LONG_LIMITS),
      sharingModules('short', SHORT),
      sharingModules('long', OTHER_LONG, LONG_LIMITS),
      sharingModules('long, simulations', SIMULATIONS, { ...LONG_LIMITS, ...IMPORTED_BY_NODE }),
    ],
  },
});
