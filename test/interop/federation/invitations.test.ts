// `start` and `federation invite` as an operator uses them, with real processes on loopback.

import { readdirSync, readFileSync, rmSync, statSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { afterAll, beforeAll, expect, test, vi } from 'vitest';
import { figure, NETWORK, type Program, pause, until } from '../program.ts';
import { Hosts, READY_MS, untilReaches } from '../started-nodes.ts';

/** Time of calls under certificates of one minute; 0 leaves that test out. */
const RENEWAL_MS = Number(process.env['MOBIUS_INTEROP_RENEWAL_MS'] ?? 0);
const CALL_PACE_MS = 200;
vi.setConfig({ testTimeout: 4 * READY_MS });
const [EAST, WEST, APP, OTHER] = ['.27.1', '.28.1', '.28.2', '.29.1'].map(
  (end) => NETWORK + end,
) as [string, string, string, string];
const place = (address: string): string => `-address=${address} -wan-address=${address}:8443`;

const hosts = new Hosts();
const [east, west, app, other] = [
  hosts.host('east'),
  hosts.host('west'),
  hosts.host('app'),
  hosts.host('other'),
];
let token = '';
let used = '';
let eastProgram: Program;
let westProgram: Program;

const get = (address: string, path: string) =>
  fetch(`http://${address}:8500${path}`, { headers: { 'X-Consul-Token': token } });

async function stop({ child, ended }: Program): Promise<void> {
  child.kill('SIGTERM');
  expect(await ended).toEqual({ code: 0, signal: null });
}

beforeAll(async () => {
  const life = RENEWAL_MS === 0 ? '24h' : '1m';
  eastProgram = await east.start(`-datacenter=east -certificate-ttl=${life} ${place(EAST)}`);
  token = east.managementToken();
  used = await east.output('federation invite -trusted west');
  westProgram = await west.start(`-join=${used} -node=west-1 ${place(WEST)}`);
  await untilReaches(EAST, 'west', token);
  // As PowerShell saves it.
  const invitation = await east.output('federation invite -client -datacenter=west app');
  writeFileSync(join(app.folder, 'invitation'), `\ufeff${invitation}\r\n`, 'utf16le');
  await app.start(`-join=@invitation -address=${APP}`);
  await untilReaches(APP, 'east', token);
}, 3 * READY_MS);
afterAll(() => hosts.close());

test('keeps secrets from other users', () => {
  const data = join(east.folder, 'mobius-data');
  const files = [
    'management.token',
    ...readdirSync(join(data, 'federation')).map((name) => `federation/${name}`),
  ];
  const open = files.filter((file) => (statSync(join(data, file)).mode & 0o077) !== 0);
  expect(open).toEqual(['federation/agent.pem', 'federation/ca.pem', 'federation/trusted-cas.pem']);
});

test('ends a refused join with the cause, and leaves no file', async () => {
  const north = await east.output('federation invite -trusted north');
  const refusal = async (flags: string, input = ''): Promise<string> => {
    const { code, stdout, stderr } = await other.run(`start ${flags}`, input);
    expect({ code, stdout, left: readdirSync(other.folder) }).toEqual({
      code: 1,
      stdout: '',
      left: [],
    });
    return stderr;
  };
  expect(await refusal(`-join=- ${place(OTHER)}`, used)).toContain('was used already, by west-1');
  expect(await refusal(`-join=${north.slice(0, -3)} ${place(OTHER)}`)).toContain(
    'altered or cut short',
  );
  expect(await refusal(`-join=${north} -datacenter=south ${place(OTHER)}`)).toContain(
    'north, not for south',
  );
  expect(await refusal(`-join=${north} ${place(EAST)}`)).toContain('choose one that is free');
  expect(await refusal('-join=@missing')).toMatch(
    /^Cannot join: open missing: no such file[^\n]*\n$/,
  );
  expect(await refusal('-datacenter=north')).toContain('Add -wan-address');
  expect(await east.output(`federation revoke ${north}`)).toContain('Revoked');
  expect(await refusal(`-join=${north} ${place(OTHER)}`)).toContain('revoked by an operator');
  expect(await east.output('federation invitations')).toMatch(
    /datacenter +west +used .* west-1\n.* north +revoked/,
  );
});

test('sends the token of the folder only to its own agent', async () => {
  const { stderr } = await east.run(`federation invitations -http-addr=${WEST}:8500`);
  expect(stderr).toContain('403');
});

test.skipIf(RENEWAL_MS === 0)(
  'renews certificates of one minute without a failed call',
  { timeout: RENEWAL_MS + READY_MS },
  async () => {
    const certificates = new Set<string>();
    const failures: string[] = [];
    let calls = 0;
    for (const endMs = Date.now() + RENEWAL_MS; Date.now() < endMs; await pause(CALL_PACE_MS)) {
      // Each snapshot takes new connections, and so new handshakes.
      const paths = ['/v1/catalog/nodes', ...(calls % 50 === 0 ? ['/v1/snapshot'] : [])];
      for (const [from, to] of [
        [EAST, 'west'],
        [WEST, 'east'],
        [APP, 'east'],
      ] as const) {
        for (const path of paths) {
          const answer = await get(from, `${path}?dc=${to}`);
          const text = await answer.text();
          if (!answer.ok) failures.push(`${from}${path}: ${text}`);
        }
      }
      calls += 1;
      for (const { folder } of [east, west, app]) {
        certificates.add(readFileSync(join(folder, 'mobius-data/federation/agent.pem'), 'utf8'));
      }
    }
    figure(
      `${calls} rounds of calls, ${certificates.size} certificates, ${failures.length} failures`,
    );
    expect(failures).toEqual([]);
    expect(certificates.size).toBeGreaterThanOrEqual(3 * Math.floor(RENEWAL_MS / 42_000));
  },
);

test('goes on with the same command, and takes more settings from a file', async () => {
  await stop(westProgram);
  writeFileSync(join(west.folder, 'bad.hcl'), 'acl { enabled = false }');
  expect((await west.run('start -config-file=bad.hcl')).stderr).toContain(
    'may not change acl.enabled',
  );
  writeFileSync(join(west.folder, 'more.hcl'), 'node_meta { rack = "r7" }');
  westProgram = await west.start(`-join=${used} -node=west-1 ${place(WEST)} -config-file=more.hcl`);
  await until('the setting', READY_MS, async () =>
    (await (await get(EAST, '/v1/catalog/nodes?dc=west')).text()).includes('r7'),
  );
});

test('goes on without its used invitation, which a service manager still names', async () => {
  writeFileSync(join(west.folder, 'emptied'), '');
  for (const source of ['@deleted', '@emptied']) {
    await stop(westProgram);
    westProgram = await west.start(`-join=${source}`);
    expect(westProgram.lines.join('\n')).toContain('has joined already');
  }
});

test('-plan refuses the flags that the next start would refuse, and no others', async () => {
  const plan = (flags: string) => west.run(`start -plan ${flags}`);
  writeFileSync(
    join(west.folder, 'another'),
    await east.output('federation invite -trusted south'),
  );
  for (const [flags, cause] of [
    ['-join=@another', 'cannot take another invitation'],
    ['-node=west-2', 'cannot take another name'],
    ['-address=192.0.2.1', '192.0.2.1'],
  ] as const) {
    expect(await plan(flags)).toMatchObject({ code: 1, stderr: expect.stringContaining(cause) });
  }
  for (const flags of [`-join=${used} -node=west-1 ${place(WEST)}`, '-join=@deleted', '-join=-'])
    expect(await plan(flags)).toMatchObject({ code: 0, stderr: '' });
});

test('restores a lone primary from a copy of its folder and a snapshot', async () => {
  const api = `-http-addr=${EAST}:8500 -token=${token}`;
  await east.output(`snapshot save ${api} east.snap`);
  await stop(eastProgram);
  const data = join(east.folder, 'mobius-data');
  for (const name of readdirSync(data).filter(
    (one) => !/^(federation|management.token)$/.test(one),
  )) {
    rmSync(join(data, name), { recursive: true });
  }
  eastProgram = await east.start('');
  await east.output(`snapshot restore ${api} east.snap`);
  await untilReaches(EAST, 'west', token);
  await untilReaches(APP, 'east', token);
});

test('prints files with which `agent` and `connect gateway` take over', async () => {
  const { stdout, stderr } = await west.run('start -print-config');
  await stop(westProgram);
  writeFileSync(join(west.folder, 'west.json'), stdout);
  await west.output(
    'tls cert renew -days=1 -ca=mobius-data/federation/ca.pem -key=mobius-data/federation/ca-key.pem mobius-data/federation/agent.pem',
  );
  west.background('agent -config-file=west.json');
  west.background(/ (connect gateway .*)/.exec(stderr)?.[1] ?? '');
  await untilReaches(EAST, 'west', token);
  await untilReaches(WEST, 'east', token);
});
