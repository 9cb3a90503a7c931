// Real programs on a bad line, in network namespaces: ssh and PostgreSQL go on across an outage after
// which the NAT has another address, and consul-template follows shared keys in a site whose hub is off.

import { execFileSync } from 'node:child_process';
import { existsSync, readFileSync, realpathSync, writeFileSync } from 'node:fs';
import { machine } from 'node:os';
import { dirname, join } from 'node:path';
import { afterEach, describe, expect, test } from 'vitest';
import { HAS_NAMESPACES } from '../fault-lab.ts';
import { debianFiles, goProgram, pathOr, presentPeer } from '../peers/find.ts';
import { figure, killProgram, type Program, pause, until } from '../program.ts';
import { READY_MS } from '../started-nodes.ts';
import { cutUntilNewAddress, type Site, WideNetwork } from '../wide-network.ts';

const OUTAGE_MS = 20_000;
const WHAT = 'ssh and PostgreSQL across an outage';
const [SSH, SSHD, LIBRARIES, POSTGRES] = [
  presentPeer('ssh'),
  debianFiles('openssh-server', 'usr/sbin/sshd'),
  debianFiles('libwrap0', `usr/lib/${machine()}-linux-gnu`),
  presentPeer('postgres'),
].map((peer) => pathOr(WHAT, peer));
const TEMPLATE = pathOr(
  'consul-template in a site',
  goProgram('github.com/hashicorp/consul-template@v0.41.1', 'consul-template'),
);
/** Neither sshd nor PostgreSQL runs as root without an installed package. */
const AS_NOBODY = ['unshare', '--map-user=nobody', '--map-group=nogroup'];

let network: WideNetwork;
afterEach(() => network.close());

async function hubAndShop() {
  network = new WideNetwork();
  const [hub, shop] = [await network.site('hub', { openPort: 443 }), await network.site('shop')];
  const ofHub = await hub.host.start('-datacenter=hub -wan-address=hub.example.com:443');
  const invitation = await hub.host.output('federation invite -untrusted shop');
  return { hub, shop, running: [ofHub, await shop.host.start(`-join=${invitation}`)] };
}

function untilLine({ lines }: Program, text: string): Promise<void> {
  const has = () => lines.some((line) => line.includes(text));
  return until(`the line "${text}"`, READY_MS, has).catch((cause) => {
    throw new Error(lines.slice(-20).join('\n'), { cause });
  });
}

/** Resolves with the path of its socket. It has no port. */
async function startPostgres({ host }: Site, programs: string): Promise<string> {
  const data = join(host.folder, 'postgres');
  await host.launch([...AS_NOBODY, `${programs}/initdb`, '-N', '-Upostgres', '-Atrust', data])
    .ended;
  const server = [`${programs}/postgres`, '-D', data, '-k', host.folder, '-clisten_addresses='];
  await untilLine(host.launch([...AS_NOBODY, ...server]), 'ready to accept connections');
  return join(host.folder, '.s.PGSQL.5432');
}

/** It listens at [::1]:22022. Resolves with the path of the one key that it admits. */
async function startSshd({ host, shell }: Site): Promise<string> {
  const path = (name: string): string => join(host.folder, name);
  for (const key of ['host', 'user'])
    execFileSync('ssh-keygen', ['-q', '-t', 'ed25519', '-N', '', '-f', path(key)]);
  // Only this host's namespace sees the account with a shell.
  writeFileSync(path('passwd'), `nobody:*:65534:65534::${host.folder}:/bin/sh\n`);
  shell(`mount --bind ${path('passwd')} /etc/passwd`);
  const settings = [
    ...['ListenAddress=[::1]:22022', 'PidFile=none', 'StrictModes=no', 'PasswordAuthentication=no'],
    ...[`HostKey=${path('host')}`, `AuthorizedKeysFile=${path('user.pub')}`],
  ].map((one) => `-o${one}`);
  const sshd = ['env', `LD_LIBRARY_PATH=${LIBRARIES}`, `${SSHD}`, '-D', '-e', '-f', '/dev/null'];
  await untilLine(host.launch([...AS_NOBODY, ...sshd, ...settings]), 'Server listening');
  return path('user');
}

/** Starts a client until it prints `begun`, which it does only when its call has got through. */
async function begun({ host }: Site, script: string): Promise<Program> {
  const client = host.launch(['sh', '-c', script]);
  await untilLine(client, 'begun');
  return client;
}

const awaits = (file: string): string => `until [ -e ${file} ]; do sleep 0.1; done`;

describe.skipIf(!HAS_NAMESPACES)('in namespaces', () => {
  test.skipIf(!SSH || !SSHD || !LIBRARIES || !POSTGRES)(WHAT, async () => {
    const { hub, shop } = await hubAndShop();
    const plant = await network.site('plant');
    await plant.host.start(`-join=${await hub.host.output('federation invite -trusted plant')}`);
    const programs = dirname(realpathSync(POSTGRES ?? ''));
    const socket = await startPostgres(hub, programs);
    await hub.host.output(`expose -allow=till,till@shop -from=agent stock ${socket}`);
    const [isCut, isBack] = [join(hub.host.folder, 'cut'), join(hub.host.folder, 'back')];
    const psql = (folder: string) =>
      `${programs}/psql -XAtq -vON_ERROR_STOP=1 -Upostgres -h${folder}`;
    hub.shell(`${psql(hub.host.folder)} -c 'create table sales (place text, step int)'`);

    const clients: Program[] = [];
    for (const [at, [name, far]] of Object.entries({ shop, plant }).entries()) {
      const key = await startSshd(far);
      await far.host.output(
        `expose -allow=office${far === shop ? '@hub' : ''} -from=::1 ssh-${name} [::1]:22022`,
      );
      await hub.host.output(`reach -as=office ssh-${name}.${name} ${2200 + at}`);
      await far.host.output(`reach -as=till stock.hub ${far.host.folder}/.s.PGSQL.5432`);
      const options = '-oBatchMode=yes -oStrictHostKeyChecking=no -oUserKnownHostsFile=known';
      const ssh = `${SSH} -q -F none ${options} -i ${key} -p ${2200 + at} nobody@127.0.0.1`;
      const typed = `echo begun; ${awaits(isCut)}; seq 300000; ${awaits(isBack)}; echo ended`;
      clients.push(
        await begun(
          hub,
          `until ${ssh} true; do sleep 0.2; done; (${typed}) | ${ssh} 'read first; echo $first; cksum'`,
        ),
      );
      const insert = (step: number) => `-c "insert into sales values ('${name}', ${step})"`;
      const steps = [
        `-c begin ${insert(1)} -c "select 'begun'" -c '\\! ${awaits(isCut)}'`,
        `${insert(2)} -c '\\! ${awaits(isBack)}' ${insert(3)} -c commit`,
      ].join(' ');
      const own = psql(far.host.folder);
      clients.push(await begun(far, `until ${own} -c select; do sleep 0.2; done; ${own} ${steps}`));
    }
    expect(await shop.host.output('troubleshoot call')).not.toContain('FAILS');

    const ends = [shop, plant].map((far) => cutUntilNewAddress(far, hub));
    writeFileSync(isCut, '');
    await pause(OUTAGE_MS);
    const sales = () =>
      hub.shell(`${psql(hub.host.folder)} -c 'select * from sales order by 1, 2'`);
    expect(sales()).toBe('');
    const [address] = ends.map((end) => end());
    const backMs = Date.now();
    writeFileSync(isBack, '');
    for (const { ended, lines } of clients) expect((await ended).code, lines.join('\n')).toBe(0);
    figure(`all four sessions have ended well ${Date.now() - backMs} ms after the outage`);
    const sum = hub.shell('(seq 300000; echo ended) | cksum').trim();
    expect([clients[0]?.lines.at(-1), clients[2]?.lines.at(-1)]).toEqual([sum, sum]);
    expect(sales()).toBe('plant|1\nplant|2\nplant|3\nshop|1\nshop|2\nshop|3\n');
    expect(hub.shell('ss -Htn state established sport = :443')).toContain(address);
  });

  test.skipIf(!TEMPLATE)('a site restarts without its hub, and serves keys and calls', async () => {
    const { hub, shop, running } = await hubAndShop();
    const [own, page] = [join(shop.host.folder, 'menu.sock'), join(shop.host.folder, 'page')];
    const menu = `http.createServer((_, reply) => reply.end('tea')).listen('${own}')`;
    shop.host.launch([process.execPath, '-e', menu]);
    await shop.host.output(`expose -from=agent -allow=till menu ${own}`);
    await shop.host.output(`reach -as=till menu ${shop.host.folder}/till.sock`);
    await hub.host.output('kv put prices/milk 1');
    await hub.host.output('kv share prices/ shop');

    await Promise.all(running.map(killProgram));
    const beganMs = Date.now();
    await shop.host.start('');
    const call = `curl -s -m 5 --unix-socket ${shop.host.folder}/till.sock http://menu/ || true`;
    await until('a call within the site', READY_MS, () => shop.shell(call) === 'tea');
    figure(`from the restart to its first own call: ${Date.now() - beganMs} ms`);
    expect(await shop.host.output('expose')).toMatch(/menu\.sock +\d+ +listening/);
    expect((await shop.host.run('kv put prices/milk 0')).stderr).toContain('read-only replica');
    expect(await shop.host.output('kv shares')).toMatch(/prices\/ +hub +shop +failing/);

    const template = '{{ range ls "prices/" }}{{ .Key }}={{ .Value }};{{ end }}';
    writeFileSync(`${page}.tpl`, template);
    shop.host.launch([
      ...[`${TEMPLATE}`, '-consul-addr=127.0.0.1:8500', `-template=${page}.tpl:${page}`],
      `-consul-token=${shop.host.managementToken()}`,
    ]);
    const shows = (text: string) =>
      until(
        `the page ${text}`,
        READY_MS,
        () => existsSync(page) && readFileSync(page, 'utf8') === text,
      );
    await shows('milk=1;');
    await hub.host.start('');
    await hub.host.output('kv put prices/tea 2');
    await shows('milk=1;tea=2;');
    await hub.host.output('kv delete prices/milk');
    await shows('tea=2;');
  });
});
