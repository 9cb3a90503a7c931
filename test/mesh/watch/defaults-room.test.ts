/** Goal: one large `service-defaults` is not kept once for each proxy that reads it. */

import { expect, it } from 'vitest';
import { serviceBytes } from '../../../src/agent/local/share.ts';
import { DefaultsRoom } from '../../../src/mesh/watch/defaults-room.ts';
import { SharedReads } from '../../../src/mesh/watch/shared-reads.ts';
import { NodeService } from '../../../src/model/catalog/catalog.ts';
import { CONFIG_ENTRY_RESOLVE_SERVICE_CONFIG as RESOLVE } from '../../../src/rpc/methods/config-entry.ts';
import { createMemoryLog } from '../../../src/world/log/log.ts';
import { ManualClock } from '../../support/world/manual-clock.ts';
import { FakeServers } from './fake-servers.ts';

const KIB = 1024;

/** Proxies that note the size of their latest defaults, with room for two large ones. */
function proxies() {
  const [servers, log] = [new FakeServers(), createMemoryLog()];
  const clock = new ManualClock();
  const reads = new SharedReads(servers, clock, log, undefined, new DefaultsRoom(250 * KIB));
  const sizes: Record<string, number> = {};
  return {
    sizes,
    log,
    follow: (Name: string, upstream: string) =>
      reads.follow(
        RESOLVE,
        { ...RESOLVE.request.zero(), Name, UpstreamIDs: [{ ID: upstream }] },
        ({ ProxyConfig }) => {
          sizes[upstream] = String(ProxyConfig?.['text']).length / KIB;
        },
      ),
    async write(kib: Readonly<Record<string, number>>): Promise<void> {
      servers.set(RESOLVE, ({ Name }) => ({
        ProxyConfig: { text: 'a'.repeat((kib[Name] ?? 0) * KIB) },
      }));
      await clock.advance(1_000);
    },
  };
}

it('keeps the earlier defaults of a proxy that has no room, and says so once', async () => {
  const { follow, write, sizes, log } = proxies();
  for (const upstream of ['a', 'b', 'c']) follow('web', upstream);
  follow('shop', 'd');
  await write({ web: 1, shop: 1 });
  await write({ web: 100, shop: 2 });
  await write({ web: 101, shop: 3 });
  expect(sizes).toEqual({ a: 101, b: 101, c: 1, d: 3 });
  expect(log.lines).toMatchObject([{ level: 'warn', fields: { of: 'web' } }]);

  await write({ web: 4, shop: 3 });
  expect(sizes).toEqual({ a: 4, b: 4, c: 4, d: 3 });
});

it('gives the room of a proxy that has ended to another', async () => {
  const { follow, write, sizes } = proxies();
  const [end] = ['a', 'b', 'c'].map((upstream) => follow('web', upstream));
  await write({ web: 100 });
  expect(sizes).toEqual({ a: 100, b: 100 });
  end?.();
  await write({ web: 100 });
  expect(sizes).toMatchObject({ b: 100, c: 100 });
});

it("counts the defaults of a proxy for the agent's share of the heap", () => {
  const local = { service: NodeService.zero(), token: '', origin: 'client' } as const;
  const central = { ...RESOLVE.reply.zero(), ProxyConfig: { text: 'a'.repeat(100 * KIB) } };
  expect(serviceBytes({ ...local, central }) - serviceBytes(local)).toBeGreaterThan(100 * KIB);
});
