// Restores and expulsions in a federation of `start`, with real processes.

import { cpSync, readFileSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { afterAll, beforeAll, expect, test, vi } from 'vitest';
import { killProgram, NETWORK, type Program, until } from '../program.ts';
import { type Host, Hosts, READY_MS, untilReaches } from '../started-nodes.ts';
import { acceptsIdentity, forgedIn, identityOf } from '../stolen-directory.ts';

vi.setConfig({ testTimeout: 4 * READY_MS, hookTimeout: 4 * READY_MS });
const at = (end: string): string => `${NETWORK}.${end}`;
const [EAST, SECOND, APP, WEST] = [at('71.1'), at('71.2'), at('71.3'), at('72.1')];
const place = (address: string): string => `-address=${address} -wan-address=${address}:8443`;
const QUICK = { autopilot: { server_stabilization_time: '1s' }, retry_interval: '1s' };

const hosts = new Hosts();
const [east, second, app, west, thief] = ['east', 'second', 'app', 'west', 'thief'].map((name) =>
  hosts.host(name),
) as [Host, Host, Host, Host, Host];
const running = new Map<Host, Program>();

const ask = (address: string, path: string, token = east.managementToken()) =>
  fetch(`http://${address}:8500${path}`, { headers: { 'X-Consul-Token': token } });
const record = (host: Host) =>
  JSON.parse(readFileSync(join(host.folder, 'mobius-data/federation/node.json'), 'utf8'));
const untilPrints = (line: string, wanted: RegExp) =>
  until(`${line}: ${wanted}`, READY_MS, async () => wanted.test((await east.run(line)).stdout));

async function start(host: Host, flags = ''): Promise<void> {
  writeFileSync(join(host.folder, 'quick.json'), JSON.stringify(QUICK));
  running.set(host, await host.start(`-config-file=quick.json ${flags}`.trim()));
}

beforeAll(async () => {
  await start(east, `-datacenter=east -node=east-1 ${place(EAST)}`);
  await east.output('kv put early 1');
  await east.output('snapshot save early.snap');
  const invited = (what: string) => east.output(`federation invite ${what}`);
  await start(west, `-join=${await invited('-trusted west')} -node=west-1 ${place(WEST)}`);
  await start(app, `-join=${await invited('-client app-1')} -address=${APP}`);
  await start(second, `-join=${await invited('-server east-2')} -address=${SECOND}`);
  await untilReaches(APP, 'west', east.managementToken());
  await untilPrints('operator raft list-peers', /east-2 .* true/);
  await east.output('kv put late 2');
});
afterAll(() => hosts.close());

test('a snapshot from before a datacenter and a client agent shuts neither out', async () => {
  const plan = await east.output('snapshot restore -plan early.snap');
  expect(plan).toContain('  - keys: late\n');
  expect(plan).toContain('Datacenters that are not in the snapshot stay members: west.');
  expect(plan).toContain('Nodes that are not in the snapshot stay members: app-1, east-2');
  expect(await east.output('kv get late')).toBe('2');

  expect(await east.output('snapshot restore early.snap')).toBe('Restored snapshot');
  expect(await east.output('kv get -keys')).toBe('early');
  expect((await ask(EAST, '/v1/acl/token/self', record(app).agentToken)).status).toBe(200);
  // Connections that were open would hide a lost certificate authority.
  await killProgram(running.get(west) as Program);
  await start(west);
  writeFileSync(join(east.folder, 'web.json'), '{ "Kind": "service-defaults", "Name": "web" }');
  await east.output('config write web.json');
  await until('replication', READY_MS, async () => {
    const answer = await ask(WEST, '/v1/config/service-defaults/web');
    return answer.ok;
  });
  await untilReaches(APP, 'west', east.managementToken());
});

test('a retired server stays out when its host is switched on, under any name', async () => {
  cpSync(
    join(second.folder, 'mobius-data/federation'),
    join(thief.folder, 'mobius-data/federation'),
    {
      recursive: true,
    },
  );
  const stolen = [identityOf(thief), forgedIn(thief, 'east', 'east-9')];
  const accepted = () =>
    Promise.all(stolen.flatMap((one) => [EAST, WEST].map((to) => acceptsIdentity(to, one))));
  expect(await accepted()).toEqual([true, true, true, true]);

  expect((await east.run('federation expel -yes east-1')).stderr).toContain(
    'Run it on another host',
  );
  expect((await east.run('federation expel east-2')).stderr).toContain('Add -yes');
  const printed = await east.output('federation expel -yes east-2');
  expect(printed).toContain('The host of east-2 still knows:\n  - The gossip key');
  expect(printed).toContain('\neast-2 is expelled.');
  expect(printed).not.toContain('has not confirmed');
  await east.output('kv put after 3');

  await killProgram(running.get(second) as Program);
  const again = second.background('start -config-file=quick.json');
  await until('the reason in its log', READY_MS, () =>
    again.lines.some((line) => line.includes('east-2 was expelled from east')),
  );
  expect(await accepted()).toEqual([false, false, false, false]);
  expect(await acceptsIdentity(WEST, identityOf(east))).toBe(true);
  expect((await ask(SECOND, '/v1/kv/after?stale')).ok).toBe(false);
  for (const line of ['operator raft list-peers', 'members', 'members -wan', 'catalog nodes']) {
    expect(await east.output(line), line).not.toContain('east-2');
  }
  expect(await east.output('federation members')).toMatch(/east-2 +server +expelled/);
  await killProgram(again);
});
