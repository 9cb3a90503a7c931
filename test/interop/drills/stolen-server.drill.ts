// With a copy of the whole directory of a server, after `expel` and `rotate`: no connection, call,
// gossip packet or token is accepted anywhere.

import { cpSync, readdirSync, readFileSync, writeFileSync } from 'node:fs';
import { basename, join } from 'node:path';
import { afterAll, expect, test } from 'vitest';
import { figure, killProgram, NETWORK, until } from '../program.ts';
import { type Host, Hosts, READY_MS, untilReaches } from '../started-nodes.ts';
import { acceptsIdentity, forgedIn, identityOf } from '../stolen-directory.ts';

const at = (end: string): string => `${NETWORK}.${end}`;
const [EAST, SECOND, APP, THIEF, WEST] = [
  at('75.1'),
  at('75.2'),
  at('75.3'),
  at('75.9'),
  at('76.1'),
];
const place = (address: string): string => `-address=${address} -wan-address=${address}:8443`;
const UUID = /[0-9a-f]{8}(-[0-9a-f]{4}){3}-[0-9a-f]{12}/g;

const hosts = new Hosts();
afterAll(() => hosts.close());

/** Every text in the directory that has the form of a token, in the log of raft too. */
function uuidsIn({ folder }: Host): readonly string[] {
  const files = readdirSync(folder, { recursive: true, withFileTypes: true }).filter((one) =>
    one.isFile(),
  );
  const texts = files.map(({ parentPath, name }) => readFileSync(join(parentPath, name), 'latin1'));
  return [...new Set(texts.flatMap((text) => text.match(UUID) ?? []))];
}

async function tokensAmong(uuids: readonly string[]): Promise<readonly string[]> {
  const found = new Set<string>();
  for (const address of [EAST, WEST]) {
    for (const uuid of uuids) {
      const headers = { 'X-Consul-Token': uuid };
      const answer = await fetch(`http://${address}:8500/v1/acl/token/self`, { headers });
      const text = await answer.text();
      if (answer.ok) found.add(JSON.parse(text).Description);
    }
  }
  return [...found];
}

test('the copy of an expelled server is worthless after a rotation', async () => {
  const [east, second, app, west, thief] = ['east', 'second', 'app', 'west', 'thief'].map((name) =>
    hosts.host(name),
  ) as [Host, Host, Host, Host, Host];
  const invited = (what: string) => east.output(`federation invite ${what}`);
  const untilPrints = (line: string, wanted: RegExp) =>
    until(`${line}: ${wanted}`, READY_MS, async () => wanted.test((await east.run(line)).stdout));
  await east.start(`-datacenter=east -node=east-1 ${place(EAST)}`);
  const victim = await second.start(`-join=${await invited('-server east-2')} ${place(SECOND)}`);
  await west.start(`-join=${await invited('-trusted west')} -node=west-1 ${place(WEST)}`);
  await app.start(`-join=${await invited('-client app-1')} -address=${APP}`);
  await untilReaches(APP, 'west', east.managementToken());
  await untilPrints('operator raft list-peers', /east-2 .* true/);
  await untilPrints('federation members -datacenter=west', /west-1 +server +member/);
  cpSync(second.folder, thief.folder, {
    recursive: true,
    filter: (path) => !basename(path).startsWith('lock-'),
  });
  const uuids = uuidsIn(thief);
  const stolen = [identityOf(thief), forgedIn(thief, 'east', 'east-9')];
  const accepted = () =>
    Promise.all(stolen.flatMap((one) => [EAST, WEST].map((to) => acceptsIdentity(to, one))));
  expect(await accepted()).toEqual([true, true, true, true]);
  expect(await tokensAmong(uuids)).toEqual(
    expect.arrayContaining(['Master Token', 'Datacenter west: replication']),
  );

  expect(await east.output('federation expel -yes east-2')).toContain(': mobius federation rotate');
  await untilPrints(
    'federation status',
    /east-2 was expelled from east, and its host knows secrets/,
  );
  expect(await east.output('federation expel -yes -rotate east-2')).toContain(
    'The secrets are replaced',
  );
  expect((await east.run('federation status')).stdout).not.toContain('was expelled');
  await killProgram(victim);

  expect(await accepted()).toEqual([false, false, false, false]);
  expect(await tokensAmong(uuids)).toEqual([]);
  figure(`${uuids.length} texts in the form of a token were tried in both datacenters`);

  // Under a new name and node ID, so that only the gossip key decides.
  const { gossipKey } = JSON.parse(
    readFileSync(join(thief.folder, 'mobius-data/federation/node.json'), 'utf8'),
  );
  const settings = {
    datacenter: 'east',
    node_name: 'other',
    data_dir: 'other',
    encrypt: gossipKey,
  };
  const addresses = { bind_addr: THIEF, client_addr: THIEF };
  writeFileSync(join(thief.folder, 'other.json'), JSON.stringify({ ...settings, ...addresses }));
  const other = thief.background('agent -config-file=other.json');
  const asked = (line: string) => thief.run(line.replace(' ', ` -http-addr=${THIEF}:8500 `));
  await until(
    'the other agent',
    READY_MS,
    async () => (await asked('members -status=alive')).code === 0,
  );
  for (const address of [EAST, APP, `${WEST}:8302`]) {
    expect((await asked(`join ${address}`)).code, address).toBe(1);
  }
  await killProgram(other);

  // The copy itself, which asks for the secrets that it has missed.
  await east.output('kv put later secret');
  const copy = thief.background(`start ${place(THIEF)}`);
  await until('its failed join', READY_MS, () =>
    copy.lines.some((line) => /join/i.test(line) && /fail/i.test(line)),
  );
  expect(await tokensAmong(uuidsIn(thief))).toEqual([]);
  for (const line of ['operator raft list-peers', 'members', 'members -wan', 'catalog nodes']) {
    expect(await east.output(line), line).not.toMatch(/east-2|other/);
  }
  await untilReaches(APP, 'west', east.managementToken());
});
