// Pools of our members and HashiCorp's own, with current libraries and those of Consul 1.9.

import { existsSync, mkdtempSync, readFileSync, rmSync, writeFileSync } from 'node:fs';
import { networkInterfaces, tmpdir } from 'node:os';
import { join as joinPath } from 'node:path';
import { afterAll, afterEach, beforeEach, describe, expect, test } from 'vitest';
import { LAN_TIMING } from '../../../machines/gossip/config.ts';
import { distance } from '../../../machines/gossip/vivaldi.ts';
import { encodeDead, encodeSuspect } from '../../../src/wire/gossip/messages.ts';
import { encodeSerf } from '../../../src/wire/gossip/serf.ts';
import type { GossipMember } from '../../support/gossip/gossip-member.ts';
import { goPeer, pathOr } from '../peers/find.ts';
import {
  addressOf,
  FAST,
  type GoMember,
  join,
  LONG_PROBES,
  LONG_ROUNDS,
  logged,
  MixedPool,
  OTHER_ADDRESS,
  PATIENT,
  poolOf,
  untilTogether,
} from '../peers/gossip-peer.ts';
import { rumours } from '../peers/rumours.ts';
import { figure, pause, skipLoudly, until } from '../program.ts';

const LIMIT_MS = 15_000;
/** An interval that no test reaches. */
const NEVER_MS = 3_600_000;
const VERSIONS = [
  { libraries: "today's memberlist and serf", variant: undefined },
  { libraries: 'memberlist and serf of Consul 1.9', variant: 'consul19' },
] as const;

const KEYS = [7, 8, 9].map((byte) => Buffer.alloc(16, byte).toString('base64'));
const [KEY = '', SECOND_KEY = '', THIRD_KEY = ''] = KEYS;

const hasIpv6 = Object.values(networkInterfaces()).some((addresses) =>
  addresses?.some(({ address }) => address === '::1'),
);
if (!hasIpv6) skipLoudly('gossip over IPv6', 'this machine has no ::1');

const folder = mkdtempSync(joinPath(tmpdir(), 'mobius-go-gossip-'));
afterAll(() => rmSync(folder, { recursive: true, force: true }));

function keyRingFile(name: string, keys: readonly string[]): string {
  const path = joinPath(folder, `${name}-${process.hrtime.bigint()}.json`);
  writeFileSync(path, JSON.stringify(keys), { mode: 0o600 });
  return path;
}

function ask<T>(member: GossipMember, message: object): Promise<T> {
  const options = { timeoutMs: LIMIT_MS };
  return member.post.ask('gossip.lan', message as never, options) as Promise<T>;
}

describe.each(VERSIONS)('with $libraries', ({ variant }) => {
  const path = pathOr(
    `gossip with ${variant ?? 'the current'} libraries`,
    goPeer('gossip', variant),
  );
  let pool: MixedPool;

  beforeEach((context) => {
    if (path === null) context.skip();
    else pool = new MixedPool(path);
  });
  afterEach(() => pool?.end());

  /** Starts members; all others have joined our first one. */
  async function standing(
    goNames: readonly string[],
    ourNames: readonly string[],
    options: Partial<typeof PATIENT> = {},
  ): Promise<{ go: readonly GoMember[]; ours: readonly GossipMember[] }> {
    const ours = await Promise.all(ourNames.map((name) => pool.ours(name, options.ours)));
    const go = await Promise.all(goNames.map((name) => pool.go(name, options.go)));
    const first = addressOf(ours[0] as GossipMember);
    for (const member of go) expect(await member.join(first)).toBe(1);
    for (const member of ours.slice(1)) expect(await join(member, first)).toBe(1);
    await untilTogether(go, ours);
    return { go, ours };
  }

  test('one pool: joins, tags, events and queries both ways', async () => {
    const a = await pool.go('go-a', { Tags: { role: 'web' } });
    const b = await pool.go('go-b');
    const x = await pool.ours('ours-x');
    expect(await join(x, a.address)).toBe(1);
    expect(await b.join(addressOf(x))).toBe(1);
    await untilTogether([a, b], [x]);
    expect(x.view()?.members.get('go-a')?.tags).toEqual({ role: 'web' });
    const seen = (await b.members()).find((member) => member.Name === 'ours-x');
    expect(seen).toMatchObject({ Address: addressOf(x), Tags: { role: 'ours' } });

    await a.order('event', { Name: 'deploy', Payload: Buffer.from('v1').toString('base64') });
    await until('ours hears of the event', LIMIT_MS, () => x.events.length === 1);
    expect(x.events[0]).toMatchObject({ name: 'deploy', payload: Buffer.from('v1') });
    const payload = Buffer.from('of ours');
    await ask(x, { type: 'user-event.fire', name: 'ours', payload, coalesce: false });
    await until('both hear of ours', LIMIT_MS, () =>
      [a, b].every((go) => go.heard('event').some((event) => event.payload === 'of ours')),
    );

    const asking = a.query({ Name: 'up', Payload: Buffer.from('?').toString('base64'), Relay: 1 });
    await until('ours is asked', LIMIT_MS, () => x.queries.length === 1);
    const { key } = x.queries[0] ?? { key: '' };
    await ask(x, { type: 'query.respond', key, payload: Buffer.from('yes') });
    const told = await asking;
    expect([...told.Acks].sort()).toEqual(['go-a', 'go-b', 'ours-x']);
    expect(Buffer.from(told.Responses['ours-x'] ?? '', 'base64').toString()).toBe('yes');
    const outcome = await ask<{ acks: string[]; responses: { from: string }[] }>(x, {
      type: 'query.start',
      name: 'who',
      payload: Buffer.from('goes there'),
      filters: [{ kind: 'nodes', names: ['go-a', 'go-b'] }],
      acks: 'request',
      relayFactor: 1,
      timeoutMs: 1_000,
    });
    expect([...outcome.acks].sort()).toEqual(['go-a', 'go-b']);
    expect(outcome.responses.map(({ from }) => from).sort()).toEqual(['go-a', 'go-b']);

    await a.order('tags', { Tags: { color: 'blue' } });
    await ask(x, { type: 'tags.set', tags: { color: 'red' } });
    await until('tags are seen', LIMIT_MS, async () => {
      const ours = (await b.members()).find((member) => member.Name === 'ours-x');
      const theirs = x.view()?.members.get('go-a')?.tags['color'];
      return theirs === 'blue' && ours?.Tags?.['color'] === 'red';
    });
  });

  test.skipIf(!hasIpv6)('one pool over IPv6', async () => {
    const a = await pool.go('go-a', { Bind: '::1' });
    const b = await pool.go('go-b', { Bind: '::1' });
    const x = await pool.ours('ours-x', {}, { address: '::1' });
    expect(await join(x, a.address)).toBe(1);
    expect(await b.join(addressOf(x))).toBe(1);
    await untilTogether([a, b], [x]);
    await a.order('event', { Name: 'deploy', Payload: '' });
    await until('ours hears of the event', LIMIT_MS, () => x.events.length === 1);
    const told = await a.query({ Name: 'up', Payload: '', Relay: 1 });
    expect([...told.Acks].sort()).toEqual(['go-a', 'go-b', 'ours-x']);
    await a.gate({ DropPacketsIn: true });
    await until('pings over streams are answered', LIMIT_MS, () => {
      return logged(x, 'Was able to connect to go-a') && a.logged('Was able to connect to ours-x');
    });
  });

  test('events from before a join are sent to members that request them', async () => {
    const { go, ours } = await standing(['go-a'], ['ours-x']);
    const [a] = go as [GoMember];
    const [x] = ours as [GossipMember];
    const past = ['first', 'second', 'third'];
    for (const name of past.slice(0, 2)) await a.order('event', { Name: name, Payload: '' });
    await until('ours hears of them', LIMIT_MS, () => x.events.length === 2);
    const payload = Buffer.from('p');
    await ask(x, { type: 'user-event.fire', name: 'third', payload, coalesce: false });
    await until('its peer hears of it', LIMIT_MS, () => a.heard('event').length === 3);
    const b = await pool.go('go-b');
    await b.join(addressOf(x));
    const y = await pool.ours('ours-y');
    const addresses = [a.address];
    await ask(y, { type: 'members.join', addresses, oldEvents: 'replay' });
    await until('both know the past', LIMIT_MS, () => {
      const heard = b.heard('event').map(({ name }) => name);
      const told = y.events.map(({ name }) => name);
      return past.every((name) => heard.includes(name) && told.includes(name));
    });
    const c = await pool.go('go-c');
    expect(await c.order('join', { Addresses: [addressOf(x)], IgnoreOld: true })).toBe(1);
    const z = await pool.ours('ours-z');
    expect(await join(z, a.address)).toBe(1);
    await untilTogether([a, b, c], [x, y, z]);
    expect([...c.heard('event'), ...z.events]).toEqual([]);
  });

  test('a restarted member rejoins the pool from its snapshot', async () => {
    const { go, ours } = await standing(['go-a'], ['ours-x']);
    const [a] = go as [GoMember];
    const [x] = ours as [GossipMember];
    const snapshot = joinPath(folder, `snapshot-${process.hrtime.bigint()}`);
    const first = await pool.ours('ours-back', {}, { snapshot });
    expect(await join(first, a.address)).toBe(1);
    await untilTogether([a], [x, first]);
    const { port } = first.transport.endpoint;
    await until('it is written down', LIMIT_MS, () => {
      return existsSync(snapshot) && readFileSync(snapshot, 'utf8').includes('alive: go-a');
    });
    first.kill();
    await first.transport.close();
    await until('it has failed', LIMIT_MS, async () => (await a.status('ours-back')) === 'failed');
    const again = await pool.ours('ours-back', { tags: { role: 'new' } }, { snapshot, port });
    await untilTogether([a], [x, again]);
    await until('its new tags are known', LIMIT_MS, async () => {
      const seen = (await a.members()).find(({ Name }) => Name === 'ours-back');
      return seen?.Tags?.['role'] === 'new';
    });
  });

  test('a member that leaves is left, never failed, on both sides', async () => {
    const { go, ours } = await standing(['go-a', 'go-b'], ['ours-x', 'ours-y'], PATIENT);
    const [a, b] = go as [GoMember, GoMember];
    const [x, y] = ours as [GossipMember, GossipMember];
    await Promise.all([b.order('leave'), ask(y, { type: 'members.leave' })]);
    await until('both have left', LIMIT_MS, async () => {
      const atGo = [await a.status('go-b'), await a.status('ours-y')];
      return [...atGo, x.status('go-b'), x.status('ours-y')].every((status) => status === 'left');
    });
    expect(x.changes.filter((change) => change.kind === 'failed')).toEqual([]);
    expect(a.logged('has failed')).toBe(false);
  });

  test('messages with any key of a key ring are decrypted, and keys can be rotated by both sides', async () => {
    const a = await pool.go('go-a', { Keys: [SECOND_KEY, KEY] });
    const b = await pool.go('go-b', { Keys: [KEY, SECOND_KEY] });
    const keyRing = keyRingFile('ours-x', [KEY, SECOND_KEY]);
    const x = await pool.ours('ours-x', {}, { keyRing });
    expect(await a.join(addressOf(x))).toBe(1);
    expect(await join(x, b.address)).toBe(1);
    await untilTogether([a, b], [x]);
    const key = Buffer.from(THIRD_KEY, 'base64');
    const change = (operation: string, raw: Uint8Array = Buffer.alloc(0)) =>
      ask<object>(x, { type: 'keys.change', operation, key: raw, relayFactor: 0 });
    expect(await change('install', key)).toMatchObject({ error: '', nodes: 3 });
    expect(await a.order('keys', { Operation: 'use', Key: THIRD_KEY })).toMatchObject({
      NumErr: 0,
    });
    expect(await change('remove', Buffer.from(KEY, 'base64'))).toMatchObject({ error: '' });
    await a.order('keys', { Operation: 'remove', Key: SECOND_KEY });
    const rings = { error: '', keys: { [THIRD_KEY]: 3 }, primaryKeys: { [THIRD_KEY]: 3 } };
    expect(await change('list')).toMatchObject(rings);
    expect(await a.order('keys', { Operation: 'list' })).toMatchObject({
      Keys: { [THIRD_KEY]: 3 },
    });
    expect(x.changes.filter((change) => change.kind === 'failed')).toEqual([]);
  });

  test('a member with a wrong key, or without any, is rejected with a reason', async () => {
    const x = await pool.ours('ours-x', {}, { encrypt: KEY });
    const plain = await pool.go('go-plain');
    const foreign = await pool.go('go-foreign', { Keys: [SECOND_KEY] });
    const keyless = await pool.ours('ours-keyless');
    await expect(foreign.join(addressOf(x))).rejects.toThrow(/no installed keys could decrypt/i);
    await expect(plain.join(addressOf(x))).rejects.toThrow(/encryption is not configured/);
    await expect(join(x, foreign.address)).rejects.toThrow(/no installed keys could decrypt/i);
    await expect(join(keyless, foreign.address)).rejects.toThrow(/encryption is not configured/);
    expect(logged(x, 'No installed keys could decrypt the message')).toBe(true);
    expect(logged(x, 'Encryption is configured but remote state is not encrypted')).toBe(true);
    expect(x.view()?.members.size).toBe(1);
  });

  test('memberlist protocol 1, which pads encrypted messages, is supported', async () => {
    const x = await pool.ours('ours-x', LONG_PROBES.ours, { encrypt: KEY });
    // With this protocol all members had the same port, so that their addresses must differ.
    const old = await pool.go('go-old', {
      ...LONG_PROBES.go,
      Bare: true,
      Protocol: 1,
      Keys: [KEY],
      Bind: OTHER_ADDRESS,
      Port: x.transport.endpoint.port,
    });
    expect(await old.join(addressOf(x))).toBe(1);
    await until('both see each other', LIMIT_MS, async () => {
      const names = (await old.nodes()).map(({ Name }) => Name);
      return names.includes('ours-x') && x.status('go-old') === 'alive';
    });
    await pause(10 * LONG_ROUNDS.probeIntervalMs); // No probe may fail in these rounds.
    expect(x.status('go-old')).toBe('alive');
    expect(old.logged('Suspect ours-x')).toBe(false);
    expect(poolOf(x).counts).toMatchObject({ packetsUnreadable: 0, probesFailed: 0 });
  });

  test.each([
    { ours: 'off', theirs: 'off' },
    { ours: 'off', theirs: 'on' },
    { ours: 'on', theirs: 'off' },
  ] as const)('compression $ours here, $theirs there', async ({ ours, theirs }) => {
    const a = await pool.go('go-a', { Plain: theirs === 'off' });
    const x = await pool.ours('ours-x', { compression: ours });
    expect(await join(x, a.address)).toBe(1);
    expect(await a.join(addressOf(x))).toBe(1);
    await untilTogether([a], [x]);
    const Payload = Buffer.alloc(400, 'a').toString('base64');
    await a.order('event', { Name: 'deploy', Payload });
    await until('ours hears of the event', LIMIT_MS, () => x.events.length === 1);
    expect(poolOf(x).counts.packetsUnreadable).toBe(0);
  });

  test('member lists far beyond 64 KiB are exchanged both ways', async () => {
    // Probes would find out within seconds that these members do not exist.
    const bare = { Bare: true, ProbeIntervalMs: NEVER_MS };
    const timing = { ...LAN_TIMING, ...FAST, probeIntervalMs: NEVER_MS };
    const a = await pool.go('go-a', bare);
    for (const rumour of rumours(300, 400)) await a.raw(a.address, rumour);
    await until('all rumours are known', LIMIT_MS, async () => (await a.nodes()).length >= 301);
    const x = await pool.ours('ours-x', { timing });
    expect(await join(x, a.address)).toBe(1);
    expect(x.view()?.members.size).toBe(302);
    for (const { compression } of [{ compression: 'off' }, { compression: 'on' }] as const) {
      const b = await pool.go(`go-${compression}`, bare);
      const y = await pool.ours(`ours-${compression}`, { compression, timing });
      expect(await join(y, addressOf(x))).toBe(1);
      expect(await b.join(addressOf(y))).toBe(1);
      expect((await b.nodes()).length).toBeGreaterThanOrEqual(303);
    }
  });

  test('packets with the highest possible number of messages are decoded by both', async () => {
    // memberlist of Consul 1.9 miscounts compound messages of more than 127 parts, the current one
    // of more than 255: the test sends fewer, with room for other broadcasts.
    const count = variant === undefined ? 200 : 100;
    const packetBytesMax = 60_000;
    // No push/pull may repair a lost event, and no probe may fail at the gate. So each event is
    // repeated more often: the usual four transmissions can all go to the same member.
    const slow = { pushPullIntervalMs: NEVER_MS, probeIntervalMs: NEVER_MS, retransmitMult: 40 };
    const slowGo = { PushPullIntervalMs: NEVER_MS, ProbeIntervalMs: NEVER_MS, RetransmitMult: 40 };
    const options = { ...slowGo, PacketBytes: packetBytesMax };
    const a = await pool.go('go-a', options);
    const b = await pool.go('go-b', options);
    const x = await pool.ours('ours-x', { timing: { ...LAN_TIMING, ...slow, packetBytesMax } });
    for (const go of [a, b]) expect(await go.join(addressOf(x))).toBe(1);
    await untilTogether([a, b], [x]);
    // Messages from a to b must pass through our member.
    await b.gate({ DropPacketsIn: true, From: a.address });
    const firing = Array.from({ length: count }, (_, at) =>
      a.order('event', { Name: `event ${at}`, Payload: '' }),
    );
    await Promise.all(firing);
    await until('all have all', LIMIT_MS, () => {
      return x.events.length === count && b.heard('event').length === count;
    });
    expect(poolOf(x).counts.packetsUnreadable).toBe(0);
    expect(b.logged('[ERR]')).toBe(false);
  });

  test('a peer whose datagrams are lost stays alive by pings over streams, on both sides', async () => {
    const { go, ours } = await standing(['go-a'], ['ours-x'], LONG_PROBES);
    const [a] = go as [GoMember];
    const [x] = ours as [GossipMember];
    await a.gate({ DropPacketsIn: true });
    await until('both have fallen back', LIMIT_MS, () => {
      return logged(x, 'Was able to connect to go-a') && a.logged('Was able to connect to ours-x');
    });
    await pause(10 * LONG_ROUNDS.probeIntervalMs); // Both must stay alive in these rounds.
    expect(x.status('go-a')).toBe('alive');
    expect(await a.status('ours-x')).toBe('alive');
    expect(x.changes.filter((change) => change.kind === 'failed')).toEqual([]);
    await a.gate({});
    await until('ours recovers its health', LIMIT_MS, () => poolOf(x).health === 0);
  });

  test('members send indirect pings for each other, and nacks when there is no answer', async () => {
    const { go, ours } = await standing(['go-a', 'go-b'], ['ours-x', 'ours-y'], LONG_PROBES);
    const [a, b] = go as [GoMember, GoMember];
    const [x, y] = ours as [GossipMember, GossipMember];
    // Nothing passes between a and x; both stay alive by the indirect pings of b and y.
    await a.gate({ DropPacketsIn: true, From: addressOf(x), DropStreams: true });
    await pause(20 * LONG_ROUNDS.probeIntervalMs); // The member must not be suspected in these rounds.
    expect(logged(x, 'Suspect go-a')).toBe(false);
    expect(x.status('go-a')).toBe('alive');
    // a is unreachable. The nacks show its probers that the fault is not their own.
    await a.gate({ DropPacketsIn: true, DropStreams: true });
    await until('a has failed everywhere', LIMIT_MS, async () => {
      const failed = [x.status('go-a'), y.status('go-a'), await b.status('go-a')];
      return failed.every((status) => status === 'failed');
    });
    const suspicious = [x, y].some((member) => logged(member, 'Suspect go-a has failed'));
    expect(suspicious || b.logged('Suspect go-a has failed')).toBe(true);
    await until('nobody blames itself', LIMIT_MS, async () => {
      const healths = [poolOf(x).health, poolOf(y).health, await b.order<number>('health')];
      return healths.every((health) => health === 0);
    });
    await a.gate({});
    await a.join(b.address);
    await until('a is back', LIMIT_MS, () => x.status('go-a') === 'alive');
  });

  test('messages over streams are handled like those in packets', async () => {
    const { go, ours } = await standing(['go-a'], ['ours-x']);
    const [a] = go as [GoMember];
    const [x] = ours as [GossipMember];
    const event = { LTime: 40n, Name: 'by stream', Payload: Buffer.alloc(300, 1), CC: false };
    const message = encodeSerf({ kind: 'userEvent', body: event });
    await a.order('reliable', { To: 'ours-x', Payload: message.toString('base64') });
    await until('ours has it', LIMIT_MS, () => x.events.length === 1);
    expect(x.events[0]).toMatchObject({ name: 'by stream', ltime: 40n });
    await until('it is passed on', LIMIT_MS, () => a.heard('event').length === 1);
  });

  test('a member that is suspected or declared dead refutes it', async () => {
    const { go, ours } = await standing(['go-a', 'go-b'], ['ours-x']);
    const [a, b] = go as [GoMember, GoMember];
    const [x] = ours as [GossipMember];
    const accusation = { Incarnation: 5, Node: 'ours-x', From: 'go-a' };
    await a.raw(addressOf(x), encodeSuspect(accusation));
    await until('ours refutes', LIMIT_MS, () => poolOf(x).incarnation === 6);
    await a.raw(addressOf(x), encodeDead({ ...accusation, Incarnation: 9 }));
    await until('ours refutes again', LIMIT_MS, () => poolOf(x).incarnation === 10);
    // Its peers receive the suspicion first, and then our refutation.
    for (const peer of [a, b]) {
      await a.raw(peer.address, encodeDead({ ...accusation, Incarnation: 11 }));
    }
    await until('peers believe in ours again', LIMIT_MS, async () => {
      const alive = [await a.status('ours-x'), await b.status('ours-x')];
      return poolOf(x).incarnation >= 12 && alive.every((status) => status === 'alive');
    });
    await a.raw(addressOf(x), encodeDead({ Incarnation: 20, Node: 'go-b', From: 'go-a' }));
    await until('b refutes', LIMIT_MS, () => {
      const known = poolOf(x).nodes.get('go-b');
      return known?.state === 'alive' && known.incarnation === 21;
    });
  });

  test('of two members with the same name the later one stops, on both sides', async () => {
    const { go, ours } = await standing(['go-a', 'go-twin'], ['ours-x', 'ours-twin']);
    const [, goTwin] = go as [GoMember, GoMember];
    const [x, ourTwin] = ours as [GossipMember, GossipMember];
    const lateOurs = await pool.ours('go-twin');
    await join(lateOurs, addressOf(x));
    await until('our late twin yields', LIMIT_MS, () =>
      logged(lateOurs, 'another member has our name'),
    );
    const second = new MixedPool(path as string);
    try {
      const lateGo = await second.go('ours-twin');
      await lateGo.join(addressOf(x));
      await until('the late twin in Go yields', LIMIT_MS, () =>
        lateGo.logged('minority in name conflict resolution'),
      );
    } finally {
      second.end();
    }
    expect(poolOf(ourTwin).ousted).toBe(false);
    expect(await goTwin.status('ours-x')).toBe('alive');
  });

  test('the name of a dead member can be used at another address after the reclaim time', async () => {
    const timing = { ...LAN_TIMING, ...FAST, deadNodeReclaimMs: 500 };
    const a = await pool.go('go-a', { ReclaimMs: 500 });
    const b = await pool.go('go-b');
    const x = await pool.ours('ours-x', { timing });
    const y = await pool.ours('ours-y', { timing });
    for (const address of [a.address, b.address]) await join(x, address);
    await join(y, addressOf(x));
    await untilTogether([a, b], [x, y]);
    await b.order('shutdown');
    y.kill();
    await until('both have failed', LIMIT_MS, async () => {
      const atGo = [await a.status('go-b'), await a.status('ours-y')];
      return [...atGo, x.status('go-b'), x.status('ours-y')].every((how) => how === 'failed');
    });
    await pause(700); // The reclaim time must pass, and nothing reports its end.
    const b2 = await pool.go('go-b');
    const y2 = await pool.ours('ours-y', { timing });
    await b2.join(addressOf(x));
    await join(y2, a.address);
    await untilTogether([a, b2], [x, y2]);
    const moved = x.view()?.members.get('go-b');
    expect(`${moved?.address}:${moved?.port}`).toBe(b2.address);
  });

  test('both sides estimate the same round-trip times', async () => {
    const { go, ours } = await standing(['go-a', 'go-b'], ['ours-x', 'ours-y']);
    const [a, b] = go as [GoMember, GoMember];
    const [x] = ours as [GossipMember];
    // 30 ms to and from a, almost nothing between the others.
    await a.gate({ DelayMs: 30 });
    const seen = (member: GoMember, Name: string): Promise<number> =>
      member.order<number>('distance', { Name }).catch(() => Number.NaN);
    let estimates: readonly number[] = [];
    await until('estimates settle', 30_000, async () => {
      const { vivaldi, coordinates } = poolOf(x);
      const other = coordinates.get('go-a');
      const ourEstimate = other === undefined ? Number.NaN : distance(vivaldi.coordinate, other);
      estimates = [ourEstimate, await seen(a, 'ours-x'), await seen(b, 'go-a')];
      return estimates.every((seconds) => seconds > 0.02 && seconds < 0.045);
    });
    const texts = estimates.map((seconds) => `${(seconds * 1000).toFixed(1)} ms`);
    figure(`30 ms apart: ours says ${texts[0]}, its peer ${texts[1]}, and two peers ${texts[2]}`);
  });
});
