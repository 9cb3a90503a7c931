/**
 * Goal: a datacenter that has lost all its servers returns from the backups that it made by itself.
 * The seed chooses the primary or a secondary, the name and address of the new server, the time
 * since the loss, and the moments at which the restore is cut off by a crash.
 */

import { describe, expect, test } from 'vitest';
import { DAY_MS, SECOND_MS } from '../../../src/base/time.ts';
import { BackupDirectory } from '../../../src/federation/backups/directory.ts';
import { newestFirst } from '../../../src/federation/backups/names.ts';
import type { Invitation } from '../../../src/federation/joining/invitation.ts';
import { ManagedNode } from '../../../src/federation/joining/node-folder.ts';
import { createSimulation, type Simulation } from '../../../src/world/simulated/simulation.ts';
import { InvitedHost } from '../../support/federation/invited-hosts.ts';
import { plainBackup, restoreInto } from '../../support/federation/restored.ts';
import { seeds } from '../../support/seeds.ts';
import { useRepeatableSignatures, useSynchronousZlib } from '../../support/world/repeatable.ts';

useRepeatableSignatures();
useSynchronousZlib();

/** Far below the times after which gossip and the catalog forget a node by themselves. */
const RETURN_MS = 90 * SECOND_MS;

interface Successor {
  readonly on: InvitedHost;
  readonly datacenter: string;
  readonly node: string;
  readonly address: string;
  readonly invitation?: Invitation;
}

async function restore(successor: Successor, archive: Uint8Array) {
  const { on, datacenter, node, address, invitation } = successor;
  const { world } = on.host;
  const chunks = (async function* () {
    yield archive;
  })();
  const place = { datacenter, node, address, wanAddress: `${address}:8443` };
  const listenAt = async () => [{ host: address, port: 8443 }];
  const federation = { place, invitation, listenAt, silence: 'refuse' } as const;
  await restoreInto(world, plainBackup(chunks), { source: 'backup', address, federation });
}

/** The newest that any of the servers has, and its time. */
async function newestBackup(servers: readonly InvitedHost[]) {
  const all = [];
  for (const { host } of servers) {
    const { disk } = host.world;
    for (const one of await new BackupDirectory(disk, '/data/backups').list()) {
      all.push({ ...one, archive: await disk.readFile(`/data/backups/${one.Name}`) });
    }
  }
  return newestFirst(all)[0];
}

function hostsOf(simulation: Simulation) {
  return (name: string, address: string, gateway: 'gateway' | 'none' = 'gateway') => {
    const host = new InvitedHost(simulation, name, address, gateway);
    host.settings.set('backup.enabled', true);
    return host;
  };
}

const names = (text: string): string[] =>
  JSON.parse(text)
    .map(
      (row: Record<string, string>) =>
        `${row['Node'] ?? row['Name']} ${row['Address'] ?? row['Addr']}`,
    )
    .sort();

test.each(seeds([1, 2]))('seed %i', { timeout: 600_000 }, async (seed) => {
  const simulation = createSimulation({ seed });
  const either = <T>(...choices: readonly T[]): T =>
    choices[Math.floor(simulation.random.float() * choices.length)] as T;
  const host = hostsOf(simulation);
  const [east, west] = [host('east-1', '10.1.0.11'), host('west-1', '10.2.0.11')];
  const token = await east.found('east', DAY_MS);
  await west.join(await east.invite(token, 'name=west'));
  await east.until(token, '/v1/catalog/nodes?dc=west');
  const write = async (at: InvitedHost, path: string, body: string) =>
    expect(await at.ask(token, 'PUT', path, body)).toMatchObject({ status: 200 });
  const entry = (Name: string) => JSON.stringify({ Kind: 'service-defaults', Name });

  const [lost, first, other, net] =
    seed % 2 === 1 ? ['east', east, west, '10.1.0'] : ['west', west, east, '10.2.0'];
  const [second, app] = [host(`${lost}-2`, `${net}.12`, 'none'), host('app', `${net}.20`, 'none')];
  const servers = either([first], [first, second]);
  if (servers.length > 1)
    await second.join(await first.invite(token, `kind=server&name=${lost}-2`));
  await app.join(await first.invite(token, 'kind=client&name=app'));
  await write(app, '/v1/agent/service/register', '{"Name": "web"}');
  await write(app, '/v1/kv/kept', 'in the backup');
  await write(east, '/v1/config', entry('before'));
  await other.until(token, '/v1/config/service-defaults/before');

  // Nobody orders it: a change of the members is followed by a backup.
  const changedAtMs = first.host.world.clock.now();
  await simulation.run(75 * SECOND_MS);
  const backup = await simulation.settle(newestBackup(servers));
  if (backup === undefined || backup.atMs < changedAtMs - 15 * SECOND_MS) {
    throw new Error('no backup has followed the new members');
  }
  const { archive } = backup;

  const north = host('north-1', '10.3.0.11');
  await north.join(await east.invite(token, 'name=north'));
  await write(east, '/v1/config', entry('after'));
  for (const at of [west, north]) await at.until(token, '/v1/config/service-defaults/after');
  await west.until(token, '/v1/catalog/nodes?dc=north');
  await write(first, '/v1/kv/late', 'not in the backup');
  const indexOf = async (at: InvitedHost, key: string): Promise<number> =>
    JSON.parse((await at.ask(token, 'GET', `/v1/kv/${key}`)).text)[0].ModifyIndex;
  const lateIndex = await indexOf(first, 'late');

  // Only the other datacenters can tell this host that the datacenter is alive.
  const bare = host('bare', `${net}.99`);
  const fresh = {
    on: bare,
    datacenter: lost,
    node: either('new', first.name),
    address: `${net}.99`,
  };
  for (const server of servers) simulation.network.partition(bare.name, server.name);
  await expect(simulation.settle(restore(fresh, archive))).rejects.toThrow(`${lost} is not lost`);

  for (const server of servers) server.crash();
  simulation.network.isolate(bare.name);
  await expect(simulation.settle(restore(fresh, archive))).rejects.toThrow('no other datacenter');
  simulation.network.heal();
  await simulation.run(either(0, 8, 70) * SECOND_MS);

  const successor = either(fresh, fresh, { ...fresh, on: first, address: `${net}.11` });
  const { on: restored, node, address } = successor;
  await simulation.settle(restored.host.world.disk.remove('/data'));
  const beganMs = simulation.nowMs;
  await simulation.settle(restore(successor, archive));
  const tookMs = simulation.nowMs - beganMs;
  await simulation.settle(restored.host.world.disk.remove('/data'));
  for (let crashes = either(0, 1, 3); crashes > 0; crashes -= 1) {
    restore(successor, archive).catch(() => {});
    await simulation.run(Math.max(0, tookMs - simulation.random.float() * either(tookMs, 100)));
    restored.crash();
  }
  await simulation.settle(restore(successor, archive));
  const startedMs = simulation.nowMs;
  await restored.start();

  expect((await simulation.settle(restored.files.read('managementToken'))).trim()).toBe(token);
  await app.until(token, '/v1/kv/kept?raw', (text) => text === 'in the backup');
  const hasOnly = (expected: readonly string[]) => (text: string) =>
    names(text).join() === expected.toSorted().join();
  const nodes = hasOnly([`app ${net}.20`, `${node} ${address}`]);
  await app.until(token, '/v1/agent/members', nodes);
  for (const at of [other, north]) {
    await at.until(token, `/v1/catalog/nodes?dc=${lost}`, nodes);
    await at.until(token, '/v1/agent/members?wan=1', (text) => {
      const own = names(text).filter((name) => name.includes(`.${lost} `));
      return own.join() === `${node}.${lost} ${address}`;
    });
  }
  await app.until(token, '/v1/catalog/nodes?dc=north');
  await north.until(token, `/v1/catalog/service/web?dc=${lost}`, hasOnly([`app ${net}.20`]));
  expect(simulation.nowMs - startedMs).toBeLessThan(RETURN_MS);

  // The hosts of the lost servers return, with their disks.
  for (const server of servers) if (server !== restored) server.begin().catch(() => {});
  await simulation.run(either(5, 40) * SECOND_MS);
  for (const at of [app, other, north]) {
    const { text } = await at.ask(token, 'GET', `/v1/kv/late?dc=${lost}`);
    expect(text, `${at.name} reads from a lost server`).not.toContain('"Value"');
  }
  await app.until(token, '/v1/agent/members', nodes);

  await write(app, '/v1/kv/late', 'written again');
  expect(await indexOf(restored, 'late')).toBeGreaterThan(lateIndex);
  await write(restored, '/v1/config', entry('restored'));
  const entries = ['before', 'restored', ...(lost === 'west' ? ['after'] : [])].sort().join();
  for (const at of [restored, other, north]) {
    await at.until(token, '/v1/config/service-defaults', (text) => {
      const found = JSON.parse(text).map(({ Name }: { readonly Name: string }) => Name);
      return found.sort().join() === entries;
    });
    await at.until(token, '/v1/federation/status', (text) => JSON.parse(text).Healthy);
  }
});

/** Two datacenters, of which `first` has the key `kept`, and will be lost. */
async function pair(lost: 'east' | 'west') {
  const simulation = createSimulation({ seed: 1 });
  const host = hostsOf(simulation);
  const [east, west] = [host('east-1', '10.1.0.11'), host('west-1', '10.2.0.11')];
  let token = await east.found('east', DAY_MS);
  await west.join(await east.invite(token, 'name=west'));
  await east.until(token, '/v1/catalog/nodes?dc=west');
  const [first, other] = lost === 'east' ? [east, west] : [west, east];
  await first.ask(token, 'PUT', '/v1/kv/kept', 'in the backup');
  await simulation.run(15 * SECOND_MS);
  const bare = host('bare', '10.9.0.1');
  const path = '/v1/operator/federation';
  const isDone = (text: string): boolean => JSON.parse(text).Phase === 'done';
  const order = async (at: InvitedHost, what: string): Promise<void> => {
    const { status, text } = await at.ask(token, 'PUT', `${path}/${what}`);
    expect(status, text).toBe(200);
  };
  const tokenOf = async ({ files }: InvitedHost) =>
    (await simulation.settle(files.read('managementToken'))).trim();
  return {
    ...{ simulation, first, other, bare },
    invitation: () => other.invite(token, `name=${lost}`),
    async backUp(): Promise<Uint8Array> {
      const { Ordered } = JSON.parse((await first.ask(token, 'PUT', '/v1/operator/backups')).text);
      const status = '/v1/operator/backups/status';
      await first.until(token, status, (text) => JSON.parse(text).Served >= Ordered);
      return (await simulation.settle(newestBackup([first])))?.archive ?? Buffer.of();
    },
    async change(what: string): Promise<void> {
      await order(other, what);
      await other.until(token, `${path}/progress`, isDone);
    },
    async rotate(parts: string): Promise<void> {
      await order(east, `rotate?parts=${parts}`);
      await simulation.run(30 * SECOND_MS);
      token = await tokenOf(east);
      await east.until(token, `${path}/rotation`, isDone);
    },
    restore(archive: Uint8Array, more: Partial<Successor> = {}): Promise<void> {
      const successor = { on: bare, datacenter: lost, node: 'new', address: '10.9.0.1', ...more };
      return simulation.settle(restore(successor, archive));
    },
    async expectWhole(): Promise<void> {
      await bare.start();
      await other.until(token, `/v1/kv/kept?raw&dc=${lost}`, (text) => text === 'in the backup');
      await other.ask(token, 'PUT', '/v1/config', '{"Kind": "service-defaults", "Name": "later"}');
      await bare.until(token, '/v1/config/service-defaults/later');
      await simulation.run(20 * SECOND_MS);
      await bare.until(token, '/v1/federation/status', (text) => JSON.parse(text).Healthy);
      expect(await tokenOf(bare)).toBe(token);
    },
    statusWith: async (secret: string) =>
      (await bare.ask(secret, 'GET', '/v1/acl/token/self')).status,
    token: () => token,
  };
}

const permit = (service: string): string => `/v1/operator/permits?node=app&service=${service}`;

/** The services of the permits, by their policies and then by their tokens. */
async function permitted(at: InvitedHost, token: string): Promise<readonly string[]> {
  const policies = await at.ask(token, 'GET', '/v1/acl/policies');
  const tokens = await at.ask(token, 'GET', '/v1/acl/tokens');
  return (policies.text + tokens.text).match(/(?<=: service )\w+/g) ?? [];
}

test('"snapshot restore" brings back a permit only into a store that was lost', {
  timeout: 600_000,
}, async () => {
  const simulation = createSimulation({ seed: 1 });
  const east = hostsOf(simulation)('east-1', '10.1.0.11');
  const token = await east.found('east', DAY_MS);
  await east.ask(token, 'PUT', permit('api'));
  await simulation.run(75 * SECOND_MS);
  const archive = Buffer.from((await simulation.settle(newestBackup([east])))?.archive ?? []);
  const restored = async () => {
    expect(await east.ask(token, 'PUT', '/v1/snapshot', archive)).toMatchObject({ status: 200 });
    return permitted(east, token);
  };
  east.crash();
  await simulation.settle(east.host.world.disk.remove('/data/raft'));
  await east.start();
  expect(await restored()).toContain('api');
  await east.ask(token, 'DELETE', permit('api'));
  expect(await restored()).toEqual([]);
});

describe('what has happened since the backup', { timeout: 600_000 }, () => {
  test('a primary that was replaced returns as a secondary', async () => {
    const scene = await pair('east');
    const archive = await scene.backUp();
    scene.first.crash();
    await scene.simulation.run(30 * SECOND_MS);
    await scene.change('promote?name=west&force');
    await scene.restore(archive);
    await scene.expectWhole();
  });

  test('a restored primary is followed, although it had another leader since', async () => {
    const scene = await pair('east');
    const { first, other } = scene;
    const archive = await scene.backUp();
    first.crash();
    await first.start();
    await first.ask(
      scene.token(),
      'PUT',
      '/v1/config',
      '{"Kind":"service-defaults","Name":"lost"}',
    );
    await other.until(scene.token(), '/v1/config/service-defaults/lost');
    first.crash();
    await scene.restore(archive);
    await scene.expectWhole();
    await other.until(
      scene.token(),
      '/v1/config/service-defaults',
      (text) => !text.includes('lost'),
    );
  });

  test('a restored primary revives no replaced secret', async () => {
    const scene = await pair('east');
    await scene.rotate('gossip-key,tokens,agent-ca');
    const [archive, replaced] = [await scene.backUp(), scene.token()];
    await scene.rotate('gossip-key,tokens');
    scene.first.crash();
    await scene.restore(archive);
    await scene.expectWhole();
    expect(await scene.statusWith(replaced)).toBe(403);
  });

  test('a client agent that was off during a rotation finds the restored server', async () => {
    const scene = await pair('east');
    const { simulation, first } = scene;
    const app = hostsOf(simulation)('app', '10.1.0.20', 'none');
    await app.join(await first.invite(scene.token(), 'kind=client&name=app'));
    await simulation.run(15 * SECOND_MS);
    app.crash();
    await simulation.run(15 * SECOND_MS);
    await scene.rotate('gossip-key,agent-ca');
    const archive = await scene.backUp();
    first.crash();
    await scene.restore(archive);
    await scene.expectWhole();
    await app.start();
    await simulation.run(RETURN_MS);
    expect(await app.ask(scene.token(), 'GET', '/v1/kv/kept?raw')).toMatchObject({
      status: 200,
      text: 'in the backup',
    });
  });

  test('a restored primary revives no permit that was taken back', async () => {
    const scene = await pair('east');
    const { first, other, bare } = scene;
    for (const name of ['kept', 'revoked']) await first.ask(scene.token(), 'PUT', permit(name));
    const archive = await scene.backUp();
    await first.ask(scene.token(), 'DELETE', permit('revoked'));
    await scene.simulation.run(20 * SECOND_MS);
    expect(await permitted(other, scene.token())).toEqual(['kept', 'kept']);
    first.crash();
    await scene.restore(archive);
    await bare.start();
    expect(await permitted(bare, scene.token())).toEqual(['kept', 'kept']);
  });

  test('a backup of a replaced certificate authority needs a new invitation', async () => {
    const scene = await pair('west');
    const archive = await scene.backUp();
    const signerAt = async (host: InvitedHost) =>
      JSON.parse((await host.ask(scene.token(), 'GET', '/v1/operator/backups/status')).text).Signer;
    const signer = await signerAt(scene.first);
    await scene.rotate('agent-ca');
    scene.first.crash();
    await expect(scene.restore(archive)).rejects.toThrow('too old to be trusted');
    await scene.change('remove?name=west');
    await scene.restore(archive, { invitation: await scene.invitation() });
    await scene.expectWhole();
    expect([signer.length, await signerAt(scene.bare)]).toEqual([32, signer]);
  });
});

test('a snapshot from before the loss is planned and restored on the new host', {
  timeout: 600_000,
}, async () => {
  const scene = await pair('west');
  const { first, other, bare, simulation } = scene;
  const [archive, token] = [Buffer.from(await scene.backUp()), scene.token()];
  first.crash();
  await scene.restore(archive, { node: first.name });
  await scene.expectWhole();
  const planned = async (of: Uint8Array | undefined) =>
    (await bare.ask(token, 'PUT', '/v1/snapshot/plan', Buffer.from(of ?? []))).text;
  const ofEast = (await simulation.settle(newestBackup([other])))?.archive;
  expect(await planned(ofEast)).toContain('The snapshot is of east, not of west');
  expect(await planned(Buffer.from('age-encryption.org/v1\n'))).toContain('it is encrypted');
  const plan = await planned(archive);
  expect(plan).toContain('stay out: the former west-1.');
  expect(plan).not.toContain('The snapshot is of');

  expect(await bare.ask(token, 'PUT', '/v1/snapshot', archive)).toMatchObject({ status: 200 });
  const restoredMs = simulation.nowMs;
  await other.until(token, '/v1/catalog/service/mesh-gateway?dc=west', (text) =>
    text.includes('"ServiceAddress":"10.9.0.1"'),
  );
  expect(simulation.nowMs - restoredMs).toBeLessThan(10 * SECOND_MS);
});

test('another datacenter gets no backup with the key of the certificate authority', {
  timeout: 600_000,
}, async () => {
  const scene = await pair('east');
  const { first: east, other: west, simulation } = scene;
  const host = hostsOf(simulation);
  const [second, app] = [host('east-2', '10.1.0.12', 'none'), host('app', '10.1.0.20', 'none')];
  await second.join(await east.invite(scene.token(), 'kind=server&name=east-2'));
  await app.join(await east.invite(scene.token(), 'kind=client&name=app'));
  const token = (await simulation.settle(ManagedNode.open(west.files)))?.record.replicationToken;
  const ask = (at: InvitedHost, method: 'GET' | 'PUT', path: string) =>
    at.ask(token ?? '', method, `/v1/operator/backups${path}&dc=east`);
  // The leader refuses this one without the library of age, which needs real time.
  const order = '?recipients=AGE-SECRET-KEY-1';
  for (const own of [second, app]) expect((await ask(own, 'PUT', order)).status).toBe(400);
  const refusal = { status: 403, text: expect.stringContaining('run this on a host of east') };
  expect(await ask(west, 'PUT', order)).toEqual(refusal);
  expect((await ask(west, 'PUT', '?')).status).toBe(200);

  await scene.backUp();
  const file = `/file?name=${(await simulation.settle(newestBackup([east])))?.Name}`;
  expect((await ask(app, 'GET', file)).status).toBe(200);
  expect((await ask(west, 'GET', file)).status).toBe(403);

  const made = async (what: string, body: object) =>
    JSON.parse(
      (await east.ask(scene.token(), 'PUT', `/v1/acl/${what}`, JSON.stringify(body))).text,
    );
  await made('policy', { Name: 'operator', Rules: 'operator = "write"\nacl = "read"' });
  const { SecretID } = await made('token', { Policies: [{ Name: 'operator' }] });
  expect(await east.ask(SecretID, 'GET', `/v1/operator/backups${file}`)).toMatchObject({
    status: 403,
    text: expect.stringContaining('acl:write'),
  });
});

test.each(['its address', 'a new address'])(
  'a hub whose peers dial out returns at %s',
  {
    timeout: 600_000,
  },
  async (where) => {
    const simulation = createSimulation({ seed: 1 });
    const host = hostsOf(simulation);
    const [hub, bare] = [host('hub-1', '10.1.0.11'), host('bare', '10.9.0.1')];
    const [shop, late] = ['shop', 'late'].map(
      (name, at) => new InvitedHost(simulation, `${name}-1`, `10.${2 + at}.0.11`, 'dials out'),
    ) as [InvitedHost, InvitedHost];
    const token = await hub.found('hub', DAY_MS);
    await shop.join(await hub.invite(token, 'name=shop'));
    await simulation.run(75 * SECOND_MS);
    const archive = (await simulation.settle(newestBackup([hub])))?.archive ?? Buffer.of();
    await late.join(await hub.invite(token, 'name=late'));
    await shop.until(token, '/v1/catalog/nodes?dc=late');
    await simulation.run(20 * SECOND_MS);
    hub.crash();

    const on = where === 'its address' ? hub : bare;
    const successor = { on, datacenter: 'hub', node: 'new', address: on.address };
    await simulation.settle(on.host.world.disk.remove('/data'));
    if (on === bare) {
      await expect(simulation.settle(restore(successor, archive))).rejects.toThrow(
        'set-address hub',
      );
      const path = '/v1/operator/federation/address?name=hub&address=10.9.0.1:8443';
      for (const spoke of [shop, late]) {
        expect(await spoke.ask(token, 'PUT', path)).toMatchObject({ status: 200 });
      }
    }
    await simulation.settle(restore(successor, archive));
    await on.start();
    for (const name of ['shop', 'late']) await on.until(token, `/v1/catalog/nodes?dc=${name}`);
    await late.until(token, '/v1/catalog/nodes?dc=hub', (text) => text.includes('"new"'));
  },
);

test('a hub is not told to fetch its backups through its own gateway', {
  timeout: 600_000,
}, async () => {
  const simulation = createSimulation({ seed: 1 });
  const hub = hostsOf(simulation)('hub-1', '10.1.0.11');
  const recipient = 'age1ql3z7hjy54pw3hyww5ayyfg7zqgvc7w3j2elw8zmrj2kg5sfn9aqmcac8p';
  hub.settings.set('backup.recipients', [recipient]);
  const shop = new InvitedHost(simulation, 'shop-1', '10.2.0.11', 'dials out');
  const token = await hub.found('hub', DAY_MS);
  await shop.join(await hub.invite(token, 'name=shop'));
  await hub.until(token, '/v1/federation/status', (text) => JSON.parse(text).Healthy);
  const published = (text: string) => text.includes('10.1.0.11') && !text.includes('critical');
  await hub.until(token, '/v1/internal/federation-state/shop', published);
  const { status, text } = await hub.ask(token, 'PUT', '/v1/operator/backups?add-keeper=shop');
  expect(status, text).toBe(200);
  expect(JSON.parse(text)).toMatchObject({ RestoreFrom: [], DialsOut: false });
  await hub.until(token, '/v1/operator/backups/status?dc=shop', (of) => JSON.parse(of).DialsOut);
});
