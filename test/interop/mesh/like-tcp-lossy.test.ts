/**
 * Goal: plain TCP is also the judge of calls that spread over subflows. The scripts of `like-tcp.test.ts`
 * run through the tunnels of a spoke and two sites, on a line that loses packets.
 */

import { afterAll, beforeAll, describe, expect, test } from 'vitest';
import { HAS_NAMESPACES } from '../fault-lab.ts';
import { goPeer, pathOr } from '../peers/find.ts';
import { pause, until } from '../program.ts';
import { COUNT, FIRST_SEED, JudgedLab } from './like-tcp/lab.ts';

const LINE = pathOr('calls on a lossy line', goPeer('far-line'));
const LOOK_MS = 1_000;

/** Sends what passes between gateways through the line, and nothing else. Every Linux has Reno, which yields to loss. */
const ROUTES = `cd /proc/sys/net/ipv4; echo reno >tcp_congestion_control; echo 0 >conf/all/rp_filter
  for device in near far; do
    ip link set $device up txqueuelen 5000
    echo 1 >conf/$device/route_localnet; echo 1 >conf/$device/accept_local; echo 0 >conf/$device/rp_filter
  done
  ip route add default dev near src 127.0.0.1 table 9
  ip rule add priority 9 lookup local; ip rule del priority 0
  for end in sport dport; do ip rule add priority 1 iif lo ipproto tcp $end 8443 lookup 9; done`;

describe.skipIf(!HAS_NAMESPACES || LINE === null)('a call beside plain TCP on a lossy line', () => {
  const lab = new JudgedLab();
  const countAtHub = async (): Promise<number> =>
    Number(await lab.run('sh', '-c', 'ss -tH state established src 127.0.1.1:8443 | wc -l'));

  beforeAll(async () => {
    await lab.openNetwork();
    const { lines } = lab
      .host('line')
      .launch([LINE ?? '', '-delay=40ms', '-loss=0.02', 'near', 'far']);
    await until('the line', 10_000, () => lines.includes('ready'));
    await lab.run('sh', '-ec', ROUTES);
    await lab.startPlaces();
  }, 400_000);

  afterAll(() => lab.close());

  test.for(['shared', 'own'].map((kind, at) => ({ kind, firstSeed: FIRST_SEED + at * COUNT })))(
    'differs in nothing on a $kind connection, and its subflows close afterwards',
    { timeout: 300_000 + 2_000 * COUNT },
    async (one) => {
      const idle = await countAtHub();
      const judging = lab.judge({ ...one, largestBytes: 1_000_000 }, [
        'spoke',
        'shop',
        'hub',
        'depot',
      ]);
      let most = 0;
      do most = Math.max(most, await countAtHub());
      while (
        // Subflows last for seconds, and only their peak is of interest.
        (await Promise.race([judging, pause(LOOK_MS)])) === undefined
      );
      expect(most).toBeGreaterThanOrEqual(idle + 4);
      await until('the end of the subflows', 60_000, async () => (await countAtHub()) <= idle);
    },
  );
});
