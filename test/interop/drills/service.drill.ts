// The Debian package and `service install`, on a minimal Debian without Node under a real systemd.
// The tests follow one host from its first start to the purge, and depend on their order.

import { execFileSync, spawnSync } from 'node:child_process';
import { copyFileSync, readdirSync, readFileSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { afterAll, beforeAll, describe, expect, test } from 'vitest';
import { openNamespaces } from '../fault-lab.ts';
import { packagesIn } from '../packaged.ts';
import { debianSystemPeer, pathOr, presentPeer } from '../peers/find.ts';
import { figure, killProgram, type Program, pause, temporaryFolder, until } from '../program.ts';
import { type Host, Hosts, READY_MS } from '../started-nodes.ts';
import { HOST_ADDRESS, OUTSIDE_ADDRESS, SystemdHost } from '../systemd-host.ts';

const debian = pathOr('the service under systemd', debianSystemPeer());
const lintian = pathOr("Debian's rules for packages", presentPeer('lintian'));
const INSTALL = 'mobius service install -join=@shop.invitation';

describe.skipIf(!debian)('a host with systemd', () => {
  const folder = temporaryFolder();
  const hosts = new Hosts();
  let [archive, invitation, token] = ['', '', ''];
  let holder: Program;
  let hub: Host;
  let shop: SystemdHost;

  const pid = () => shop.output('systemctl show --value -p MainPID mobius');
  const unit = () => shop.output('systemctl cat mobius');
  const withToken = (line: string) => shop.output(`CONSUL_HTTP_TOKEN=${token} mobius ${line}`);
  /** Also from the hub, so that the tunnel is back. */
  const untilServes = (): Promise<void> =>
    until('the key of the shop', READY_MS, async () => {
      await pause(500);
      return (await hub.run('kv get -datacenter=shop price')).stdout === '3\n';
    });
  const refused = async (line: string, text: RegExp): Promise<void> => {
    const ended = await shop.run(line);
    expect(ended, ended.text).toEqual({ code: 1, text: expect.stringMatching(text) });
  };

  beforeAll(async () => {
    const out = packagesIn(folder.path);
    archive = join(out, readdirSync(out).find((name) => name.endsWith('.deb')) ?? '');
    const namespaces = await openNamespaces(join(folder.path, 'hosts'));
    holder = namespaces.holder;
    shop = new SystemdHost(debian as string, join(folder.path, 'root'));
    await shop.connect(namespaces.enter);
    hub = hosts.host('hub', [...namespaces.enter, 'env', '-C', hosts.host('hub').folder]);
    await hub.start(
      `-datacenter=hub -node=hub-1 -address=${OUTSIDE_ADDRESS} -wan-address=${OUTSIDE_ADDRESS}`,
    );
    [invitation, token] = [
      await hub.output('federation invite -trusted shop'),
      hub.managementToken(),
    ];
    writeFileSync(join(shop.root, 'etc/hostname'), 'shop-1\n');
    writeFileSync(join(shop.root, 'root/shop.invitation'), invitation, { mode: 0o600 });
    copyFileSync(archive, join(shop.root, 'root/mobius_1.deb'));
    await shop.boot();
  }, 900_000);

  afterAll(async () => {
    await shop?.close();
    await hosts.close();
    if (holder) await killProgram(holder);
    folder.remove();
  }, 300_000);

  test.skipIf(!lintian)('lintian finds no error in the package', () => {
    const { status, stdout } = spawnSync(lintian as string, ['--allow-root', archive], {
      encoding: 'utf8',
    });
    figure(`lintian: ${stdout.trim() || 'nothing'}`);
    expect({ status, errors: stdout.match(/^E: .*/gm) }).toEqual({ status: 0, errors: null });
  });

  test('three commands give a joined node', async () => {
    expect((await shop.run('command -v node')).code).not.toBe(0);
    const beganMs = Date.now();
    await shop.output('apt install -y ./mobius_*.deb');
    const installedMs = Date.now();
    const printed = await shop.output(INSTALL);
    const status = await shop.output('mobius federation status');
    figure(
      `joined after ${Date.now() - beganMs} ms, of which apt took ${installedMs - beganMs}\n${printed}\n${status}`,
    );
    expect(printed).toContain('The server shop-1 of shop is ready');
    await withToken('kv put price 3');
    await untilServes();
  });

  test('the node runs as its own user, in a hardened unit without secrets', async () => {
    expect(await shop.output(`ps -o user= -p ${await pid()}`)).toBe('mobius');
    const seen = await shop.output('systemctl cat mobius; ps -efww; cat /etc/mobius/*; journalctl');
    for (const secret of [invitation, token]) expect(seen).not.toContain(secret);
    expect(await shop.output('systemd-analyze verify mobius.service --man=no')).toBe('');
    const rating = await shop.output('systemd-analyze security mobius | tail -1');
    figure(rating);
    expect(Number(/: (\d+\.\d)/.exec(rating)?.[1])).toBeLessThan(2.5);
  });

  test('the unit allows child processes of the executable, and checks that run programs', async () => {
    const check = {
      name: 'child',
      args: ['/bin/sh', '-c', 'exec /proc/$PPID/exe version'],
      interval: '1s',
      token,
    };
    const settings = { enable_local_script_checks: true, check };
    writeFileSync(join(shop.root, 'etc/mobius/a $b%n.json'), JSON.stringify(settings), {
      mode: 0o644,
    });
    await shop.output(`cd /etc/mobius && mobius service install -dns -config-file='a $b%n.json'`);
    await until('the output of the check', READY_MS, async () =>
      (await withToken('watch -type=checks -state=passing')).includes('Speaks as Consul'),
    );
  });

  test('commands find the node from any directory, if the user may read it', async () => {
    expect(await shop.output('cd /usr && mobius expose')).toBe('This host exposes nothing.');
    expect(await shop.output('runuser -u mobius -- mobius expose')).toBe(
      'This host exposes nothing.',
    );
    await refused(
      'runuser -u nobody -- mobius expose',
      /\/var\/lib\/mobius cannot be read.*Use sudo/,
    );
    await refused('runuser -u nobody -- mobius service uninstall', /Only root/);
  });

  test('the same command again changes nothing, and remembers the flags', async () => {
    const before = [await pid(), await unit()];
    expect(before[1]).toContain('-dns=true');
    expect(await shop.output(INSTALL)).toContain('Nothing has changed');
    expect(await shop.output('mobius service install')).toContain('Nothing has changed');
    await refused('mobius service install -node=other', /cannot take another name/);
    await refused(
      'mobius service install -data-dir=/srv/other',
      /first run "mobius service uninstall"/,
    );
    await refused('mobius service install -config-file=/root/shop.invitation', /could not see/);
    expect([await pid(), await unit()]).toEqual(before);
  });

  test('a change with which the node does not start is taken back', async () => {
    const before = await unit();
    writeFileSync(join(shop.root, 'etc/mobius/bad.json'), '{"no_such_key":1}', { mode: 0o644 });
    await refused(
      'mobius service install -config-file=/etc/mobius/bad.json',
      /no_such_key.*earlier settings/s,
    );
    expect(await unit()).toBe(before);
    await untilServes();
  });

  test('so is an address whose port is taken', async () => {
    const taken = `mobius service install -wan-address=${HOST_ADDRESS}:8300`;
    await refused(taken, /earlier settings/);
    await untilServes();
    expect(await shop.output('cat /var/lib/mobius/federation/node.json')).toContain(
      '"wanAddress": ""',
    );
  });

  test('a new address goes to one start, and may have a port below 1024', async () => {
    const change = `mobius service install -config-file= -wan-address=${HOST_ADDRESS}:443`;
    await shop.output(change);
    expect(await shop.output('ss -Hltn sport = 443')).toContain(HOST_ADDRESS);
    expect(await unit()).not.toMatch(/wan-address|config-file/);
    expect(await shop.output(change)).toContain('Nothing has changed');
    await untilServes();
  });

  test('it returns after kill -9, and after a reboot', async () => {
    const killed = await pid();
    await shop.output(`kill -9 ${killed}`);
    await untilServes();
    expect(await pid()).not.toBe(killed);
    await shop.powerOff();
    await shop.boot();
    await untilServes();
  });

  test('an upgrade of the package restarts nothing; operator restart then runs the new file', async () => {
    const files = join(folder.path, 'later');
    execFileSync('dpkg-deb', ['--raw-extract', archive, files]);
    const control = join(files, 'DEBIAN/control');
    writeFileSync(control, readFileSync(control, 'utf8').replace(/^Version: .*/m, '$&+1'));
    execFileSync('dpkg-deb', ['-Znone', '--build', files, join(shop.root, 'root/later.deb')]);
    const before = await pid();
    await shop.output('apt install -y ./later.deb');
    expect(await shop.output(`readlink /proc/${await pid()}/exe`)).toContain('(deleted)');
    expect(await pid()).toBe(before);
    await refused('mobius operator restart -yes', /Permission denied/);
    figure(await withToken('operator restart -yes'));
    expect(await shop.output(`readlink /proc/${await pid()}/exe`)).toBe('/usr/bin/mobius');
    await untilServes();
  });

  test('uninstall, removal and purge keep the data', async () => {
    figure(await shop.output('mobius service uninstall'));
    expect((await shop.run('pgrep -u mobius')).text).toBe('');
    expect(await shop.output('mobius service uninstall')).toContain('No service is installed');
    await shop.output('apt remove -y mobius && dpkg -i later.deb && apt purge -y mobius');
    expect((await shop.run('command -v mobius')).code).not.toBe(0);
    expect(await shop.output('dpkg -i later.deb && mobius service install')).toContain('-dns=true');
    await untilServes();
  });

  test('a directory that has lost its node does not become a server without access control', async () => {
    await shop.output('mobius service uninstall && mv /var/lib/mobius /var/lib/shop');
    await refused('mobius service install', /no longer holds a whole node/);
    await refused(
      'mobius service install -data-dir=/var/lib -wan-address=10.9.0.2',
      /is not empty/,
    );
    await refused('mobius service install -join=nonsense', /Cannot join/);
  });

  test('it begins a federation elsewhere, whose token root finds, and restores its backup', async () => {
    const place = `-wan-address=${HOST_ADDRESS}`;
    figure(
      await shop.output(
        `mobius service install -data-dir=/srv/east/data -datacenter=east ${place}`,
      ),
    );
    await shop.output('cd /usr && mobius kv put greeting hello && mobius backup now');
    await shop.output('mobius service uninstall && cp -r /srv/east/data/backups saved');
    const restore = `mobius service install -data-dir=/srv/east/new -restore=saved -force ${place}`;
    expect(await shop.output(restore)).toContain('Restored east');
    expect(await shop.output(restore)).toContain('Nothing has changed');
    const named = '-token-file=/srv/east/data/management.token';
    expect(await shop.output(`mobius kv get ${named} greeting`)).toBe('hello');
  });

  test('the remedy for a damaged log works as the journal has it', async () => {
    await shop.output('mobius backup now -token-file=/srv/east/data/management.token');
    await shop.output('systemctl stop mobius && truncate -s 0 /srv/east/new/raft/wal/*.wal');
    await shop.output('systemctl start --no-block mobius');
    const remedy = `journalctl -o cat -u mobius | grep -E '^  (systemctl|mv|\\S*mobius) ' | tail -3`;
    await until('the remedy', READY_MS, async () => {
      await pause(500);
      return /^\s*systemctl.*\n.*\n.* service install /.test((await shop.run(remedy)).text);
    });
    // An operator needs longer for each line than systemd for its next try.
    const [stop, move, install] = (await shop.output(remedy)).split('\n');
    for (const line of [stop, move]) await shop.output(`${line} && sleep 3`);
    // No other datacenter knows what has happened since the backup, and there is no terminal to ask.
    await refused(`${install}`, /add -force to agree/);
    await shop.output(`${install} -force && sleep 3`);
    const named = '-token-file=/srv/east/data/management.token';
    expect(await shop.output(`mobius kv get ${named} greeting`)).toBe('hello');
  });

  test('it runs a server without a federation, and leaves a unit of the operator alone', async () => {
    await shop.output('mobius service uninstall && mobius service install -data-dir=/srv/alone');
    await shop.output('mobius kv put a b && mobius service install && mobius service uninstall');
    await shop.output('echo "[Unit]" >/etc/systemd/system/mobius.service');
    await refused('mobius service install', /was written by hand/);
    await refused('mobius service uninstall', /was written by hand/);
  });
});
