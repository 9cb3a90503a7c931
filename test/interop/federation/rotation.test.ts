// `federation rotate`, and the faults of secrets that heal by themselves, with real processes.

import { X509Certificate } from 'node:crypto';
import { readFileSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { connect } from 'node:tls';
import { gunzipSync } from 'node:zlib';
import { afterAll, beforeAll, expect, test, vi } from 'vitest';
import { DAY_MS } from '../../../src/base/time.ts';
import { BUNDLE, killProgram, NETWORK, type Program, pause, until } from '../program.ts';
import { type Host, Hosts, READY_MS, untilReaches } from '../started-nodes.ts';

const CALL_PACE_MS = 20;

vi.setConfig({ testTimeout: 4 * READY_MS });
const at = (end: string): string => `${NETWORK}.${end}`;
const [EAST, WEST, APP] = [at('61.1'), at('62.1'), at('62.2')];
const place = (address: string): string => `-address=${address} -wan-address=${address}:8443`;

const hosts = new Hosts();
const [east, west, app] = [hosts.host('east'), hosts.host('west'), hosts.host('app')];
const running = new Map<Host, Program>();

const file = (host: Host, name: string): string =>
  readFileSync(join(host.folder, 'mobius-data/federation', name), 'utf8');
const record = (host: Host) => JSON.parse(file(host, 'node.json'));
const tokensOf = (host: Host): string[] =>
  host === app
    ? [record(host).agentToken]
    : [record(host).agentToken, record(host).replicationToken, file(host, 'gateway.token').trim()];
const ask = (address: string, path: string, token = east.managementToken(), method = 'GET') =>
  fetch(`http://${address}:8500${path}`, { method, headers: { 'X-Consul-Token': token } });
const isKnown = async (address: string, token: string): Promise<boolean> =>
  (await ask(address, '/v1/acl/token/self', token)).ok;
const kill = (host: Host) => killProgram(running.get(host) as Program);

/** Whether the server port keeps a connection with this certificate. */
function serves(address: string, identity: { cert: string; key: string }): Promise<boolean> {
  const options = { ...identity, ALPNProtocols: ['consul/rpc-single'], rejectUnauthorized: false };
  const socket = connect({ host: address, port: 8300, ...options });
  return new Promise<boolean>((resolve) => {
    socket.on('error', () => resolve(false)).on('close', () => resolve(false));
    socket.on('data', () => resolve(true));
    // In msgpack: the header of a call of Status.Ping, and its empty request.
    socket.write(Buffer.from('\x82\xadServiceMethod\xabStatus.Ping\xa3Seq\x01\x80', 'latin1'));
  }).finally(() => socket.destroy());
}

beforeAll(async () => {
  running.set(east, await east.start(`-datacenter=east -node=east-1 ${place(EAST)}`));
  const invitation = await east.output('federation invite -trusted west');
  running.set(west, await west.start(`-join=${invitation} -node=west-1 ${place(WEST)}`));
  await untilReaches(EAST, 'west', east.managementToken());
  const ofApp = await east.output('federation invite -client -datacenter=west app');
  running.set(app, await app.start(`-join=${ofApp} -address=${APP}`));
  await untilReaches(APP, 'east', east.managementToken());
  await until('all nodes on record', READY_MS, async () => {
    const { code } = await east.run('federation rotate -plan');
    return code === 0;
  });
}, 3 * READY_MS);
afterAll(() => hosts.close());

test('a snapshot for another datacenter lacks the key of the authority', async () => {
  const keyLine = file(east, 'ca-key.pem').split('\n')[1] ?? '';
  const saved = async (address: string): Promise<Buffer> => {
    const answer = await ask(address, '/v1/snapshot?dc=east', record(west).replicationToken);
    expect(answer.status).toBe(200);
    return Buffer.from(await answer.arrayBuffer());
  };
  const foreign = await saved(WEST);
  expect(gunzipSync(foreign).includes(keyLine)).toBe(false);
  expect(gunzipSync(await saved(EAST)).includes(keyLine)).toBe(true);
  writeFileSync(join(west.folder, 'east.snap'), foreign);
  expect(await west.output('snapshot inspect east.snap')).toContain('ACLToken');
});

test('no call fails in a rotation, and the old tokens and certificates are refused', async () => {
  const made = await fetch(`http://${EAST}:8500/v1/acl/token`, {
    method: 'PUT',
    headers: { 'X-Consul-Token': east.managementToken() },
    body: '{"Description":"caller","Policies":[{"Name":"global-management"}]}',
  });
  const { SecretID: caller } = (await made.json()) as { SecretID: string };
  await untilReaches(APP, 'east', caller);
  await untilReaches(EAST, 'west', caller);
  const old = [east.managementToken(), ...[east, west, app].flatMap(tokensOf)];
  const identity = () => ({ cert: file(west, 'agent.pem'), key: file(west, 'agent-key.pem') });
  const [oldIdentity, oldSnapshot] = [identity(), await (await ask(EAST, '/v1/snapshot')).blob()];
  expect(await serves(EAST, oldIdentity)).toBe(true);

  const statuses = new Set<number>();
  let isOver = false;
  const calls = (async () => {
    for (; !isOver; await pause(CALL_PACE_MS)) {
      statuses.add((await ask(APP, '/v1/kv/a?dc=east', caller, 'PUT')).status);
      statuses.add((await ask(EAST, '/v1/kv/a?dc=west', caller, 'PUT')).status);
    }
  })();
  const printed = await east.output('federation rotate -yes -gossip-key -tokens -agent-ca');
  isOver = true;
  await calls;
  expect([...statuses]).toEqual([200]);
  expect(printed).toMatch(/has the new management token\.\n\nNot replaced:\n.* caller\./);
  for (const address of [EAST, WEST]) {
    for (const token of old) expect(await isKnown(address, token)).toBe(false);
    expect([await serves(address, oldIdentity), await serves(address, identity())]).toEqual([
      false,
      true,
    ]);
  }

  const headers = { 'X-Consul-Token': east.managementToken() };
  const restored = await fetch(`http://${EAST}:8500/v1/snapshot`, {
    method: 'PUT',
    headers,
    body: oldSnapshot,
  });
  expect(restored.status).toBe(200);
  for (const token of old) expect(await isKnown(EAST, token)).toBe(false);
  for (const token of tokensOf(east)) expect(await isKnown(EAST, token)).toBe(true);
  expect(await serves(EAST, oldIdentity)).toBe(false);
});

test('a deleted token of the gateway is replaced, also for the next start', async () => {
  const token = file(west, 'gateway.token').trim();
  const self = await ask(EAST, '/v1/acl/token/self', token);
  const { AccessorID } = (await self.json()) as { AccessorID: string };
  await east.output(`acl token delete -accessor-id=${AccessorID}`);
  await until('a new token', READY_MS, () => file(west, 'gateway.token').trim() !== token);
  await kill(west);
  running.set(west, await west.start(''));
  await untilReaches(EAST, 'west', east.managementToken());
});

test('a datacenter and a client agent that were off fetch all that they have missed', async () => {
  const [authority, oldTokens] = [file(west, 'ca.pem'), [west, app].flatMap(tokensOf)];
  await Promise.all([west, app].map(kill));
  await until('a link that is down', READY_MS, async () =>
    (await (await ask(EAST, '/v1/catalog/nodes?dc=west')).text()).includes('Down since'),
  );
  const printed = await east.output('federation rotate -yes -gossip-key -tokens -agent-ca');
  expect(printed).toContain('These fetch their secrets when they return:\n  - west\n');
  const [old, key] = [record(east).gossipKey, await east.output('keygen')];
  for (const step of [`install=${key}`, `use=${key}`, `remove=${old}`])
    await east.output(`keyring -${step}`);

  running.set(west, await west.start(''));
  await until(
    'the new authority of west',
    READY_MS,
    () => !file(west, 'trusted-cas.pem').includes(authority),
  );
  running.set(app, await app.start(''));
  await untilReaches(APP, 'east', east.managementToken());
  await until('all files', READY_MS, () =>
    [west, app].every(
      (host) =>
        record(host).gossipKey === key && !file(host, 'trusted-cas.pem').includes(authority),
    ),
  );
  await until('new tokens that work', READY_MS, async () => {
    const tokens = [west, app].flatMap(tokensOf);
    const known = await Promise.all(tokens.map((token) => isKnown(WEST, token)));
    return known.every(Boolean) && !tokens.some((token) => oldTokens.includes(token));
  });
});

test('an intermediate that was signed while the clocks were ahead is replaced', async () => {
  await Promise.all([...running.keys()].map(kill));
  const [first, second] = [at('63.1'), at('64.1')];
  const run = (aheadMs: number) =>
    [first, second].map((address, number) => {
      const host = hosts.host(`clock-${number}`);
      const shift = `data:text/javascript,const now = Date.now; Date.now = () => now() + ${aheadMs};`;
      const flags = `-server -bootstrap -data-dir=data -node=s -datacenter=dc${number} -bind=${address} -client=${address} -retry-join-wan=${first} -retry-interval-wan=1s`;
      const hcl = '-hcl=primary_datacenter = "dc0", connect { enabled = true }';
      return host.launch([
        process.execPath,
        '--import',
        shift,
        BUNDLE,
        'agent',
        ...flags.split(' '),
        hcl,
      ]);
    });
  const untilBegins = (what: string, holds: (fromMs: number) => boolean) =>
    until(what, READY_MS, async () => {
      const answer = await ask(second, '/v1/connect/ca/roots', '').catch(() => undefined);
      const { Roots } = (answer?.ok ? await answer.json() : {}) as {
        Roots?: { IntermediateCerts: string[] | null }[];
      };
      const pem = Roots?.[0]?.IntermediateCerts?.at(-1);
      return pem !== undefined && holds(Date.parse(new X509Certificate(pem).validFrom));
    });
  for (const aheadMs of [0, 400 * DAY_MS, 0]) {
    const programs = run(aheadMs);
    await untilBegins(
      `an intermediate for ${aheadMs} ms`,
      (fromMs) => Math.abs(Date.now() + aheadMs - fromMs) < DAY_MS,
    );
    await Promise.all(programs.map(killProgram));
  }
});
