/**
 * Goal: a site gets no secret out of the operators of its hub, its words are shown as its own, and it
 * cannot take the memory of its hub or the link of a partner.
 */

import { describe, expect, test } from 'vitest';
import { SECOND_MS } from '../../../src/base/time.ts';
import { dialHub, siteKeyFrom } from '../../../src/federation/sites/handshake.ts';
import { LINK_LIMITS } from '../../../src/federation/sites/limits.ts';
import { SiteLink } from '../../../src/federation/sites/link.ts';
import { SiteReport, SiteStatus } from '../../../src/model/federation/site.ts';
import { BACKUP_STATUS } from '../../../src/rpc/methods/backup.ts';
import { SITE_LIST, SITE_REPORT } from '../../../src/rpc/methods/sites.ts';
import { newIdentity, recipientOf } from '../../../src/wire/age.ts';
import { encode } from '../../../src/wire/msgpack/schema.ts';
import { EMPTY_BODY, encodeRequest, encodeResponse } from '../../../src/wire/rpc/headers.ts';
import type { ByteStream } from '../../../src/world/world.ts';
import type { InvitedHost } from '../../support/federation/invited-hosts.ts';
import { seeds } from '../../support/seeds.ts';
import {
  useRepeatableSignatures,
  useSynchronousAge,
  useSynchronousZlib,
} from '../../support/world/repeatable.ts';
import { PATH, SiteScene } from './scene.ts';

useRepeatableSignatures();
useSynchronousZlib();
useSynchronousAge();

const LONG = { timeout: 600_000 };
const BACKUPS = '/v1/operator/backups';

const newKey = async () => recipientOf(await newIdentity());
const [ofHub, ofShop, ofPlant] = [await newKey(), await newKey(), await newKey()];

/** Stops the site `shop`, and opens its link from another host that has its key. */
async function stolenLink(scene: SiteScene, shop: InvitedHost, opened: (one: ByteStream) => void) {
  const { simulation, hub } = scene;
  const { world } = scene.host('copy', 'none').host;
  const keyPem = siteKeyFrom(await simulation.settle(shop.files.read('authorityKey')));
  const authority = await simulation.settle(hub.files.read('authority'));
  shop.crash();
  await simulation.run(5 * SECOND_MS);
  const place = { datacenter: 'hub', addresses: [], authority };
  const dialed = dialHub(world, { site: 'shop', keyPem }, place, `${hub.address}:8443`);
  const connection = (await simulation.settle(dialed)).take();
  const listener = { opened, silenceChanged: () => {}, closed: () => {} };
  return new SiteLink({ connection, side: 'dialer', clock: world.clock, listener });
}

/** Opens streams, writes `sent` to each, and returns those that have not closed since. */
function openMany(count: number, open: () => ByteStream | Error, sent: Uint8Array) {
  const live = new Set<ByteStream>();
  for (let at = 0; at < count; at += 1) {
    const stream = open() as ByteStream;
    live.add(stream);
    const over = (): void => void live.delete(stream);
    stream.listen({ data: () => {}, end: over, closed: over });
    stream.write(sent);
  }
  return live;
}

describe.each(seeds([1]))('seed %i', (seed) => {
  test('a site that does not report is not called healthy', LONG, async () => {
    const scene = await SiteScene.of(seed);
    await stolenLink(scene, await scene.site('shop'), () => {});
    await scene.simulation.run(SECOND_MS);
    const Cause = expect.stringContaining('has not reported');
    expect(await scene.statusOf('shop')).toMatchObject({ State: 'online', Healthy: false, Cause });
    await scene.simulation.run(50 * SECOND_MS);
    const { Warnings } = await scene.json(scene.hub, 'GET', '/v1/federation/status');
    expect(JSON.stringify(Warnings)).toContain('site.unreported');
  });

  test('a site shares its recovery key with nobody', LONG, async () => {
    const scene = await SiteScene.of(seed, { 'backup.enabled': true, 'backup.keeper_max_mb': 64 });
    const { hub, token } = scene;
    for (const name of ['shop', 'plant']) {
      const host = scene.host(`${name}-1`, 'dials out');
      host.settings.set('backup.enabled', true);
      await scene.site(name, host);
    }
    await scene.json(hub, 'PUT', `${BACKUPS}?recipients=${ofHub}`);
    const order = `${BACKUPS}?dc=shop&add-keeper=hub&recipients=${ofShop}`;
    const { Ordered } = await scene.json(hub, 'PUT', order);
    const isServed = (text: string) => JSON.parse(text).Served >= Ordered;
    await hub.until(token, `${BACKUPS}/status?dc=shop`, isServed);

    for (const [dc, key, owner] of [
      ['plant', ofHub, 'hub'],
      ['plant', ofShop, 'shop'],
      ['hub', ofShop, 'the untrusted site shop'],
    ] as const) {
      const proof = JSON.stringify({ Keys: { [key]: 'a'.repeat(64) } });
      for (const { text } of [
        await hub.ask(token, 'PUT', `${BACKUPS}?dc=${dc}&recipients=${key}`),
        await hub.ask(token, 'PUT', `${BACKUPS}/proof-keys?dc=${dc}`, proof),
      ]) {
        expect(text).toContain(`that is the recovery key of ${owner}`);
      }
    }
    await scene.json(hub, 'PUT', `${BACKUPS}?dc=plant&recipients=${ofPlant}`);
    await scene.json(hub, 'PUT', order);
  });

  test('a site cannot speak as its hub, nor crowd out others', LONG, async () => {
    const scene = await SiteScene.of(seed);
    const { hub, simulation, token } = scene;
    const [shop, plant] = [await scene.site('shop'), await scene.site('plant')];
    await scene.serve(plant, 5432);
    const Allow = ['till@shop', 'office@hub'];
    await scene.own(plant, 'PUT', '/v1/agent/expose/stock', { Port: 5432, Allow });
    const reach = { Service: 'stock', Datacenter: 'plant' };
    await scene.own(shop, 'PUT', '/v1/agent/reach/15432', { As: 'till', ...reach });
    await scene.json(hub, 'PUT', '/v1/agent/reach/15432', { As: 'office', ...reach });
    await scene.reaches(shop, 15_432, plant);
    await scene.reaches(hub, 15_432, plant);

    let answer = { error: '', body: EMPTY_BODY as Uint8Array };
    const link = await stolenLink(scene, shop, (stream) => {
      const header = { ServiceMethod: '', Seq: 1, Error: answer.error };
      stream.listen({ data: () => stream.write(encodeResponse(header, answer.body)) });
    });
    const status = { ...BACKUP_STATUS.reply.zero(), Datacenter: 'hub' };
    answer = { error: '', body: encode(BACKUP_STATUS.reply, status) };
    expect((await scene.json(hub, 'GET', `${BACKUPS}/status?dc=shop`)).Datacenter).toBe('shop');
    answer = { error: '', body: encode(SITE_LIST.reply, [SiteStatus.of({ Remedy: 'Run this.' })]) };
    expect(await scene.json(hub, 'GET', `${PATH}/sites?dc=shop`)).toMatchObject([
      { Remedy: 'The untrusted site shop suggests, for its own hosts: Run this.' },
    ]);
    answer = { error: 'Permission denied: run this', body: EMPTY_BODY };
    expect(await hub.ask(token, 'GET', '/v1/kv/a?dc=shop')).toMatchObject({
      status: 403,
      text: expect.stringContaining('the site shop answers: Permission denied: run this'),
    });

    const limits = { signal: new AbortController().signal, timeoutMs: 20 * SECOND_MS };
    const report = encode(SiteReport, SiteReport.of({ Wanted: ['plant'] }));
    await simulation.settle(link.call(SITE_REPORT.name, report, limits));
    await simulation.run(SECOND_MS);
    const most = LINK_LIMITS.streams - 4 * LINK_LIMITS.calls;
    const relayed = openMany(most, () => link.open('mesh', 'plant'), Uint8Array.of(0x16));
    await simulation.run(2 * SECOND_MS);
    expect(relayed.size).toBeGreaterThan(0);
    expect(relayed.size).toBeLessThanOrEqual(LINK_LIMITS.streams / 4);
    expect(await scene.call(hub, 15_432)).toBe(plant.name);

    // Large requests count against the rate of calls too.
    const large = Buffer.concat([Buffer.from('c600020000', 'hex'), Buffer.alloc(128 * 1024)]);
    const [beganMs, count] = [simulation.nowMs, 300];
    for (let sent = 0; sent < count; sent += 30) {
      const batch = Array.from({ length: 30 }, () =>
        link.call('No.Method', large, { ...limits, signal: new AbortController().signal }),
      );
      await simulation.settle(Promise.allSettled(batch));
    }
    expect(simulation.nowMs - beganMs).toBeGreaterThan(1.9 * SECOND_MS);
    await simulation.run(5 * SECOND_MS);

    // Each announces a text of nearly 2 MiB, and sends half of it.
    const half = Buffer.concat([Buffer.from('db001f0000', 'hex'), Buffer.alloc(1024 * 1024)]);
    const unfinished = encodeRequest({ ServiceMethod: SITE_REPORT.name, Seq: 1 }, half);
    const calls = openMany(12, () => link.open('calls'), unfinished);
    await simulation.run(5 * SECOND_MS);
    expect(calls.size).toBeGreaterThan(0);
    expect(calls.size).toBeLessThanOrEqual(8);

    await scene.json(hub, 'PUT', '/v1/kv/prices/milk', '1');
    await scene.json(hub, 'PUT', '/v1/operator/kv-shares?prefix=prices/&to=sh*');
    const { Warnings } = await scene.json(hub, 'PUT', `${PATH}/remove?name=shop&plan`);
    expect(Warnings.join()).toContain('which are shared by a pattern: prices/');
  });
});
