/**
 * Goal: no ordinary task needs a visit to a shop. The manual's page works as printed, with three sites
 * behind NAT, OpenSSH and Ansible, and what it says of a site and a spoke of 1.0.0 is true.
 */

import { execFileSync } from 'node:child_process';
import { cpSync, readFileSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { expect, onTestFinished, test } from 'vitest';
import { MOBIUS_VERSION } from '../../../src/base/version.ts';
import { ROOT } from '../../support/bundle.ts';
import { earlierMobiusPeer, RELEASE_1_0_0 } from '../earlier-builds.ts';

import { stepsOf } from '../manual-pages.ts';
import { pathOr, presentPeer } from '../peers/find.ts';
import { killProgram, NETWORK, temporaryFolder } from '../program.ts';
import { Hosts } from '../started-nodes.ts';
import { WholeHost } from '../whole-hosts.ts';
import { WideNetwork } from '../wide-network.ts';
import { copyAsRelease } from './supervised.ts';

const SHOPS = ['shop-1', 'shop-2', 'shop-3'];
const LATER = '9.9.9';
const SLOW = { timeout: 180_000, interval: 1_000 };

const hasAll = ['nft', 'ssh', 'sshd', 'ansible'].every((program) =>
  pathOr('the page on shops', presentPeer(program)),
);
const earlier = pathOr('a site and a spoke of 1.0.0', earlierMobiusPeer(RELEASE_1_0_0));

/** Writes the file that `npm pack` would, for this build under the given version. */
function pack(version: string, into: string): void {
  const folder = temporaryFolder();
  const described = JSON.parse(readFileSync(join(ROOT, 'package.json'), 'utf8'));
  copyAsRelease(join(folder.path, 'package/dist'), version);
  const manifest = JSON.stringify({ ...described, version });
  writeFileSync(join(folder.path, 'package/package.json'), manifest);
  execFileSync('tar', ['-czf', join(into, `mobius-${version}.tgz`), '-C', folder.path, 'package']);
  folder.remove();
}

test.skipIf(!hasAll)('the page on shops works as printed', { timeout: 1_800_000 }, async () => {
  const network = new WideNetwork();
  onTestFinished(() => network.close());
  const office = await network.site('hq', { openPort: 8443 });
  office.shell('nft add rule ip site in tcp dport 443 accept');
  const hub = await WholeHost.boot('hq-1', office, 'hub');
  const hosts = new Map([['hq-1', hub]]);
  for (const name of SHOPS)
    hosts.set(name, await WholeHost.boot(name, await network.site(name), 'shop'));
  for (const version of [MOBIUS_VERSION, LATER]) pack(version, hub.home);
  const present = `mobius-${MOBIUS_VERSION}.tgz`;
  for (const host of hosts.values()) {
    if (host !== hub) cpSync(join(hub.home, present), join(host.home, present));
    await host.output(`npm install -g ./${present}`);
  }

  const started = new Set<string>();
  for (const step of stepsOf('operate/maintain-shops.md')) {
    const host = step.kind === 'command' ? hosts.get(step.host) : undefined;
    if (step.kind === 'loss' || host === undefined) throw new Error('the page has an unknown host');
    expect(started, `${step.place} needs a visit`).not.toContain(step.host);
    if (host !== hub) cpSync(join(hub.home, 'for-shops'), host.home, { recursive: true });
    await host.follow(step);
    if (host !== hub && step.commands.startsWith('mobius start')) started.add(step.host);
  }

  expect(await hub.output('ss -Hltn sport = :8443')).toBe('');
  for (const name of SHOPS) {
    const plan = await hub.output(`mobius operator restart -plan -datacenter=${name}`);
    expect(plan).toContain(LATER);
  }
});

test.skipIf(!earlier)('a site and a spoke of 1.0.0 are reached, and follow a move', async () => {
  const hosts = new Hosts();
  onTestFinished(() => hosts.close());
  const [at, echoPort] = [(last: number) => `${NETWORK}.98.${last}`, 32_000 + (process.pid % 700)];
  const hub = hosts.host('hq-1');
  const old = (name: string) => hosts.host(name, [], [process.execPath, earlier as string]);
  const [shop, kiosk, plant] = [old('shop'), old('kiosk'), old('plant')];
  hub.launch([process.execPath, '-e', `net.createServer((s) => s.pipe(s)).listen(${echoPort})`]);
  let node = await hub.start(`-datacenter=hq -node=hq-1 -address=${at(1)} -wan-address=${at(1)}`);
  const join = async (host: typeof hub, what: string, last: number) =>
    host.start(`-join=${await hub.output(`federation invite ${what}`)} -address=${at(last)}`);
  const running = [await join(shop, '-untrusted shop', 2), await join(plant, 'plant', 3)];
  const off = await join(kiosk, '-untrusted kiosk', 4);
  const exposes = async () => (await shop.run(`expose -allow=admin@hq ssh ${echoPort}`)).code;
  await expect.poll(exposes, SLOW).toBe(0);
  const echoes = async () => (await hub.run('reach -stdio -as=admin ssh.shop', 'hello')).stdout;
  await expect.poll(echoes, SLOW).toBe('hello');
  const reload = await hub.run('reload -datacenter=shop');
  expect([reload.code, reload.stderr]).toEqual([1, expect.stringContaining('1.0.0')]);

  for (const program of [off, node]) await killProgram(program);
  node = await hub.start(`-wan-address=${at(1)}:9443`);
  const states = async () => {
    const [move] = JSON.parse((await hub.run('federation former-addresses -json')).stdout || '[]');
    return move?.Followers.map((one: Record<string, string>) => `${one['Name']} ${one['State']}`);
  };
  await expect.poll(states, SLOW).toEqual(['plant stored', 'kiosk unconfirmed', 'shop stored']);
  running.push(await kiosk.start(''));
  await expect.poll(states, SLOW).toEqual(['plant stored', 'kiosk stored', 'shop stored']);
  await hub.output(`federation retire-address ${at(1)}:8443`);

  for (const program of [...running, node]) await killProgram(program);
  for (const host of [hub, shop, kiosk, plant]) await host.start('');
  await expect.poll(echoes, SLOW).toBe('hello');
  for (const place of ['kiosk', 'plant']) {
    await expect
      .poll(async () => (await hub.run(`catalog nodes -datacenter=${place}`)).code, SLOW)
      .toBe(0);
  }
});
