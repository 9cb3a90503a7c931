// An owner and a keeper of which one is of an earlier release. Either way, the newest copy is on two
// servers of the keeper, and the owner is restored when one of them is off.

import { copyFileSync, existsSync, readdirSync } from 'node:fs';
import { join } from 'node:path';
import { expect, onTestFinished, test } from 'vitest';
import { earlierMobiusPeer } from '../earlier-builds.ts';
import { pathOr } from '../peers/find.ts';
import { BUNDLE, figure, killProgram, NETWORK, until } from '../program.ts';
import { type Host, Hosts, READY_MS, untilReaches } from '../started-nodes.ts';

const earlier = pathOr('keepers and owners of two releases', earlierMobiusPeer('18dcdde0'));
const WAIT = { timeout: READY_MS, interval: 500 };

async function start(host: Host, program: string, flags: string) {
  const started = host.launch([process.execPath, program, 'start', ...flags.split(' ')]);
  await until(`start ${flags}`, READY_MS, () =>
    started.lines.some((line) => line.includes('"msg":"ready"')),
  );
  return started;
}

function keptBy(host: Host): readonly string[] {
  const path = join(host.folder, 'mobius-data/backups/kept/west');
  return existsSync(path) ? readdirSync(path).filter((name) => name.endsWith('.age')) : [];
}

test.skipIf(earlier === null).for(['keeper', 'owner'] as const)(
  'the %s is of an earlier release',
  { timeout: 8 * READY_MS },
  async (old) => {
    const hosts = new Hosts();
    onTestFinished(() => hosts.close());
    const programOf = (role: typeof old) => (role === old ? (earlier ?? '') : BUNDLE);
    const at = (last: number) => `${NETWORK}.${old === 'keeper' ? 86 : 87}.${last}`;
    const place = (last: number) => `-address=${at(last)} -wan-address=${at(last)}:8443`;
    const [east, west, bare] = [hosts.host('east-1'), hosts.host('west-1'), hosts.host('bare')];
    await start(east, programOf('keeper'), `-datacenter=east -node=east-1 ${place(1)}`);
    const others = [];
    for (const number of [2, 3]) {
      const [name, host] = [`east-${number}`, hosts.host(`east-${number}`)];
      const invitation = await east.output(`federation invite -server ${name}`);
      const flags = `-join=${invitation} -address=${at(number)}`;
      others.push({ name, host, program: await start(host, programOf('keeper'), flags) });
    }
    const invitation = await east.output('federation invite -trusted west');
    const owner = await start(west, programOf('owner'), `-join=${invitation} ${place(10)}`);
    const token = east.managementToken();
    await untilReaches(at(10), 'east', token);
    const asAdmin = `-data-dir=mobius-data -token=${token}`;
    await expect
      .poll(() => west.output(`members -wan ${asAdmin}`), WAIT)
      .toMatch(/east-2.*east-3/s);
    await west.output(`backup to ${asAdmin} east`);
    await west.output(`kv put ${asAdmin} greeting newest`);
    const said = await west.output(`backup now ${asAdmin}`);
    figure(said);
    expect(said).not.toContain('only east');
    const name = /west-\S+\.age/.exec(said)?.[0] ?? '';
    const holders = [east, ...others.map(({ host }) => host)].map(keptBy);
    expect(holders.filter((names) => names.includes(name)).length).toBeGreaterThanOrEqual(2);
    figure(await east.output('backup list'));

    const off = others.find(({ host }) => keptBy(host).includes(name));
    if (off === undefined) throw new Error('no other server has the copy');
    await Promise.all([killProgram(owner), killProgram(off.program)]);
    await expect.poll(async () => (await east.run('catalog nodes')).code, WAIT).toBe(0);
    copyFileSync(join(west.folder, 'recovery.key'), join(bare.folder, 'recovery.key'));
    let flags = `-restore=east@${at(1)}:8443`;
    if (old === 'owner') {
      const { stderr } = await bare.run(`start ${flags} ${place(11)}`);
      figure(stderr);
      expect(stderr).toContain(`may be on the server ${off.name}`);
      flags = /-restore=\S+\.age/.exec(stderr)?.[0] ?? '';
    }
    await bare.start(`${flags} ${place(11)}`);
    expect(await bare.output('kv get greeting')).toBe('newest');
  },
);
