// A primary that an earlier release has set up is upgraded, and rotates its secrets beside a
// datacenter of that release and one of Consul. Then that datacenter is upgraded and rotates too.

import { readFileSync } from 'node:fs';
import { join } from 'node:path';
import { afterAll, expect, test } from 'vitest';
import { earlierMobiusPeer } from '../earlier-builds.ts';
import { newerConsulPeer, pathOr } from '../peers/find.ts';
import { killProgram, NETWORK, until } from '../program.ts';
import { type Host, Hosts, READY_MS, untilReaches } from '../started-nodes.ts';

const [EAST, WEST, NORTH] = [`${NETWORK}.65.1`, `${NETWORK}.66.1`, `${NETWORK}.67.1`];
const place = (address: string): string => `-address=${address} -wan-address=${address}:8443`;
const ROTATE = 'federation rotate -yes -gossip-key -tokens -agent-ca';
const consul = pathOr('a rotation beside Consul', newerConsulPeer()) ?? '';
const earlier = pathOr('a rotation beside an earlier release', earlierMobiusPeer('58d3023a')) ?? '';

const hosts = new Hosts();
afterAll(() => hosts.close());

const file = (host: Host, name: string): string =>
  readFileSync(join(host.folder, 'mobius-data', name), 'utf8');

test.skipIf(consul === '' || earlier === '')(
  'all go on reaching each other',
  async () => {
    const [east, west, north] = [hosts.host('east'), hosts.host('west'), hosts.host('north')];
    const startEarlier = async (host: Host, flags: string) => {
      const program = host.launch([
        process.execPath,
        earlier,
        ...`start ${flags}`.trim().split(' '),
      ]);
      await until('the start', READY_MS, () => program.lines.join().includes('"msg":"ready"'));
      return program;
    };
    const allReach = async (): Promise<void> => {
      for (const from of [EAST, WEST, NORTH]) {
        for (const to of ['east', 'west', 'north'])
          await untilReaches(from, to, east.managementToken());
      }
    };
    const oldEast = await startEarlier(east, `-datacenter=east -node=e ${place(EAST)}`);
    const invitation = await east.output('federation invite -trusted north');
    const oldNorth = await startEarlier(north, `-join=${invitation} -node=n ${place(NORTH)}`);
    await Promise.all([oldEast, oldNorth].map(killProgram));
    let [ofEast, ofNorth] = await Promise.all([east.start(''), north.start('')]);
    const steps = await east.output('federation invite -for-consul=../west west');
    const agent = (/consul (agent .*)/.exec(steps)?.[1] ?? '').replace('IP', WEST).split(' ');
    west.launch([consul, ...agent, `-client=${WEST}`, '-hcl=disable_update_check=true']);
    await untilReaches(WEST, 'east', east.managementToken());
    const gateway = (/mobius (connect gateway .*)/.exec(steps)?.[1] ?? '').replace(
      /IP|HOST/g,
      WEST,
    );
    west.background(`${gateway} -http-addr=${WEST}:8500`);
    await allReach();

    await until('north on record', READY_MS, async () =>
      (await east.run('federation rotate -plan')).stdout.includes('of east, north get new tokens'),
    );
    const [oldKeys, oldAuthority] = [
      file(east, 'serf/local.keyring'),
      file(east, 'federation/ca.pem'),
    ];
    const printed = await east.output(ROTATE);
    expect(printed).not.toContain('authority of north:');
    expect(printed).toContain('The tokens and the certificate authority of west:');
    expect(printed).not.toContain('did not confirm');
    const ring = file(east, 'serf/local.keyring');
    expect(ring).not.toBe(oldKeys);
    for (const pool of ['local', 'remote']) {
      expect(file(north, `serf/${pool}.keyring`)).toBe(ring);
      expect(readFileSync(join(west.folder, `data/serf/${pool}.keyring`), 'utf8')).toContain(
        JSON.parse(ring)[0],
      );
    }
    await until(
      'the trust of north',
      READY_MS,
      () => !file(north, 'federation/trusted-cas.pem').includes(oldAuthority),
    );
    // New connections, with the new certificate.
    await killProgram(ofEast);
    ofEast = await east.start('');
    await allReach();

    await killProgram(ofNorth);
    ofNorth = await north.start('');
    await allReach();
    await Promise.all([ofEast, ofNorth].map(killProgram));
    await Promise.all([east.start(''), north.start('')]);
    await allReach();
  },
  10 * READY_MS,
);
