/**
 * Goal: no ordinary task needs a visit to a shop. The manual's pages on shops and on the move of a hub
 * work as printed, with sites behind NAT, OpenSSH and Ansible. What they say of 1.0.0 is true.
 */

import { execFileSync } from 'node:child_process';
import { cpSync, readFileSync, writeFileSync } from 'node:fs';
import { dirname, join } from 'node:path';
import { expect, onTestFinished, test } from 'vitest';
import { MOBIUS_VERSION } from '../../../src/base/version.ts';
import { ROOT } from '../../support/bundle.ts';
import { earlierMobiusPeer, RELEASE_1_0_0 } from '../earlier-builds.ts';

import { stepsOf } from '../manual-pages.ts';
import { pathOr, presentPeer } from '../peers/find.ts';
import { temporaryFolder } from '../program.ts';
import { WholeHost } from '../whole-hosts.ts';
import { type Site, WideNetwork } from '../wide-network.ts';
import { copyAsRelease } from './supervised.ts';

const SHOPS = ['shop-1', 'shop-2', 'shop-3'];
const LATER = '9.9.9';
const START_HUB =
  'mobius start -datacenter=hq -node=hq-1 -wan-address=hq.example.com:8443 -gateway-address=0.0.0.0  # keeps running';
const LONG = { timeout: 1_800_000 };

const hasAll = ['nft', 'ssh', 'sshd', 'ansible'].every((program) =>
  pathOr('the page on shops', presentPeer(program)),
);
const earlier = pathOr('sites of 1.0.0', earlierMobiusPeer(RELEASE_1_0_0));

/** Writes the file that `npm pack` would: for the build in `dist`, or for this one under that version. */
function pack(version: string, into: string, dist?: string): void {
  const folder = temporaryFolder();
  const described = JSON.parse(readFileSync(join(ROOT, 'package.json'), 'utf8'));
  if (dist === undefined) copyAsRelease(join(folder.path, 'package/dist'), version);
  else cpSync(dist, join(folder.path, 'package/dist'), { recursive: true });
  const manifest = JSON.stringify({ ...described, version });
  writeFileSync(join(folder.path, 'package/package.json'), manifest);
  execFileSync('tar', ['-czf', join(into, `mobius-${version}.tgz`), '-C', folder.path, 'package']);
  folder.remove();
}

/**
 * Boots `hq-1`, which accepts the ports 8443 and 443, and hosts that accept nothing. Each has installed
 * the build in `dist`, or else this one. The home of `hq-1` has the file of the later release.
 */
async function bootHosts(names: readonly string[], hubKind: 'hub' | 'shop', dist?: string) {
  const network = new WideNetwork();
  onTestFinished(() => network.close());
  const office = await network.site('hq', { openPort: 8443 });
  office.shell('nft add rule ip site in tcp dport 443 accept');
  const hub = await WholeHost.boot('hq-1', office, hubKind);
  const [hosts, sites] = [new Map([['hq-1', hub]]), new Map<string, Site>()];
  for (const name of names) {
    const site = await network.site(name);
    sites.set(name, site);
    hosts.set(name, await WholeHost.boot(name, site, 'shop'));
  }
  pack(MOBIUS_VERSION, hub.home, dist);
  pack(LATER, hub.home);
  const first = `mobius-${MOBIUS_VERSION}.tgz`;
  for (const host of hosts.values()) {
    if (host !== hub) cpSync(join(hub.home, first), join(host.home, first));
    await host.output(`npm install -g ./${first}`);
  }
  const hostNamed = (name: string) => hosts.get(name) ?? expect.fail(`there is no host ${name}`);
  return { hub, hostNamed, sites };
}

function commandsOf(page: string) {
  return stepsOf(page).map((step) => (step.kind === 'command' ? step : expect.fail('a lost host')));
}

test.skipIf(!hasAll)('the page on shops works as printed', LONG, async () => {
  const { hub, hostNamed } = await bootHosts(SHOPS, 'hub');
  const started = new Set<string>();
  for (const step of commandsOf('operate/maintain-shops.md')) {
    const host = hostNamed(step.host);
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

test.skipIf(!hasAll)('the page on the move of a hub works as printed', LONG, async () => {
  const places = { plant: '-trusted', kiosk: '-untrusted', shop: '-untrusted' };
  const { hub, hostNamed } = await bootHosts(Object.keys(places), 'hub');
  await hub.run(START_HUB);
  for (const [name, flag] of Object.entries(places)) {
    await hub.run(`mobius federation invite ${flag} ${name} > invitation`);
    cpSync(join(hub.home, 'invitation'), join(hostNamed(name).home, 'invitation'));
    await hostNamed(name).run('mobius start -join=@invitation  # keeps running');
    await hub.run(`mobius catalog nodes -datacenter=${name} | cut -d' ' -f1`, name);
  }
  await hub.run('mobius federation invite -untrusted late > late.invitation');
  await hostNamed('kiosk').stopNode();

  for (const step of commandsOf('operate/move-a-hub.md')) await hostNamed(step.host).follow(step);

  await hub.run('ss -Hltn sport = :8443 | wc -l', '0');
  // A node that is ready has published its move, also if that follows another one.
  for (const [from, to] of [
    [443, 8443],
    [8443, 9443],
  ]) {
    await hub.run(`mobius start -wan-address=hq.example.com:${to}  # after Ctrl-C; keeps running`);
    expect(await hub.output('mobius federation former-addresses')).toContain(
      `from hq.example.com:${from} to hq.example.com:${to}.`,
    );
  }
});

test.skipIf(!hasAll || !earlier)(
  'the first upgrade from 1.0.0 goes as the manual says',
  LONG,
  async () => {
    const names = ['shop-1', 'shop-2'];
    const { hub, hostNamed, sites } = await bootHosts(names, 'shop', dirname(`${earlier}`));
    const [withSsh, without] = [hostNamed('shop-1'), hostNamed('shop-2')];
    const later = `mobius-${LATER}.tgz`;
    const reach = 'reach "sshd.hq" { as = "till", port = 15432 }\n';
    const call = ['timeout 5 head -c 7 < /dev/tcp/127.0.0.1/15432; echo', 'SSH-2.0'] as const;
    const start = (name: string) =>
      `mobius start -join=@${name}.invitation -address=10.1.0.11 -config-file=shop.hcl  # keeps running`;

    await hub.run(START_HUB);
    writeFileSync(
      join(hub.home, 'fleet.hcl'),
      `hub = "hq"\ngroup "shops" { sites = ${JSON.stringify(names)} }\nservice "sshd" { allow = ["till@shop-*"] }\n`,
    );
    await hub.run('mobius expose sshd 22; mobius apply -yes -invitations=for-shops fleet.hcl');
    await hub.run("ssh-keygen -q -t ed25519 -N '' -f ~/.ssh/id_ed25519");
    cpSync(join(hub.home, '.ssh/id_ed25519.pub'), join(withSsh.home, '.ssh/authorized_keys'));
    writeFileSync(
      join(withSsh.home, 'shop.hcl'),
      `${reach}expose "ssh" { to = 22, allow = ["admin@hq"] }\n`,
    );
    writeFileSync(join(without.home, 'shop.hcl'), reach);
    for (const name of names) {
      cpSync(join(hub.home, 'for-shops'), hostNamed(name).home, { recursive: true });
      await hostNamed(name).run(start(name));
    }
    for (const name of names) await hostNamed(name).run(...call);

    // The hub goes first, and can then name the shops, but not restart them.
    await hub.run(`npm install -g ./${later}; mobius start -plan; mobius operator restart -yes`);
    await hub.run("mobius operator restart -yes -group=shops | grep -c 'shop-.* is too old'", '2');
    for (const name of names) await hostNamed(name).run(...call);

    const proxy = commandsOf('operate/maintain-shops.md').find(({ commands }) =>
      commands.includes('ProxyCommand'),
    );
    await hub.run(proxy?.commands ?? 'false');
    await hub.run('ssh shop-1 hostname', 'shop-1');
    const prepare = `npm install -g ./${later} && mobius start -plan -config-file=shop.hcl`;
    await hub.run(`scp ${later} shop-1: && ssh shop-1 '${prepare}'`);
    // The restart ends this session.
    await hub.run('ssh shop-1 mobius operator restart -yes || [ $? = 255 ]');
    cpSync(join(hub.home, later), join(without.home, later));
    await without.run(`${prepare} && mobius operator restart -yes`);
    await hub.run("mobius operator restart -plan -group=shops | grep -c 'shop-.*up to date'", '2');
    for (const name of names) {
      await hub.run(
        `mobius reload -datacenter=${name}`,
        `Configuration reload triggered on ${name}`,
      );
      await hostNamed(name).run(...call);
    }

    // The shop boots behind a new router, with the flags that it has always had.
    await withSsh.stopNode();
    sites.get('shop-1')?.shell(`ip address flush dev eth0
    ip address add 203.0.113.102/24 dev eth0; ip address add 192.168.7.20/24 dev eth0
    nft flush chain ip site nat`);
    await withSsh.run(start('shop-1'));
    await withSsh.run(...call);
    await hub.run('ssh shop-1 hostname', 'shop-1');
  },
);
