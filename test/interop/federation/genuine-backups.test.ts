// Signed backups with real processes: two federations named dc1 share one directory.

import { copyFileSync, existsSync, mkdirSync, readdirSync, rmSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { afterAll, beforeAll, expect, test, vi } from 'vitest';
import { readRecoveryKeys } from '../../../src/cli/recovery-key.ts';
import { createNodeWorld } from '../../../src/world/node/node-world.ts';
import { killProgram, NETWORK, type Program, until } from '../program.ts';
import { Hosts, READY_MS, untilReaches } from '../started-nodes.ts';

vi.setConfig({ testTimeout: 4 * READY_MS });
const [PRODUCTION, STAGING] = [`${NETWORK}.65.1`, `${NETWORK}.65.2`];
const hosts = new Hosts();
const [production, staging] = [hosts.host('production'), hosts.host('staging')];
const bare = hosts.host('bare');
const share = hosts.host('share').folder;
const FUTURE = 'dc1-20990101T000000Z-99999.snap.age';
const restore = `start -restore=${share} -address=${PRODUCTION}`;
const copyIn = (said: string): string => /dc1-\S+\.age/.exec(said)?.[0] ?? '';
let server: Program;
let [genuine, signer] = ['', ''];

beforeAll(async () => {
  const start = (host: typeof bare, address: string) => {
    writeFileSync(join(host.folder, 'b.json'), JSON.stringify({ backup: { directory: share } }));
    const settings = { server: true, bootstrap: true, backup: { enabled: true } };
    writeFileSync(join(host.folder, 'a.json'), JSON.stringify(settings));
    const places = `-bind=${address} -client=${address} -data-dir=data`;
    return host.background(`agent -config-file=a.json -config-file=b.json ${places}`);
  };
  server = start(production, PRODUCTION);
  start(staging, STAGING);
  for (const [host, address] of [
    [production, PRODUCTION],
    [staging, STAGING],
  ] as const) {
    const put = async () =>
      (await host.run(`kv put -http-addr=${address}:8500 at ${address}`)).code;
    await until('a leader', READY_MS, async () => (await put()) === 0);
  }
  await production.output(`intention create -http-addr=${PRODUCTION}:8500 web db`);
}, 4 * READY_MS);
afterAll(() => hosts.close());

const atProduction = (command: string, rest = '') =>
  production.run(`backup ${command} -http-addr=${PRODUCTION}:8500 ${rest}`.trim());

test('a refused order leaves no recovery key', async () => {
  const refused = await atProduction('to', 'nowhere');
  expect(refused).toMatchObject({ code: 1, stdout: '' });
  expect(refused.stderr).toContain('is not another datacenter');
  expect(existsSync(join(production.folder, 'recovery.key'))).toBe(false);
});

test('verify and fetch take the own copy, although the other federation has a newer one', async () => {
  const { stdout } = await atProduction('key');
  expect(stdout).not.toContain('It replaces');
  [genuine, signer] = [copyIn(stdout), /signed by (\w+)/.exec(stdout)?.[1] ?? ''];
  copyFileSync(join(production.folder, 'recovery.key'), join(bare.folder, 'recovery.key'));
  const other = async () =>
    copyIn((await staging.run(`backup key -http-addr=${STAGING}:8500`)).stdout).slice(0, 20);
  await expect.poll(async () => (await other()) > genuine, { timeout: READY_MS }).toBe(true);

  const verified = await atProduction('verify');
  expect(verified).toMatchObject({ code: 0, stderr: '' });
  expect(verified.stdout).toContain(`directory: ${genuine}`);
  expect(verified.stdout).toMatch(new RegExp(`signed by ${signer} .*proves it genuine`));
  expect(verified.stdout).toMatch(/Holds +1 key, .*, 1 config entry, /);
  expect(verified.stdout).toContain('Verified: local, directory.');
  expect((await atProduction('fetch', '-store=directory dc1')).stdout).toBe(`Wrote ${genuine}\n`);
  await atProduction('fetch', '-store=directory -recovery-key=recovery.key -output=p.snap dc1');
  expect(await production.output('snapshot inspect p.snap')).toContain('KVS');

  const wrong = await atProduction('verify', '-recovery-key=../staging/recovery.key');
  expect(wrong).toMatchObject({ code: 1, stderr: 'Not verified: directory.\n' });
  expect(wrong.stdout).toContain('not by this dc1');
});

test('plain data under the name of a copy is refused by every command', async () => {
  copyFileSync(join(production.folder, 'p.snap'), join(share, FUTURE));
  const answers = [
    await bare.run(restore),
    await bare.run(`backup verify ${share}`),
    await atProduction('fetch', FUTURE),
    await atProduction('fetch', '-recovery-key=recovery.key dc1'),
  ];
  for (const { code, stdout, stderr } of answers) {
    expect([code, stdout + stderr]).toEqual([1, expect.stringContaining('is not encrypted')]);
  }
  expect(readdirSync(bare.folder)).toEqual(['recovery.key']);
  rmSync(join(share, FUTURE));
});

test('a stranger who knows the public key cannot choose the state', async () => {
  const keys = await readRecoveryKeys(createNodeWorld().disk, join(bare.folder, 'recovery.key'));
  const forged = copyIn(
    await staging.output(`backup key -http-addr=${STAGING}:8500 -recipient=${keys.recipients[0]}`),
  );
  mkdirSync(join(bare.folder, 'only'));
  copyFileSync(join(share, forged), join(bare.folder, 'only', forged));
  for (const command of [restore, `start -restore=only -address=${PRODUCTION}`]) {
    const { code, stderr } = await bare.run(command);
    expect([code, stderr]).toEqual([1, expect.stringContaining('proof by this recovery key')]);
  }
});

test('the restore says which backup it took, how old that is, and who has signed it', async () => {
  await killProgram(server);
  const { lines } = await bare.start(`-restore=${share} -signer=${signer} -address=${PRODUCTION}`);
  expect(lines.join('\n')).toMatch(/Restored dc1 from dc1-\S+, as it was at \S+, \d+ \w+ ago/);
  expect(lines.join('\n')).toContain(`The backup is signed by ${signer}`);
  expect(await bare.output(`kv get -http-addr=${PRODUCTION}:8500 at`)).toBe(PRODUCTION);
});

test('a spoke is told to restore with -dial-out, and the hub writes no key for it', async () => {
  const [hub, spoke] = [hosts.host('hub'), hosts.host('spoke')];
  const [atHub, atSpoke] = [`${NETWORK}.65.3`, `${NETWORK}.65.4`];
  await hub.start(`-datacenter=hub -node=hub-1 -address=${atHub} -wan-address=${atHub}:8443`);
  const invitation = await hub.output('federation invite -trusted plant');
  await spoke.start(`-join=${invitation} -node=plant-1 -address=${atSpoke} -dial-out`);
  const token = hub.managementToken();
  await untilReaches(atHub, 'plant', token);

  const refused = await hub.run('backup to -datacenter=plant hub');
  expect(refused).toMatchObject({ code: 1, stdout: '' });
  expect(refused.stderr).toContain('run this on a host of plant');
  expect(existsSync(join(hub.folder, 'recovery.key'))).toBe(false);

  const said = async () => {
    const command = `backup to -http-addr=${atSpoke}:8500 -token=${token} hub`;
    const { stdout, stderr } = await spoke.run(command);
    return stdout + stderr;
  };
  await expect
    .poll(said, { timeout: READY_MS })
    .toMatch(/ -restore=hub@\S+ -datacenter=plant -signer=\w{32} -address=IP -dial-out$/m);
  const verified = await spoke.output(`backup verify hub@${atHub}:8443`);
  expect(verified).toContain('as the datacenter plant');

  rmSync(join(spoke.folder, 'recovery.key'));
  const again = await spoke.output(
    `backup key -replace-key -http-addr=${atSpoke}:8500 -token=${token}`,
  );
  expect(again).toContain('It replaces the recovery key of plant. Do not overwrite that one');
});
