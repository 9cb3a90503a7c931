// Backups and `start -restore` as an operator uses them, with real processes on loopback.

import { copyFileSync, cpSync, readdirSync, readFileSync, rmSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { afterAll, beforeAll, expect, test, vi } from 'vitest';
import { WebSocket } from 'ws';
import { killProgram, NETWORK, type Program } from '../program.ts';
import { type Host, Hosts, READY_MS, untilReaches } from '../started-nodes.ts';

vi.setConfig({ testTimeout: 4 * READY_MS });
const WAIT = { timeout: READY_MS, interval: 250 };
const at = (end: string): string => `${NETWORK}.${end}`;
const [EAST, WEST, WEST_2, APP] = [at('61.1'), at('62.1'), at('62.2'), at('62.9')];
const [NEW_EAST, NEW_WEST] = [at('61.5'), at('62.5')];
const place = (address: string): string => `-address=${address} -wan-address=${address}:8443`;

const hosts = new Hosts();
const [east, west, west2, app] = ['east', 'west', 'west-2', 'app'].map((name) =>
  hosts.host(name),
) as [Host, Host, Host, Host];
const [newEast, newWest] = [hosts.host('new-east'), hosts.host('new-west')];
let token = '';
let eastServer: Program;
let westServers: Program[];

async function ask(address: string, path: string, body?: string): Promise<string> {
  const request = { headers: { 'X-Consul-Token': token }, ...(body && { method: 'PUT', body }) };
  return (await fetch(`http://${address}:8500/v1/${path}`, request)).text();
}

async function listed(address: string, path: string): Promise<readonly string[]> {
  const rows: Record<string, string>[] = JSON.parse(await ask(address, path));
  return rows.map((row) => `${row['Node'] ?? row['Name']} ${row['Address'] ?? row['Addr']}`).sort();
}

const isWhole = async (address: string) =>
  JSON.parse(await ask(address, 'federation/status')).Healthy;

beforeAll(async () => {
  eastServer = await east.start(`-datacenter=east -node=east-1 ${place(EAST)}`);
  token = east.managementToken();
  const invited = (what: string) => east.output(`federation invite ${what}`);
  const first = await west.start(
    `-join=${await invited('-trusted west')} -node=west-1 ${place(WEST)}`,
  );
  await untilReaches(EAST, 'west', token);
  const [second] = await Promise.all([
    west2.start(`-join=${await invited('-server -datacenter=west west-2')} -address=${WEST_2}`),
    app.start(`-join=${await invited('-client -datacenter=west app')} -address=${APP}`),
  ]);
  westServers = [first, second];
  await ask(EAST, 'kv/greeting', 'hello from east');
  await ask(APP, 'kv/greeting', 'hello from west');
  await ask(APP, 'agent/service/register', '{"Name": "web"}');
}, 4 * READY_MS);
afterAll(() => hosts.close());

test('one command sends encrypted backups to another datacenter', async () => {
  const said = await west.output(`backup to -http-addr=${WEST}:8500 -token=${token} east`);
  copyFileSync(join(west.folder, 'recovery.key'), join(east.folder, 'recovery.key'));
  expect(said).toMatch(/^datacenter:east +saved and verified west-\w+-\d+\.snap\.age$/m);
  expect(said).toContain(`mobius start -restore=east@${EAST}:8443 -datacenter=west`);
  const kept = join(east.folder, 'mobius-data/backups/kept/west');
  const name = readdirSync(kept).find((file) => file.endsWith('.age')) ?? '';
  expect(readFileSync(join(kept, name), 'latin1')).toMatch(/^age-encryption.org\/v1\n/);
  expect(await east.output('backup list')).toMatch(new RegExp(`^${name} .* kept +east-1$`, 'm'));

  await east.output('backup fetch -recovery-key=recovery.key -output=west.snap west');
  expect(await east.output('snapshot decode west.snap')).toContain('greeting');
  const plain = await east.run('backup fetch -datacenter=west -store=local west');
  expect(plain.stderr).toContain('is not encrypted, so only agents of west get it');
});

test('a datacenter that is alive is not restored, and the directory stays empty', async () => {
  copyFileSync(join(east.folder, 'recovery.key'), join(newWest.folder, 'recovery.key'));
  const second = await newWest.run(`start -restore=east@${EAST} -force ${place(NEW_WEST)}`);
  expect(second).toMatchObject({ code: 1, stderr: expect.stringContaining('west is not lost') });
  expect(readdirSync(newWest.folder)).toEqual(['recovery.key']);
});

test('a secondary that has lost all its servers returns on a bare host, with its client', async () => {
  await Promise.all(westServers.map(killProgram));
  for (const host of [west, west2]) rmSync(host.folder, { recursive: true });
  await newWest.start(`-restore=east@${EAST}:8443 -node=west-9 ${place(NEW_WEST)}`);

  expect(await newWest.output('kv get greeting')).toBe('hello from west');
  await expect.poll(() => ask(APP, 'kv/greeting?dc=east&raw'), WAIT).toBe('hello from east');
  await untilReaches(EAST, 'west', token);
  const nodes = [`app ${APP}`, `west-9 ${NEW_WEST}`];
  await expect.poll(() => listed(EAST, 'catalog/nodes?dc=west'), WAIT).toEqual(nodes);
  await expect.poll(() => listed(APP, 'agent/members'), WAIT).toEqual(nodes);
  await expect
    .poll(() => listed(EAST, 'agent/members?wan=1'), WAIT)
    .toEqual([`east-1.east ${EAST}`, `west-9.west ${NEW_WEST}`]);
  await expect.poll(() => isWhole(EAST), WAIT).toBe(true);
});

test('the primary returns from a snapshot alone, under its name at a new address', async () => {
  await east.output('snapshot save east.snap');
  copyFileSync(join(east.folder, 'east.snap'), join(newEast.folder, 'east.snap'));
  await killProgram(eastServer);
  const command = `-restore=east.snap -node=east-1 ${place(NEW_EAST)}`;
  const server = await newEast.start(command);

  expect(newEast.managementToken()).toBe(token);
  await expect.poll(() => ask(APP, 'kv/greeting?dc=east&raw'), WAIT).toBe('hello from east');
  await ask(NEW_EAST, 'agent/service/register', '{"Name": "db"}');
  await expect
    .poll(() => listed(NEW_WEST, 'catalog/service/db?dc=east'), WAIT)
    .toEqual([`east-1 ${NEW_EAST}`]);
  await expect.poll(() => isWhole(NEW_WEST), WAIT).toBe(true);

  // A service manager repeats the command, and must not take the datacenter back.
  await newEast.output('kv put greeting later');
  await killProgram(server);
  await newEast.start(command);
  expect(await newEast.output('kv get greeting')).toBe('later');
});

test('a copy of "federation" and "snapshot restore" make a whole node on a new host', async () => {
  const [old, fresh, address] = [hosts.host('old'), hosts.host('fresh'), at('64.2')];
  const server = await old.start(`-node=south-1 ${place(at('64.1'))}`);
  await old.output('snapshot save ../fresh/south.snap');
  await killProgram(server);
  for (const name of ['mobius-data/federation', 'mobius-data/management.token']) {
    cpSync(join(old.folder, name), join(fresh.folder, name), { recursive: true });
  }
  await fresh.start(place(address));
  await fresh.output('snapshot restore south.snap');

  const path = (name: string) => `catalog/service/${name}`;
  token = fresh.managementToken();
  await ask(address, 'agent/service/register', '{"Name": "db"}');
  // Within the time of one comparison of an agent with the catalog, which would hide the fault.
  const soon = { ...WAIT, timeout: 45_000 };
  for (const name of ['consul', 'db', 'mesh-gateway']) {
    await expect.poll(() => listed(address, path(name)), soon).toEqual([`south-1 ${address}`]);
  }
  // The address of the node and that of its gateway are separate writes.
  await expect
    .poll(() => ask(address, path('mesh-gateway')), soon)
    .not.toContain(`"${at('64.1')}"`);
  expect(await listed(address, path('mesh-gateway'))).toEqual([`south-1 ${address}`]);
});

test('a server without a federation returns from its own backups', async () => {
  const [lone, address] = [hosts.host('lone'), `-address=${at('63.1')}`];
  const agent = `-http-addr=${at('63.1')}:8500`;
  const server = await lone.start(address);
  await lone.output(`kv put ${agent} greeting alone`);
  expect(await lone.output(`backup now ${agent}`)).toMatch(/^local +saved and verified dc1-/);
  await killProgram(server);
  rmSync(join(lone.folder, 'mobius-data/raft'), { recursive: true });
  writeFileSync(join(lone.folder, 'mobius-data/backups/dc1-20990101T000000Z-9999.snap'), 'damaged');

  const damaged = await lone.run(`start -restore=mobius-data/backups ${address}`);
  const earlier = /cannot be read: .*The backup before it is (\S+\.snap)/.exec(damaged.stderr);
  const inspect = `-inspect -inspect-address=${at('63.1')}`;
  const restored = await lone.start(`-restore=${earlier?.[1]} ${address} ${inspect}`);
  // The first address is that of the restore's inspector.
  const [secret] = /(?<=:8599\/)\w{32}/.exec(restored.lines.join('\n')) ?? [];
  expect(await lone.output(`kv get ${agent} greeting`)).toBe('alone');

  // The restore has ended before the agent's start, and the agent's inspector has its phases.
  let shown = '';
  const viewer = new WebSocket(`ws://${at('63.1')}:8599/${secret}/stream`).on('message', (data) => {
    shown += String(data);
  });
  const phases = () => Array.from(shown.matchAll(/"name":"restore","state":"(\w+)"/g), (m) => m[1]);
  await expect
    .poll(phases, WAIT)
    .toEqual([
      ...['finding', 'loading', 'checkingBackup', 'marking', 'droppingServers', 'writingRaft'],
      ...['writingAgentFiles', 'finishing', 'restored'],
    ]);
  viewer.close();
});
