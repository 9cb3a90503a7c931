// The commands that write files, on a Node for Windows under Debian's Wine, against an agent on Linux. Wine
// shows that their logic and paths hold on `win32`. It shows nothing about NTFS or its access rights.

import { spawnSync } from 'node:child_process';
import { readdirSync, readFileSync, statSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { expect, onTestFinished, test } from 'vitest';
import { pathOr, presentPeer, windowsNodePeer } from '../peers/find.ts';
import { BUNDLE, NETWORK, until } from '../program.ts';
import { Hosts, READY_MS } from '../started-nodes.ts';

const WHAT = 'commands on Windows';
const WINE = pathOr(WHAT, presentPeer('wine'));
const NODE = WINE && pathOr(WHAT, windowsNodePeer());

test.skipIf(!NODE)('commands write their files', { timeout: 900_000 }, async () => {
  const hosts = new Hosts();
  const [hub, windows, address] = [hosts.host('hub'), hosts.host('windows'), `${NETWORK}.90.1`];
  await hub.start(`-datacenter=hub -address=${address} -wan-address=${address}:8443`);
  const env = {
    ...process.env,
    WINEPREFIX: hosts.host('wine').folder,
    WINEDEBUG: '-all',
    // Wine would offer to download .NET and a browser engine.
    WINEDLLOVERRIDES: 'mscoree,mshtml=',
    // Wine 8 calls itself Windows 7.
    NODE_SKIP_PLATFORM_CHECK: '1',
    CONSUL_HTTP_ADDR: `${address}:8500`,
    CONSUL_HTTP_TOKEN: hub.managementToken(),
  };
  onTestFinished(async () => {
    spawnSync('wineserver', ['--kill'], { env });
    await hosts.close();
  });

  /** Under Wine, Node cannot write to a pipe of Linux, so a Node for Windows collects the output. */
  const collect = `const { status, stdout, stderr } = require('child_process').spawnSync(
    process.execPath, process.argv.slice(2), { encoding: 'utf8' });
    require('fs').writeFileSync('../result.json', JSON.stringify({ status, stdout, stderr }));`;
  writeFileSync(join(windows.folder, '../collect.cjs'), collect);
  const run = (line: string): { status: number; stdout: string; stderr: string } => {
    const result = join(windows.folder, '../result.json');
    writeFileSync(result, '');
    const words = [NODE ?? '', '../collect.cjs', `Z:${BUNDLE}`, ...line.split(' ')];
    spawnSync(WINE ?? '', words, {
      cwd: windows.folder,
      env,
      stdio: 'ignore',
      timeout: READY_MS,
    });
    return JSON.parse(readFileSync(result, 'utf8'));
  };
  const listFiles = () =>
    readdirSync(windows.folder, { recursive: true, encoding: 'utf8' }).filter((name) => {
      const found = statSync(join(windows.folder, name));
      return found.isFile() && found.size > 0;
    });
  const writes = (line: string, ...files: readonly RegExp[]): void => {
    const before = listFiles();
    const { status, stderr } = run(line);
    expect(status, `${line}: ${stderr}`).toBe(0);
    const added = listFiles().filter((name) => !before.includes(name));
    expect(added.sort(), line).toEqual(files.map((file) => expect.stringMatching(file)));
  };

  expect(run('start')).toMatchObject({ status: 1, stderr: expect.stringContaining('WSL') });
  expect(run('kv put greeting hello')).toMatchObject({ status: 0, stderr: '' });
  writes('tls ca create', /ca-key\.pem$/, /ca\.pem$/);
  writes('tls cert create -server', /-key\.pem$/, /\.pem$/);
  writes('snapshot save saved.snap', /^saved\.snap$/);
  expect(run('snapshot inspect saved.snap').status).toBe(0);
  writes('debug -duration=10s -interval=5s -output=debug', /^debug\.tar\.gz$/);

  const fleet = 'hub = "hub"\r\ngroup "shops" { sites = ["shop-1"] }\r\n';
  writeFileSync(join(windows.folder, 'fleet.hcl'), fleet);
  writes('apply -yes -invitations=invitations fleet.hcl', /shop-1\.invitation$/);

  const invitation = await hub.output('federation invite -trusted west');
  await hosts.host('west').start(`-join=${invitation} -address=${NETWORK}.91.1`);
  writes('backup to -recovery-key=recovery.key west', /^recovery\.key$/);
  await until('a copy', READY_MS, async () => (await hub.run('backup now')).code === 0);
  writes('backup fetch -recovery-key=recovery.key hub', /\.snap$/);
});
