/**
 * Goal: a node on which nothing happens leaves its disk alone, and still notices a disk that is full or
 * hangs. An hour has one of each of its rounds, the backup included.
 */

import { expect, test } from 'vitest';
import { DAY_MS, HOUR_MS, MINUTE_MS } from '../../../src/base/time.ts';
import { createSimulation } from '../../../src/world/simulated/simulation.ts';
import { InvitedHost } from '../../support/federation/invited-hosts.ts';
import {
  useRepeatableSignatures,
  useSynchronousAge,
  useSynchronousZlib,
} from '../../support/world/repeatable.ts';
import { DiskMeter } from './disk-meter.ts';
import { IDLE_MS, openIdlePlace, stayIdle } from './scene.ts';

useRepeatableSignatures();
useSynchronousZlib();
useSynchronousAge();

const LONG = { timeout: 2 * HOUR_MS };
const DAILY_BYTES_MAX = { lone: 18e6, site: 18e6, spoke: 24e6 };
const DAILY_SYNCS_MAX = 1_500;
const MEASURED_MS = Math.max(IDLE_MS, HOUR_MS);
const CARD_BYTES = 8e9;

/** Turns on what `mobius start` has, and other simulations leave out. A disk without a size gets no trial write. */
function prepare(node: InvitedHost): void {
  node.records = true;
  node.settings.set('backup.enabled', true);
  node.host.disk.settings = { ...node.host.disk.settings, capacityBytes: CARD_BYTES };
}

async function expectWithinBudget(
  meter: DiskMeter,
  kind: keyof typeof DAILY_BYTES_MAX,
): Promise<void> {
  const { bytes, syncs, text } = await meter.readDaily();
  process.stdout.write(text);
  expect(bytes, text).toBeLessThanOrEqual(DAILY_BYTES_MAX[kind]);
  expect(syncs, text).toBeLessThanOrEqual(DAILY_SYNCS_MAX);
  for (const cause of ['recorder', '/write-test', 'overwrite-test', 'upkeep-backup-result'])
    expect(text).toContain(cause);
}

async function openLoneServer() {
  const simulation = createSimulation({ seed: 1 });
  const server = new InvitedHost(simulation, 'lone-1', '10.1.0.11', 'gateway');
  prepare(server);
  const token = await server.found('lone', 90 * DAY_MS);
  await simulation.run(3 * MINUTE_MS);
  return { simulation, server, token };
}

test('a lone server stays within the budget', LONG, async () => {
  const { simulation, server } = await openLoneServer();
  const meter = new DiskMeter(simulation, server.host);
  await simulation.run(MEASURED_MS);
  await expectWithinBudget(meter, 'lone');
});

test.each(['site', 'spoke'] as const)('a %s stays within the budget', LONG, async (kind) => {
  const place = await openIdlePlace({ kind, prepare });
  const meter = new DiskMeter(place.scene.simulation, place.shop.host);
  await stayIdle(place, MEASURED_MS);
  await expectWithinBudget(meter, kind);
});

test.each([
  ['is full', { capacityBytes: 1 }, 'ENOSPC'],
  ['hangs', { syncMs: [4 * MINUTE_MS, 4 * MINUTE_MS] }, 'no answer'],
] as const)(
  'an idle server reports a disk that %s, until it works again',
  LONG,
  async (_, fault, text) => {
    const { simulation, server, token } = await openLoneServer();
    const { disk } = server.host;
    const readStatus = async () => (await server.ask(token, 'GET', '/v1/overview')).text;
    await simulation.run(5 * MINUTE_MS);
    const healthy = disk.settings;
    disk.settings = { ...healthy, ...fault };
    await simulation.run(2.5 * MINUTE_MS);
    expect(await readStatus()).toMatch(new RegExp(`lone-1 in lone cannot write to \\S+: ${text}`));
    disk.settings = healthy;
    await simulation.run(4 * MINUTE_MS);
    expect(await readStatus()).not.toContain('cannot write');
  },
);

test('an idle server reports a disk that is full to the last block', LONG, async () => {
  const { simulation, server, token } = await openLoneServer();
  const { disk, world } = server.host;
  await simulation.run(5 * MINUTE_MS);
  const { totalBytes, freeBytes } = await simulation.settle(world.disk.space('/data'));
  disk.settings = { ...disk.settings, capacityBytes: totalBytes - freeBytes };
  await simulation.run(MINUTE_MS);
  expect((await server.ask(token, 'GET', '/v1/overview')).text).toMatch(/cannot write .*ENOSPC/);
});

test('an idle server reports a quota that only a new file runs into', LONG, async () => {
  const { simulation, server, token } = await openLoneServer();
  server.host.disk.fault = ({ kind, path }) =>
    kind === 'write' && path.endsWith('/write-test') ? 'EDQUOT' : undefined;
  await simulation.run(12 * MINUTE_MS);
  expect((await server.ask(token, 'GET', '/v1/overview')).text).toMatch(/cannot write .*EDQUOT/);
});
