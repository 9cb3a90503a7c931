// Untrusted sites in a federation in which a release without sites leads a datacenter.

import { afterAll, expect, test } from 'vitest';
import { earlierMobiusPeer } from '../earlier-builds.ts';
import { pathOr } from '../peers/find.ts';
import { killProgram, NETWORK, until } from '../program.ts';
import { Hosts, READY_MS } from '../started-nodes.ts';

const earlier = pathOr('sites under an earlier release', earlierMobiusPeer('18dcdde0')) ?? '';
const hosts = new Hosts();
afterAll(() => hosts.close());

const WAIT = { timeout: READY_MS, interval: 500 };
const place = (at: number) => `-address=${NETWORK}.67.${at} -wan-address=${NETWORK}.67.${at}:8443`;

test.skipIf(!earlier)(
  'sites outlast an earlier leader, and hold up no rotation',
  { timeout: 8 * READY_MS },
  async () => {
    const [hub, west, shop] = [hosts.host('hub'), hosts.host('west'), hosts.host('shop')];
    const startEarlier = async (host: typeof hub) => {
      const program = host.launch([process.execPath, earlier, 'start']);
      await until('the earlier release', READY_MS, () =>
        program.lines.join().includes('"msg":"ready"'),
      );
      return program;
    };
    const rotate = async (host: typeof hub) => {
      const isHealthy = async () => (await host.run('federation status')).code === 0;
      await expect.poll(isHealthy, WAIT).toBe(true);
      const said = await host.output('federation rotate -yes -gossip-key');
      expect(said).not.toMatch(/not confirmed|not heard/);
    };
    const ofHub = await hub.start(`-datacenter=hub -node=hub-1 ${place(1)}`);
    const invitation = await hub.output('federation invite -trusted west');
    const ofWest = await west.start(`-node=west-1 -join=${invitation} ${place(2)}`);
    const ofSite = await hub.output('federation invite -untrusted shop');
    await shop.start(`-node=shop-1 -join=${ofSite} -address=${NETWORK}.67.3`);

    await killProgram(ofWest);
    const earlierWest = await startEarlier(west);
    await rotate(hub);

    await killProgram(ofHub);
    const earlierHub = await startEarlier(hub);
    await rotate(hub);

    for (const program of [earlierWest, earlierHub]) await killProgram(program);
    await hub.start('');
    await expect.poll(() => hub.output('federation sites'), WAIT).toMatch(/shop +hub +online/);
  },
);
