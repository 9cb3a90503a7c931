// A hub looks into its shops and upgrades them, without a command in any shop. A loop of the shell stands
// for each shop's service manager, and a directory for its package. The later release is this build with
// another version in it. One shop runs 1.0.0.

import { cpSync, readFileSync, rmSync, symlinkSync, writeFileSync } from 'node:fs';
import { createServer } from 'node:http';
import { dirname, join } from 'node:path';
import { afterAll, beforeAll, expect, test } from 'vitest';
import { earlierMobiusPeer, RELEASE_1_0_0 } from '../earlier-builds.ts';
import { pathOr } from '../peers/find.ts';
import { BUNDLE, figure, NETWORK, type Program, until } from '../program.ts';
import { Hosts, READY_MS } from '../started-nodes.ts';
import { copyAsRelease, SUPERVISOR_LOOP } from './supervised.ts';

const earlier = pathOr('a site of 1.0.0', earlierMobiusPeer(RELEASE_1_0_0));
const LATER = '9.9.9';
const SERVICE_PORT = 20_000 + (process.pid % 5_000);
const SHOPS = ['shop-1', 'shop-2', 'shop-3', ...(earlier ? ['shop-4'] : [])];
const addressOf = (name: string): string => `${NETWORK}.86.${SHOPS.indexOf(name) + 2}`;
const portOf = (name: string): number => 25_000 + (process.pid % 500) * 10 + SHOPS.indexOf(name);

const hosts = new Hosts();
const later = join(hosts.host('later').folder, 'dist');
const hub = hosts.host('hub');
const upgradedHub = hosts.host('hub', [], [process.execPath, join(later, 'main.js')]);
const service = createServer((_, reply) => reply.end('42'));
const running = new Map<string, Program>();
const fileIn = (shop: string, name: string): string => join(hosts.host(shop).folder, name);

function install(shop: string, dist: string): void {
  rmSync(fileIn(shop, 'installed'), { force: true, recursive: true });
  symlinkSync(dist, fileIn(shop, 'installed'));
}

function configure(shop: string, more = ''): void {
  const reach = `reach "db.hq" { as = "till", port = ${portOf(shop)} }`;
  writeFileSync(fileIn(shop, 'shop.hcl'), `${reach}\n${more}`);
}

const starts = (): readonly number[] =>
  SHOPS.map(
    (shop) => running.get(shop)?.lines.filter((one) => one.includes('"ready"')).length ?? 0,
  );

const call = (shop: string): Promise<string> =>
  fetch(`http://127.0.0.1:${portOf(shop)}`, { headers: { Connection: 'close' } }).then(
    (answer) => answer.text(),
    (error: Error) => `${error.cause}`,
  );

async function atHub(line: string) {
  const { code, stdout, stderr } = await upgradedHub.run(line);
  figure(`${line}\n${stdout}${stderr}`);
  return { code, text: stdout + stderr };
}

beforeAll(async () => {
  copyAsRelease(later, LATER);
  await new Promise<void>((resolve) => service.listen(SERVICE_PORT, '127.0.0.1', resolve));
  writeFileSync(
    fileIn('hub', 'hub.hcl'),
    `audit { enabled = true, path = "${fileIn('hub', 'audit.log')}" }`,
  );
  await hub.start(
    `-config-file=hub.hcl -datacenter=hq -address=${addressOf('hub')} -wan-address=${addressOf('hub')}`,
  );
  await hub.output(`expose db ${SERVICE_PORT}`);
  const group = `group "shops" { sites = ${JSON.stringify(SHOPS)} }`;
  const fleet = `hub = "hq"\n${group}\nservice "db" { allow = ["till@shop-*"] }\n`;
  writeFileSync(fileIn('hub', 'fleet.hcl'), fleet);
  await hub.output('apply -yes fleet.hcl');
  for (const shop of SHOPS) {
    install(shop, dirname(shop === 'shop-4' ? `${earlier}` : BUNDLE));
    configure(shop);
    const invitation = await hub.output(`federation invite -untrusted ${shop}`);
    writeFileSync(fileIn(shop, 'invitation'), invitation);
    const flags = ['-join=@invitation', `-node=${shop}-box`, `-address=${addressOf(shop)}`];
    const words = ['sh', '-c', SUPERVISOR_LOOP, process.execPath, '-config-file=shop.hcl'];
    running.set(shop, hosts.host(shop).launch([...words, ...flags]));
  }
  for (const shop of SHOPS)
    await until(`a call of ${shop}`, 3 * READY_MS, async () => (await call(shop)) === '42');
  // A careful operator deletes the used secret, while the service manager goes on naming its file.
  for (const shop of SHOPS) rmSync(fileIn(shop, 'invitation'));
}, 900_000);

afterAll(async () => {
  service.close();
  await hosts.close();
});

test('the hub reads the log of a shop, reloads it, tries its calls and collects its archive', async () => {
  const monitor = hub.background('monitor -datacenter=shop-1');
  await until('a line of the shop', READY_MS, async () => {
    await hub.output('reload -datacenter=shop-1');
    return monitor.lines.some((line) => line.includes('configuration read again'));
  });
  monitor.child.kill('SIGINT');
  expect((await monitor.ended).code).toBe(0);
  expect((await atHub('members -datacenter=shop-1')).text).toMatch(/^shop-1-box .* alive/m);
  expect(await atHub('troubleshoot call -datacenter=shop-1')).toMatchObject({ code: 0 });
  const debug = await atHub('debug -datacenter=shop-1 -output=shop-1');
  expect(debug.text).toContain('Collected the recordings of: shop-1-box.shop-1\n');
  expect(debug.text).not.toMatch(/Missing|failed/);
  const audited = ['monitor', 'reload', 'members', 'troubleshoot/db', 'self'];
  await until('their lines in the audit stream', READY_MS, () => {
    const audit = readFileSync(fileIn('hub', 'audit.log'), 'utf8');
    return audited.every((route) => audit.includes(`/v1/agent/${route}`));
  });
});

test.runIf(earlier)(
  'a shop of 1.0.0 is critical, and commands for it name the next step',
  async () => {
    await until('the problem', READY_MS, async () =>
      /^Critical: The site shop-4 runs a release before/m.test((await atHub('status')).text),
    );
    for (const line of [
      'members',
      'monitor',
      'reload',
      'debug',
      'troubleshoot call',
      'operator restart',
    ]) {
      expect(await atHub(`${line} -datacenter=shop-4`)).toEqual({
        code: 1,
        text: expect.stringContaining('the site shop-4 is too old'),
      });
    }
  },
);

test.each([
  ['cut off', 'mobius.cjs', 'exits with 1: SyntaxError'],
  ['empty', 'main.js', 'exits without reading its files'],
  ['sound, but refuses a file', '', 'exits with 1: .*no_such_key'],
])('a shop whose program is %s goes on running, and no other is touched', async (_, file, said) => {
  for (const shop of SHOPS.slice(1, 3)) install(shop, later);
  rmSync(fileIn('shop-1', 'installed'), { recursive: true });
  cpSync(later, fileIn('shop-1', 'installed'), { recursive: true });
  const path = fileIn('shop-1', `installed/${file}`);
  if (file !== '')
    writeFileSync(path, readFileSync(path).subarray(0, file === 'main.js' ? 0 : 100_000));
  configure('shop-1', file === '' ? 'no_such_key = 1' : '');
  const { code, text } = await atHub('operator restart -group=shops -yes');
  expect(text).toMatch(new RegExp(`shop-1-box in shop-1 was not restarted: .*${said}`));
  expect(text).toContain('Sites that were not touched: shop-2, shop-3.');
  expect([code, starts()]).toEqual([1, SHOPS.map(() => 1)]);
  expect(await call('shop-1')).toBe('42');
});

test('the shops are upgraded, and a second run takes only the one that was left', async () => {
  configure('shop-1');
  install('shop-3', dirname(BUNDLE));
  const first = await atHub('operator restart -group=shops -yes');
  expect(first.text.match(new RegExp(`is healthy, and runs ${LATER}`, 'g'))).toHaveLength(2);
  expect(first.text).toContain('another release is installed in shop-3.');
  expect(first.code).toBe(2);
  install('shop-3', later);
  const second = await atHub('operator restart -group=shops -yes');
  expect(second.text).toContain('Restarted 1 site.');
  if (earlier) expect(second.text).toMatch(/^shop-4 .* left: .*is too old/m);
  expect(starts().slice(0, 3)).toEqual([2, 2, 3]);
  for (const shop of SHOPS) expect(await call(shop)).toBe('42');
});
