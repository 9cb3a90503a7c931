import { readFileSync } from 'node:fs';
import { defineConfig } from 'vitest/config';
import { filesBelow } from './test/support/files.ts';

const FILES = filesBelow('test')
  .filter((file) => file.endsWith('.test.ts') && !file.startsWith('interop/'))
  .map((file) => `test/${file}`);

/** Replacing a module only works before anything else has loaded it. */
const OWN_MODULES = FILES.filter((file) => readFileSync(file, 'utf8').includes('vi.mock('));

/** `npm run test:long` runs these, so that `npm test` takes under two minutes. */
const LONG = FILES.filter(
  (file) =>
    (/^test\/(simulation|replay|rules)\//.test(file) && !/\/cached-answers\./.test(file)) ||
    [
      'test/acl/refusals/lasting-reads.test.ts',
      'test/acl/refusals/writes.test.ts',
      'test/actors/agent/checks.test.ts',
      'test/actors/assembly/server-certificate.test.ts',
      'test/actors/raft/log-store.test.ts',
      'test/agent/checks/probes.test.ts',
      'test/api/http/invalid-input.test.ts',
      'test/api/http/kept-answers.test.ts',
      'test/api/http/watch/routes.test.ts',
      'test/api/inspector/inspector.test.ts',
      'test/base/shell/commands.test.ts',
      'test/cli/exec.test.ts',
      'test/compliance/node-world.test.ts',
      'test/federation/followed-trust.test.ts',
      'test/federation/former-host.test.ts',
      'test/federation/gateway/proxy.test.ts',
      'test/federation/joining/invitations.test.ts',
      'test/federation/joining/makers.test.ts',
      'test/federation/members.test.ts',
      'test/federation/mesh-by-default.test.ts',
      'test/federation/moves.test.ts',
      'test/federation/primary.test.ts',
      'test/federation/secrets/permits.test.ts',
      'test/fuzz/past-defects.test.ts',
      'test/house/owners.test.ts',
      'test/machines/agent/local-services.test.ts',
      'test/machines/gossip/crashing-queries.test.ts',
      'test/machines/gossip/fast-path.test.ts',
      'test/machines/gossip/layered-map.test.ts',
      'test/machines/gossip/pools.test.ts',
      'test/machines/raft/fast-path.test.ts',
      'test/machines/raft/lost-disk.test.ts',
      'test/mesh/dataplane/balance.test.ts',
      'test/mesh/dataplane/rights.test.ts',
      'test/mesh/dataplane/served.test.ts',
      'test/mesh/xds/gateways.test.ts',
      'test/rpc/conversation.test.ts',
      'test/security/kept-texts.test.ts',
      'test/server/port/alpn-listener.test.ts',
      'test/server/port/hostile-streams.test.ts',
      'test/state/fsm/archive.test.ts',
      'test/state/store/followed-lists.test.ts',
      'test/state/store/packed/packed-tree.test.ts',
      'test/world/direct-streams.test.ts',
      'test/world/worker-streams.test.ts',
      'test/world/folder-lock.test.ts',
    ].includes(file),
);

const SHORT = FILES.filter((file) => !LONG.includes(file));

/** A warning fails a short test. These files are added to the `setupFiles` of all projects. */
const setupOf = (files: readonly string[]) =>
  files === SHORT ? { setupFiles: ['./test/support/no-warnings.ts'] } : {};

const withOwnModules = (name: string, files: readonly string[]) => ({
  extends: true as const,
  test: { name, include: files.filter((file) => OWN_MODULES.includes(file)), ...setupOf(files) },
});

/** Loading the same sources for each of 500 files would cost a third of the time. */
const sharingModules = (name: string, files: readonly string[]) => ({
  extends: true as const,
  test: {
    name,
    include: files.filter((file) => !OWN_MODULES.includes(file)),
    isolate: false,
    ...setupOf(files),
  },
});

export default defineConfig({
  test: {
    globalSetup: ['./src/mesh/xds/build-messages.mjs'],
    setupFiles: [
      './test/support/property-seed.ts',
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
    experimental: { fsModuleCache: true },
    reporters: ['default', './test/support/summary-reporter.ts'],
    projects: [
      withOwnModules('short, own modules', SHORT),
      withOwnModules('long, own modules', LONG),
      sharingModules('short', SHORT),
      sharingModules('long', LONG),
    ],
  },
});
