/** Goal: a place that cannot store what it has pulled does not pull it again, and catches up soon when it can. */

import { createHash } from 'node:crypto';
import { expect, test } from 'vitest';
import { MINUTE_MS, SECOND_MS } from '../../../src/base/time.ts';
import { useRepeatableSignatures, useSynchronousZlib } from '../../support/world/repeatable.ts';
import { type IdlePlace, openIdlePlace } from './scene.ts';

useRepeatableSignatures();
useSynchronousZlib();

const LONG = { timeout: 600_000 };
/** What the manual promises for a full disk. */
const DAILY_BYTES_MAX = 100e6;
/** 240 kB of text that compression hardly shortens. */
const LARGE = createHash('shake256', { outputLength: 180_000 }).digest('base64');

function fillDisk({ shop }: IdlePlace): void {
  shop.host.disk.fault = ({ kind }) => (kind === 'write' ? 'ENOSPC' : undefined);
}

/** The first attempts are left out, since a place learns of its full disk only by a write. */
async function expectSparedLine({ scene, meter }: IdlePlace) {
  await scene.simulation.run(MINUTE_MS);
  meter.reset();
  await scene.simulation.run(4 * MINUTE_MS);
  expect.soft(meter.dailyBytes, meter.describe()).toBeLessThan(DAILY_BYTES_MAX);
}

async function expectQuickHealing({ scene, shop }: IdlePlace, token: string, paths: string[]) {
  shop.host.disk.fault = undefined;
  const freedAtMs = scene.simulation.nowMs;
  for (const path of paths) {
    await scene.eventually(async () => {
      expect((await shop.ask(token, 'GET', path)).status, path).toBe(200);
    });
  }
  expect(scene.simulation.nowMs - freedAtMs).toBeLessThan(15 * SECOND_MS);
}

test.each(['site', 'spoke'] as const)('a %s cannot store a shared key', LONG, async (kind) => {
  const place = await openIdlePlace({ kind });
  const { scene, shop } = place;
  const token = kind === 'site' ? await scene.tokenOf(shop) : scene.token;
  fillDisk(place);
  await scene.json(scene.hub, 'PUT', '/v1/kv/prices/list', LARGE);
  await expectSparedLine(place);
  const { text } = await scene.hub.ask(scene.token, 'GET', '/v1/operator/kv-shares');
  expect.soft(text).toMatch(/"failing".*no space left on device/);
  await expectQuickHealing(place, token, ['/v1/kv/prices/list']);
});

test('a spoke cannot store a config entry and a policy', LONG, async () => {
  const place = await openIdlePlace({ kind: 'spoke' });
  const { scene, shop } = place;
  fillDisk(place);
  const entry = {
    Kind: 'proxy-defaults',
    Name: 'global',
    Config: { note: LARGE.slice(0, 60_000) },
  };
  await scene.json(scene.hub, 'PUT', '/v1/config', entry);
  await scene.json(scene.hub, 'PUT', '/v1/acl/policy', { Name: 'large', Rules: `# ${LARGE}` });
  await expectSparedLine(place);
  for (const [cause, bytes] of place.meter.dailyBytesByCause) {
    if (/ConfigEntry\.|ACL\.Policy/.test(cause)) expect.soft(bytes, cause).toBeLessThan(1e6);
  }
  const { text } = await shop.ask(scene.token, 'GET', '/v1/acl/replication');
  expect.soft(text).toContain('the disk of the leader of shop refuses writes');
  const paths = ['/v1/config/proxy-defaults/global?stale', '/v1/acl/policy/name/large?stale'];
  await expectQuickHealing(place, scene.token, paths);
});
