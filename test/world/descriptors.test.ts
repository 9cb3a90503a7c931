/** The lines of the budget of descriptors, and that each kind of real socket and file heeds them. */

import { describe, expect, it, onTestFinished } from 'vitest';
import { dropIdle } from '../../src/api/http/idle-connections.ts';
import { clusterNetwork } from '../../src/world/cluster-network.ts';
import type { DescriptorUse } from '../../src/world/descriptors.ts';
import {
  DescriptorBudget,
  descriptors,
  fileLimitOfShell,
  readFileLimit,
} from '../../src/world/node/descriptors.ts';
import { createNodeWorld } from '../../src/world/node/node-world.ts';

async function limited(budget: DescriptorBudget, limit: number) {
  const refused: DescriptorUse[] = [];
  const listener = { refused: (use: DescriptorUse) => void refused.push(use), closedIdle() {} };
  await budget.keep(listener, async () => limit);
  return refused;
}

it('a shell tells the limit that /proc tells', async () => {
  expect(await fileLimitOfShell()).toBe(await readFileLimit());
});

it.each([
  [1_024, 'traffic', 640],
  [1_024, 'api', 768],
  [1_024, 'outgoing', 768],
  [1_024, 'cluster', 960],
  [1_024, 'file', 992],
  [65_536, 'traffic', 64_000],
] as const)('under a limit of %i, %s ends at %i', async (limit, use, line) => {
  const budget = new DescriptorBudget();
  expect(budget.admits(line, use)).toBe(true);
  const refused = await limited(budget, limit);
  expect([budget.admits(line - 1, use), budget.admits(line, use)]).toEqual([true, false]);
  expect(refused).toEqual([use]);
});

it('admits a connection in exchange for idle ones, but never to what the cluster needs', async () => {
  const budget = new DescriptorBudget();
  await limited(budget, 1_024);
  const endOffer = budget.offerIdle((count) => count);
  expect([budget.admits(831, 'api'), budget.admits(832, 'api')]).toEqual([true, false]);
  endOffer();
  expect(budget.admits(831, 'api')).toBe(false);
});

it('closes the longest idle connections, and none that is in use', () => {
  const dropped: number[] = [];
  const all = [9_500, 300, Number.POSITIVE_INFINITY, 100, 200].map((idleSinceMs) => ({
    idleSinceMs,
    drop: () => void dropped.push(idleSinceMs),
  }));
  expect([dropIdle(all, 2, 10_000), dropIdle(all, 9, 10_000)]).toEqual([2, 3]);
  expect(dropped).toEqual([100, 200, 100, 200, 300]);
});

describe.skipIf(process.platform !== 'linux')('on the real machine', () => {
  const { network, disk } = createNodeWorld();
  const HERE = { address: '127.0.0.1', port: 0 };
  const EMFILE = { code: 'EMFILE' };

  it('reads the limit', async () => {
    expect(await readFileLimit()).toBeGreaterThan(64);
  });

  it('without room, only the cluster can dial', { timeout: 30_000 }, async () => {
    const listeners = await Promise.all(
      ([undefined, 'join', 'cluster'] as const).map((use) =>
        network.listenTcp(HERE, (stream) => stream.destroy(), use),
      ),
    );
    const refused = await limited(descriptors, 1);
    onTestFinished(async () => {
      await limited(descriptors, Number.POSITIVE_INFINITY);
      for (const listener of listeners) await listener.close();
    });
    const to = { host: HERE.address, port: 0, timeoutMs: 20_000 };
    for (const [at, { endpoint }] of listeners.entries()) {
      // The reset may arrive before the dial has ended.
      const dialed = clusterNetwork(network).connectTcp({ ...to, port: endpoint.port });
      const stream = await dialed.catch(() => undefined);
      await expect.poll(() => refused.length, { timeout: 20_000 }).toBe(at + 1);
      stream?.destroy();
    }
    expect(refused).toEqual(['traffic', 'traffic', 'cluster']);
    const peer = listeners[0]?.endpoint ?? HERE;
    to.port = peer.port;
    await expect(network.connectTcp(to)).rejects.toMatchObject(EMFILE);
    await expect(network.connectTcp({ ...to, use: 'join' })).rejects.toMatchObject(EMFILE);
    await expect(network.bindUdp(HERE, { peer, received() {} })).rejects.toMatchObject(EMFILE);
    await expect(disk.open('/dev/null', 'read')).rejects.toMatchObject(EMFILE);
  });
});
