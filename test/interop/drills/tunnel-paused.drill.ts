/**
 * Goal: 200 transfers through a tunnel or a site's link wait while all their readers pause, and then
 * finish intact. The process that receives them grows by less than its budget for windows.
 */

import { once } from 'node:events';
import { readFileSync } from 'node:fs';
import { connect, createServer } from 'node:net';
import { join } from 'node:path';
import { expect, onTestFinished, test } from 'vitest';
import { HAS_NAMESPACES } from '../fault-lab.ts';
import { Transfer, untilStandstill } from '../mesh/transfer.ts';
import { figure } from '../program.ts';
import { READY_MS } from '../started-nodes.ts';
import { WideNetwork } from '../wide-network.ts';

const TRANSFERS = 200;
const BUDGET_MIB = 320;

/** The resident memory of an agent and of each of its child processes, in MiB. */
function residentMib(pid = 0): ReadonlyMap<string, number> {
  const children = readFileSync(`/proc/${pid}/task/${pid}/children`, 'latin1').match(/\d+/g) ?? [];
  const read = (id: string) =>
    Number(/VmRSS:\s+(\d+)/.exec(readFileSync(`/proc/${id}/status`, 'latin1'))?.[1] ?? 0);
  return new Map([`${pid}`, ...children].map((id) => [id, read(id) / 1024]));
}

test.skipIf(!HAS_NAMESPACES).each(['spoke', 'site'])(
  'paused transfers of a %s finish intact',
  async (kind) => {
    const network = new WideNetwork();
    onTestFinished(() => network.close());
    const hub = await network.site('hub', { openPort: 443 });
    const shop = await network.site('shop');
    // The kernel would take gigabytes into its own buffers first, which only costs time.
    for (const { shell } of [hub, shop]) {
      shell('for one in rmem wmem; do echo 4096 65536 131072 >/proc/sys/net/ipv4/tcp_$one; done');
    }
    const ofHub = await hub.host.start('-datacenter=hub -wan-address=hub.example.com:443');
    const invitation = await hub.host.output(
      `federation invite ${kind === 'site' ? '-untrusted ' : '-trusted '}shop`,
    );
    const ofShop = await shop.host.start(`-join=${invitation}`);
    // Namespaces do not hide sockets in the file system from this process.
    const exposed = join(hub.host.folder, 'files');
    const reached = join(shop.host.folder, 'files');
    const service = createServer().listen(exposed);
    onTestFinished(() => void service.close());
    await hub.host.output(
      `expose -from=agent -allow=till${kind === 'site' ? '@shop' : ''} files ${exposed}`,
    );
    await shop.host.output(`reach -as=till files.hub ${reached}`);
    const tryCall = () => shop.host.output('troubleshoot call -as=till files.hub');
    await expect.poll(tryCall, { timeout: READY_MS }).toBeTruthy();

    for (const [direction, { child }] of [
      ['downloads', ofShop],
      ['uploads', ofHub],
    ] as const) {
      const before = residentMib(child.pid);
      const all: Transfer[] = [];
      while (all.length < TRANSFERS) {
        const caller = connect(reached);
        const [served] = await once(service, 'connection');
        const transfer =
          direction === 'uploads' ? new Transfer(caller, served) : new Transfer(served, caller);
        await transfer.warmUp();
        all.push(transfer);
      }
      for (const one of all) one.stall();
      await untilStandstill(all);
      const grownMib = Math.max(
        ...Array.from(residentMib(child.pid), ([id, mib]) => mib - (before.get(id) ?? 0)),
      );
      await Promise.all(all.map((one) => one.finish()));
      figure(
        `${TRANSFERS} paused ${direction} of a ${kind}: the receiver grew by ${Math.round(grownMib)} MiB`,
      );
      expect(all.flatMap(({ errors }) => errors)).toEqual([]);
      expect(all.map(({ received }) => received)).toEqual(all.map(({ sent }) => sent));
      expect(grownMib).toBeLessThan(BUDGET_MIB);
    }
  },
);
