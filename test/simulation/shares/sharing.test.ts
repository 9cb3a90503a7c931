/** Goal: what operators and clients see of shared keys, in the source and in a replica. */

import { expect, test } from 'vitest';
import { DAY_MS, MINUTE_MS, SECOND_MS } from '../../../src/base/time.ts';
import type { FederationStatus } from '../../../src/model/federation/federation-status.ts';
import { type KeySharing, PullRequest } from '../../../src/model/kv/key-share.ts';
import { KEY_SHARE_PULL } from '../../../src/rpc/methods/key-share.ts';
import { createSimulation } from '../../../src/world/simulated/simulation.ts';
import { InvitedHost } from '../../support/federation/invited-hosts.ts';
import type { WanDatacenter } from '../../support/federation/wan-datacenter.ts';
import { useRepeatableSignatures } from '../../support/world/repeatable.ts';
import {
  datacenters,
  type Keys,
  keysAt,
  SHARES,
  setOp,
  untilAccepted,
  untilState,
} from './scene.ts';

useRepeatableSignatures();

const LIMIT = { timeout: 600_000 };

function untilKeys(site: WanDatacenter, prefix: string, keys: Keys): Promise<void> {
  const wanted = JSON.stringify(keys);
  return site.until(wanted, async () => JSON.stringify(await keysAt(site, prefix)) === wanted);
}

test(
  'a replica is read-only, keeps locks local, and is writable after the share',
  LIMIT,
  async () => {
    const { simulation, east, shop } = await datacenters(1, { east: 1, shop: 1 });
    const session = (site: WanDatacenter) =>
      site.json<{ ID: string }>('PUT', '/v1/session/create', {});
    await east.json('PUT', `/v1/kv/prices/milk?flags=7&acquire=${(await session(east)).ID}`, '1');
    await east.json('PUT', '/v1/kv/private', 'secret');
    await east.json('PUT', `${SHARES}?prefix=prices/&to=SHOP`);
    await untilState(east, 'prices/', 'shop', 'current');
    expect(await shop.json('GET', '/v1/kv/prices/milk')).toMatchObject([
      { Flags: 7, LockIndex: 0 },
    ]);
    expect((await shop.ask('GET', '/v1/kv/prices/milk')).text).not.toContain('Session');
    expect(await keysAt(shop, 'pri')).toEqual({ 'prices/milk': '1' });
    expect((await shop.ask('GET', '/v1/kv/prices/milk', { token: '' })).status).toBe(403);

    const { ID } = await session(shop);
    for (const [method, target, body] of [
      ['PUT', '/v1/kv/prices/new', '1'],
      ['PUT', '/v1/kv/prices/milk?cas=0', '1'],
      ['PUT', `/v1/kv/prices/milk?acquire=${ID}`, '1'],
      ['DELETE', '/v1/kv/prices/milk'],
      ['DELETE', '/v1/kv/?recurse'],
      ['DELETE', '/v1/kv/prices/m?recurse'],
      ['PUT', '/v1/txn', [setOp('other', '1'), setOp('prices/milk', '2')]],
    ] as const) {
      const { status, text } = await shop.ask(method, target, { body });
      expect([status, target]).toEqual([target === '/v1/txn' ? 409 : 400, target]);
      expect(text).toContain('their source is the datacenter east');
    }
    await shop.json('PUT', '/v1/txn', [
      setOp('price', '1'),
      { KV: { Verb: 'get', Key: 'prices/milk' } },
    ]);

    for (const [at, query, refusal] of [
      [shop, 'prefix=prices/a&to=east', 'are a replica, and cannot be passed on'],
      [east, 'prefix=&to=shop', 'the prefix must have'],
      [east, 'prefix=a&to=shpo', 'knows no datacenter shpo'],
      [east, 'prefix=a&to=east', 'east is the source'],
      [east, 'prefix=a&to=a.b', 'neither the name of a datacenter nor a pattern'],
    ] as const) {
      const answer = await at.ask('PUT', `${SHARES}?${query}`);
      expect(answer).toMatchObject({ status: 409, text: expect.stringContaining(refusal) });
    }
    const Policies = [{ Name: 'global-management' }];
    const local = await shop.json<{ SecretID: string }>('PUT', '/v1/acl/token', {
      Local: true,
      Policies,
    });
    const byLocal = await shop.ask('PUT', `${SHARES}?prefix=a&to=east`, { token: local.SecretID });
    expect(byLocal.text).toContain('needs a global token');
    const pull = east.agent.context.rpc.call(KEY_SHARE_PULL, PullRequest.of({ Replica: 'shop' }));
    await expect(simulation.settle(pull)).rejects.toThrow('Permission denied');

    // A shorter prefix takes the place of the longer one without a question.
    await east.json('PUT', `${SHARES}?prefix=prices&to=sh*`);
    await untilState(east, 'prices', 'shop', 'current');
    expect((await east.ask('DELETE', `${SHARES}?prefix=prices&to=shop`)).text).toContain(
      'pattern sh*',
    );
    for (const prefix of ['prices', 'prices/'])
      await east.json('DELETE', `${SHARES}?prefix=${prefix}`);
    await untilAccepted(shop, 'PUT', '/v1/kv/prices/own', '2');
    expect(await keysAt(shop, 'prices/')).toEqual({ 'prices/milk': '1', 'prices/own': '2' });
    expect(await shop.json('GET', SHARES)).toEqual({
      Datacenter: 'shop',
      Shared: [],
      Received: [],
    });
  },
);

test('a token shares only with datacenters in which it may write the prefix', LIMIT, async () => {
  const { east, shop } = await datacenters(1, { east: 1, shop: 1 });
  await east.json('PUT', '/v1/kv/p/a', 'east');
  await shop.json('PUT', '/v1/kv/p/a', 'shop');
  const shareWith = async (to: string, Datacenters: readonly string[]) => {
    const Rules = 'operator = "write" key_prefix "p/" { policy = "write" }';
    const Name = `${to.length}-${Datacenters.join('-')}`;
    await east.json('PUT', '/v1/acl/policy', { Name, Rules, Datacenters });
    const { SecretID: token } = await east.json<{ SecretID: string }>('PUT', '/v1/acl/token', {
      Policies: [{ Name }],
    });
    return east.ask('PUT', `${SHARES}?prefix=p/&to=${to}&overwrite=${to}`, { token });
  };
  const refused = (text: string) => ({ status: 409, text: expect.stringContaining(text) });
  expect(await shareWith('shop', ['east'])).toMatchObject(refused('the whole prefix in shop'));
  expect(await shareWith('s*', ['east'])).toMatchObject(refused('the whole prefix in shop'));
  expect(await shareWith('s*', ['east', 'shop'])).toMatchObject(refused('join later'));
  expect(await east.json('GET', SHARES)).toMatchObject({ Shared: [] });
  expect(await shareWith('shop', ['east', 'shop'])).toMatchObject({ status: 200 });
  await untilKeys(shop, 'p/', { 'p/a': 'east' });
});

test('nothing is overwritten or emptied without a yes, and a yes counts once', LIMIT, async () => {
  const { simulation, east, shop } = await datacenters(1, { east: 1, shop: 1 });
  const share = (more = '') => east.json('PUT', `${SHARES}?prefix=p/&to=shop${more}`);
  await east.json('PUT', '/v1/kv/p/a', 'east');
  const { ID } = await shop.json<{ ID: string }>('PUT', '/v1/session/create', {
    Behavior: 'delete',
  });
  await shop.json('PUT', `/v1/kv/p/a?acquire=${ID}`, 'shop');
  await share();
  expect((await untilState(east, 'p/', 'shop', 'own-keys'))?.Problem).toBe(
    'shop has 1 key of its own under the prefix. To replace them, run "mobius kv share -yes p/ shop" in east',
  );
  await shop.json('PUT', '/v1/kv/p/b', 'still writable');
  await share('&overwrite=shop');
  await untilKeys(shop, 'p/', { 'p/a': 'east' });
  await shop.json('PUT', `/v1/session/destroy/${ID}`);
  expect(await keysAt(shop, 'p/')).toEqual({ 'p/a': 'east' });

  for (const round of [1, 2]) {
    await east.json('PUT', '/v1/kv/p/a', String(round));
    await untilKeys(shop, 'p/', { 'p/a': String(round) });
    await simulation.run(SECOND_MS);
    await east.json('DELETE', '/v1/kv/p?recurse');
    await untilState(east, 'p/', 'shop', 'empty-source');
    expect(await keysAt(shop, 'p/')).toEqual({ 'p/a': String(round) });
    await share('&allow-empty');
    await untilKeys(shop, 'p/', {});
  }

  await east.json('PUT', '/v1/kv/p/a', 'again');
  await untilKeys(shop, 'p/', { 'p/a': 'again' });
  simulation.network.partition(east.names, shop.names);
  await shop.json('DELETE', `${SHARES}?source=east`);
  await shop.json('PUT', '/v1/kv/p/a', 'alone');
  simulation.network.heal();
  await untilState(east, 'p/', 'shop', 'own-keys');
  expect(await keysAt(shop, 'p/')).toEqual({ 'p/a': 'alone' });
  await shop.json('DELETE', '/v1/kv/p/a');
  await untilKeys(shop, 'p/', { 'p/a': 'again' });

  await east.replaceDisks();
  await east.start();
  await simulation.run(MINUTE_MS);
  expect(await keysAt(shop, 'p/')).toEqual({ 'p/a': 'again' });
});

test(
  'a primary on an old copy of its disk takes no keys from a replica unasked',
  LIMIT,
  async () => {
    const { simulation, east, shop } = await datacenters(1, { east: 1, shop: 1 });
    await east.json('PUT', '/v1/kv/p/old', '1');
    await east.json('PUT', `${SHARES}?prefix=p/&to=shop`);
    await untilState(east, 'p/', 'shop', 'current');
    const image = await east.copyDisks();
    await east.json('PUT', '/v1/kv/p/new', '2');
    await east.json('PUT', '/v1/config', { Kind: 'service-defaults', Name: 'web' });
    await untilKeys(shop, 'p/', { 'p/new': '2', 'p/old': '1' });
    await simulation.run(5 * SECOND_MS);

    await east.replaceDisks(image);
    await east.restart();
    expect((await untilState(east, 'p/', 'shop', 'refused'))?.Problem).toContain('kv export p/');
    await simulation.run(MINUTE_MS);
    expect(await keysAt(shop, 'p/')).toEqual({ 'p/new': '2', 'p/old': '1' });

    await shop.json('PUT', '/v1/operator/primary-join?primary=east');
    await untilKeys(shop, 'p/', { 'p/old': '1' });
  },
);

test(
  'spokes get keys by their certificates, and show the lag while the hub is off',
  LIMIT,
  async () => {
    const simulation = createSimulation({ seed: 1 });
    const hub = new InvitedHost(simulation, 'hub-1', '10.1.0.11', 'gateway');
    const shop = new InvitedHost(simulation, 'shop-1', '10.2.0.11', 'dials out');
    const token = await hub.found('hub', DAY_MS);
    await hub.ask(token, 'PUT', '/v1/kv/prices/milk', '1');
    expect((await hub.ask(token, 'PUT', `${SHARES}?prefix=prices/&to=shop-*`)).status).toBe(200);
    await shop.join(await hub.invite(token, 'name=shop-a'));
    await shop.until(token, '/v1/kv/prices/milk');
    await shop.ask(token, 'PUT', '/v1/kv/sales/today', '9');
    await shop.ask(token, 'PUT', `${SHARES}?prefix=sales/&to=hub`);
    await hub.until(token, '/v1/kv/sales/today');
    await hub.until(token, '/v1/agent/metrics', (text) => /kv.share.current","Value":1/.test(text));

    hub.crash();
    shop.crash();
    await shop.start();
    await simulation.run(30 * SECOND_MS);
    expect((await shop.ask(token, 'GET', '/v1/kv/prices/milk?raw')).text).toBe('1');
    const { Received }: KeySharing = JSON.parse((await shop.ask(token, 'GET', SHARES)).text);
    expect(Received).toMatchObject([{ Prefix: 'prices/', Source: 'hub', State: 'failing' }]);
    expect(Received[0]?.LagMs).toBeGreaterThan(20 * SECOND_MS);
    const { text } = await shop.ask(token, 'GET', '/v1/federation/status');
    const copies = (JSON.parse(text) as FederationStatus).Datacenters.flatMap(
      ({ Copies }) => Copies,
    );
    expect(copies.find(({ Kind }) => Kind === 'keys of hub')).toMatchObject({ Health: 'warning' });

    await hub.start();
    await hub.until(token, '/v1/kv/prices/milk');
    await hub.ask(token, 'PUT', '/v1/kv/prices/milk', '2');
    await shop.until(token, '/v1/kv/prices/milk?raw', (value) => value === '2');
  },
);
