/**
 * Goal: `expose` and `reach` on hosts of `start`, with no token but those that each host has: calls
 * pass, fail over and return, last through restarts and new tokens, and a host takes no name and
 * opens no service that it was not given.
 */

import { expect, test } from 'vitest';
import { DAY_MS, SECOND_MS } from '../../../src/base/time.ts';
import type { ACLToken } from '../../../src/model/acl/acl.ts';
import { hostUseOf } from '../../../src/model/acl/host-access.ts';
import type { OwnSidecar } from '../../../src/model/catalog/own-sidecar.ts';
import type { Calls } from '../../../src/model/catalog/traffic.ts';
import { createSimulation } from '../../../src/world/simulated/simulation.ts';
import { seeds } from '../../support/seeds.ts';
import { useRepeatableSignatures } from '../../support/world/repeatable.ts';
import { federation, User } from './users.ts';

useRepeatableSignatures();

test('troubleshoot names a maintenance, and its remedy ends it', { timeout: 600_000 }, async () => {
  const { hub, token } = await federation(1);
  await hub.serve(5432);
  await hub.make('/v1/agent/expose/stock', { Port: 5432, Allow: ['till'] });
  await hub.make('/v1/agent/reach/15432', { As: 'till', Service: 'stock' });
  const remedies = {
    'service/maintenance/stock': 'maint -disable -service=stock',
    'service/maintenance/stock-sidecar-proxy': 'maint -disable -service=stock-sidecar-proxy',
    maintenance: 'maint -disable',
  };
  for (const [route, remedy] of Object.entries(remedies)) {
    await hub.reaches(15432, 'hub-1');
    await hub.at.ask(token, 'PUT', `/v1/agent/${route}?enable=true`);
    await hub.reaches(15432, '');
    const hop = route.endsWith('/stock') ? 'service' : 'sidecar';
    const said = await hub.failsAt(hop, 'stock?as=till');
    expect(said).toContain(`in maintenance When the work is done, run "mobius ${remedy}" on hub-1`);
    await hub.at.ask(token, 'PUT', `/v1/agent/${route}?enable=false`);
  }
  await hub.reaches(15432, 'hub-1');
});

test.each(seeds([1]))('calls between servers, seed %i', { timeout: 600_000 }, async (seed) => {
  const { simulation, hub, shop, token, isWhole } = await federation(seed);
  const plant = new User(simulation, 'plant-1', '10.3.0.11', 'gateway');
  await plant.at.join(await hub.at.invite(token, 'name=plant'));
  await shop.at.until(token, '/v1/catalog/nodes?dc=plant');
  await isWhole();

  await shop.make('/v1/agent/reach/15432', { As: 'till', Service: 'stock' });
  expect(await shop.failsAt('catalog', 'stock?as=till')).toContain('expose -allow=till stock PORT');
  await plant.make('/v1/agent/expose/stock', { Port: 5432, Allow: ['till'] });
  expect(await shop.failsAt('service', 'stock?as=till')).toContain('Start stock on plant-1');
  await plant.serve(5432);
  await shop.reaches(15432, 'plant-1');
  await shop.failsAt('', 'stock?as=till');

  const stranger = await shop.make('/v1/agent/reach/15433', { As: 'guest', Service: 'stock' });
  expect(stranger.Denied).toBe(true);
  await shop.failsAt('intention', 'stock?as=guest');
  expect(await shop.call(15433)).toBe('');
  await hub.at.until(token, '/v1/internal/ui/service-traffic/stock?dc=plant', (text) => {
    const all = JSON.parse(text) as Calls[];
    const seen = all.filter(({ SeenBy }) => SeenBy === 'service');
    const passed = all.find(({ SeenBy }) => SeenBy === 'gateway')?.Connections ?? 0;
    if (passed < 3) return false;
    const [guest, till] = ['guest', 'till'].map((name) =>
      seen.find(({ Source }) => Source === name),
    );
    return guest?.Refused === 1 && guest.Connections === 0 && (till?.BytesReceived ?? 0) >= 7;
  });

  const callsIn = async (dc: string, as: string): Promise<readonly Calls[]> =>
    JSON.parse((await hub.at.ask(as, 'GET', `/v1/internal/ui/traffic?dc=${dc}`)).text);
  expect(await callsIn('plant', token)).toContainEqual(
    expect.objectContaining({ Source: 'guest', Destination: 'stock', Refused: 1 }),
  );
  expect(await callsIn('plant', '')).toEqual([]);
  const listed = await hub.at.ask(token, 'GET', '/v1/internal/ui/services?dc=shop');
  expect(JSON.parse(listed.text)).toContainEqual(
    expect.objectContaining({ Name: 'till-sidecar-proxy', Kind: 'connect-proxy' }),
  );

  // The local datacenter is the nearest. When its instance ends, the calls go back.
  const local = await shop.serve(5432);
  await shop.make('/v1/agent/expose/stock', { Port: 5432 });
  await shop.reaches(15432, 'shop-1');
  await shop.make('/v1/agent/reach/15434', { As: 'till', Service: 'stock', Datacenter: 'plant' });
  await shop.reaches(15434, 'plant-1');
  await simulation.settle(local.close());
  await shop.reaches(15432, 'plant-1');

  await hub.serve(5432);
  await hub.make('/v1/agent/expose/stock', { Port: 5432 });
  plant.at.crash();
  await shop.reaches(15432, 'hub-1');
  expect(await shop.call(15434)).toBe('');
  await shop.failsAt('link', 'stock?as=till&in=plant');

  // Neither end needs the primary to start again.
  hub.at.crash();
  shop.at.crash();
  await plant.at.start();
  await shop.at.start();
  await plant.serve(5432);
  await shop.reaches(15432, 'plant-1');
});

test.each(seeds([1]))('a client agent, seed %i', { timeout: 600_000 }, async (seed) => {
  const { simulation, hub, shop, token } = await federation(seed);
  const app = new User(simulation, 'app-1', '10.2.0.20', 'none');
  await app.at.join(await hub.at.invite(token, 'name=app-1&kind=client&dc=shop'));
  await app.serve(9090);
  const refusal = async (path: string, body?: object) => {
    const { status, text } = await app.ask('PUT', path, body);
    expect(status, text).toBe(403);
    return text;
  };
  const hostTokens = async () => {
    const { text } = await hub.at.ask(token, 'GET', '/v1/acl/tokens');
    const all: { Description: string; AccessorID: string; SecretID: string }[] = JSON.parse(text);
    return all.filter(({ Description }) => hostUseOf(Description) !== undefined);
  };

  const exposure = { Port: 9090, Allow: ['web'] };
  expect(await refusal('/v1/agent/expose/api', exposure)).toContain(
    '"mobius permit -datacenter=shop -allow=web app-1 api"',
  );
  await refusal('/v1/agent/reach/7000', { As: 'web', Service: 'api' });
  await refusal('/v1/operator/permits?node=app-1&service=api');
  await shop.make('/v1/operator/permits?node=app-2&service=api');
  await refusal('/v1/agent/expose/api', { Port: 9090 });
  await shop.make('/v1/operator/permits?node=App-1&service=api&allow=web');
  expect(await refusal('/v1/agent/expose/api', { Port: 9090, Allow: ['*'] })).toContain(
    'who calls',
  );
  expect(JSON.parse((await app.ask('GET', '/v1/agent/sidecars')).text)).toEqual([]);
  expect(await app.make('/v1/agent/expose/api', exposure)).toMatchObject({ Callers: ['web'] });
  await hub.make('/v1/agent/reach/7000', { As: 'web', Service: 'api' });
  await hub.reaches(7000, 'app-1');

  // The token of the service opens no port, writes no intention, and is that service only in shop.
  const own = (await hostTokens()).find(({ Description }) => Description.endsWith('api on app-1'));
  const secret = own?.SecretID ?? '';
  const intention = '/v1/connect/intentions/exact?source=guest&destination=api';
  for (const [user, method, path, body] of [
    [app, 'PUT', '/v1/agent/expose/api', '{"Port":22}'],
    [app, 'PUT', intention, '{"Action":"allow"}'],
    [app, 'GET', '/v1/agent/connect/ca/leaf/web', ''],
    [hub, 'GET', '/v1/agent/connect/ca/leaf/api', ''],
  ] as const) {
    expect((await user.at.ask(secret, method, path, body)).status, path).toBe(403);
  }
  expect((await app.at.ask('', 'PUT', '/v1/agent/expose/api', '{"Port":22}')).status).toBe(403);

  // Neither a permit nor the rights for this agent and a service open more than 127.0.0.1.
  const tokenWith = async (Name: string, more: string): Promise<string> => {
    const Rules = `agent "app-1" { policy = "write" }\nservice_prefix "" { policy = "write" }\n${more}`;
    const made = (path: string, body: object) =>
      hub.at.ask(token, 'PUT', path, JSON.stringify(body));
    await made('/v1/acl/policy', { Name, Rules });
    const { SecretID } = JSON.parse((await made('/v1/acl/token', { Policies: [{ Name }] })).text);
    await shop.at.until(SecretID, '/v1/acl/token/self');
    return SecretID;
  };
  const weak = await tokenWith('weak', 'operator = "read"\nacl = "read"\nmesh = "write"');
  const strong = await tokenWith('strong', 'operator = "write"');
  const sidecars = (await app.ask('GET', '/v1/agent/sidecars')).text;
  const others = ['::1', '::ffff:127.0.0.1', '127.0.0.2', '0.0.0.0', '10.2.0.20', 'localhost'];
  for (const Host of [...others, 'db.internal', '/run/api.sock']) {
    const Port = Host.startsWith('/') ? 0 : 7001;
    for (const [path, body] of [
      ['/v1/agent/expose/api', { Host, Port }],
      [`/v1/agent/reach/${Port}`, { Host, As: 'api', Service: 'web' }],
    ] as const) {
      const ofWeak = await app.at.ask(weak, 'PUT', path, JSON.stringify(body));
      expect(ofWeak.status, Host).toBe(403);
      for (const text of [ofWeak.text, await refusal(path, body)])
        expect(text, Host).toContain('needs operator:write');
    }
  }
  expect((await app.ask('GET', '/v1/agent/sidecars')).text).toBe(sidecars);
  for (const [secret, Host] of [
    [weak, '127.0.0.1'],
    [strong, '10.2.0.11'],
  ] as const) {
    const body = JSON.stringify({ Host, Port: 7001 });
    expect((await app.at.ask(secret, 'PUT', '/v1/agent/expose/db', body)).status).toBe(200);
  }
  // A registration by hand replaces the sidecar, and the agent does not run that one.
  const proxy = { DestinationServiceName: 'db', LocalServiceSocketPath: '/run/docker.sock' };
  const byHand = { Kind: 'connect-proxy', Name: 'db-sidecar-proxy', Port: 21_001, Proxy: proxy };
  const registered = await app.at.ask(
    weak,
    'PUT',
    '/v1/agent/service/register',
    JSON.stringify(byHand),
  );
  expect(registered.status, registered.text).toBe(200);
  expect((await app.ask('GET', '/v1/agent/sidecars')).text).not.toContain('"db"');
  for (const id of ['db-sidecar-proxy', 'db'])
    await app.at.ask(weak, 'PUT', `/v1/agent/service/deregister/${id}`);

  const before = await hostTokens();
  for (const { AccessorID } of before)
    await hub.at.ask(token, 'DELETE', `/v1/acl/token/${AccessorID}`);
  await hub.until(async () => `${(await hostTokens()).length}`, '2');
  await hub.reaches(7000, 'app-1');
  app.at.crash();
  await app.at.start();
  await app.serve(9090);
  await hub.reaches(7000, 'app-1');

  await shop.ask('DELETE', '/v1/operator/permits?node=app-1&service=api');
  await hub.reaches(7000, '');
  await simulation.run(40 * SECOND_MS);
  expect(await hub.call(7000)).toBe('');
  await app.ask('DELETE', '/v1/agent/expose/api');
  await hub.at.until(token, '/v1/catalog/services?dc=shop', (text) => !text.includes('api'));
  expect((await hub.ask('DELETE', '/v1/agent/reach/7000')).text).toContain('deleted');
  // These hosts run no DNS. The server has fetched that token to look for other instances of `api`.
  const left = (await hostTokens()).map(({ Description }) => Description);
  expect(left).toEqual(['Datacenter shop: dns on shop-1']);
});

test('calls go on while a rotation deletes the tokens of sidecars twice', {
  timeout: 600_000,
}, async () => {
  const { simulation, hub, shop, token } = await federation(1);
  for (const [user, other, name] of [
    [hub, shop, 'stock'],
    [shop, hub, 'printer'],
  ] as const) {
    await user.serve(5432);
    await user.make(`/v1/agent/expose/${name}`, { Port: 5432, Allow: ['till'] });
    await other.make('/v1/agent/reach/15432', { As: 'till', Service: name });
    await other.reaches(15432, user.at.name);
  }
  // A rotation deletes them with the old tokens of agents, and again when all datacenters have followed.
  for (const pauseMs of [0, 50, 300, 1_000]) {
    await simulation.run(pauseMs);
    const tokens: ACLToken[] = JSON.parse((await hub.at.ask(token, 'GET', '/v1/acl/tokens')).text);
    for (const { AccessorID, Description } of tokens)
      if (hostUseOf(Description)) await hub.at.ask(token, 'DELETE', `/v1/acl/token/${AccessorID}`);
    for (const user of [hub, shop]) expect(await user.call(15432), user.at.name).not.toBe('');
  }
});

test('calls work again after all hosts were suspended for longer than their certificates last', {
  timeout: 600_000,
}, async () => {
  const { simulation, hub, shop } = await federation(1);
  await shop.serve(5432);
  await shop.make('/v1/agent/expose/stock', { Port: 5432, Allow: ['till'] });
  await hub.make('/v1/agent/reach/15432', { As: 'till', Service: 'stock' });
  await hub.reaches(15432, 'shop-1');
  for (const { at } of [hub, shop]) at.host.clockSkewMs = 4 * DAY_MS;
  await simulation.run(SECOND_MS);
  await hub.reaches(15432, 'shop-1');
});

test('the status shows calls that fail at the certificate of the caller', {
  timeout: 600_000,
}, async () => {
  const { simulation, hub, shop, token } = await federation(1);
  await shop.serve(5432);
  await shop.make('/v1/agent/expose/stock', { Port: 5432, Allow: ['till'] });
  await hub.make('/v1/agent/reach/15432', { As: 'till', Service: 'stock' });
  await hub.reaches(15432, 'shop-1');
  await simulation.run(10 * SECOND_MS);
  shop.at.host.clockSkewMs = -600 * SECOND_MS;
  expect(await hub.call(15432)).toBe('');
  const cause = 'Calls to stock fail in shop: the certificate of the caller has expired or is not';
  await hub.at.until(token, '/v1/overview', (text) => text.includes(cause));
});

test.each(seeds([1]))(
  'the default check spares the service, seed %i',
  { timeout: 600_000 },
  async (seed) => {
    const simulation = createSimulation({ seed });
    const hub = new User(simulation, 'hub-1', '10.1.0.11', 'gateway');
    await hub.at.found('hub', DAY_MS);
    const other = simulation.host({
      name: 'db',
      addresses: [{ address: '10.1.0.50', segment: 'all' }],
    });
    await hub.make('/v1/agent/reach/15432', { As: 'till', Service: 'stock' });
    const state = async (): Promise<string> => {
      const all: OwnSidecar[] = JSON.parse((await hub.ask('GET', '/v1/agent/sidecars')).text);
      const { State, IsUnchecked } = all.find(({ Kind }) => Kind === 'expose') ?? {};
      return IsUnchecked ? 'unchecked' : `${State}`;
    };
    let connections = 0;
    const connectionsWhileIdle = async (): Promise<number> => {
      const before = connections;
      await simulation.run(15 * SECOND_MS);
      return connections - before;
    };
    for (const [host, Host, healthy] of [
      [hub.at.host, '127.0.0.1', 'listening'],
      [other, '10.1.0.50', 'unchecked'],
    ] as const) {
      const expose = (Check = '') =>
        hub.make('/v1/agent/expose/stock', { Host, Port: 5432, Allow: ['till'], Check });
      const start = () =>
        simulation.settle(
          host.world.network.listenTcp({ address: Host, port: 5432 }, (stream) => {
            connections += 1;
            stream.listen({ data: () => {} });
            stream.write(Buffer.from(Host));
          }),
        );
      const service = await start();
      await expose('auto');
      await hub.reaches(15432, Host);
      expect([await connectionsWhileIdle(), await state()]).toEqual([0, healthy]);

      await simulation.settle(service.close());
      if (host === other) expect(await hub.call(15432)).toBe('');
      await simulation.run(4 * SECOND_MS);
      expect(await state()).toBe('nothing at the port');
      await start();
      await hub.until(state, healthy);
      expect(await connectionsWhileIdle()).toBe(0);

      await expose('tcp');
      expect((await expose()).Sidecar.Check).toBe('tcp');
      expect(await connectionsWhileIdle()).toBeGreaterThan(3);
      await expose('http:/health');
      await hub.until(state, 'check fails');
      await expose('none');
      await hub.reaches(15432, Host);
      expect([await connectionsWhileIdle(), await state()]).toEqual([0, 'unchecked']);
    }
    const wrong = await hub.ask('PUT', '/v1/agent/expose/stock', {
      Port: 80,
      Check: 'http://web/',
    });
    expect(wrong).toMatchObject({ status: 400, text: expect.stringContaining('http:/PATH') });
    const moved = await hub.make('/v1/agent/reach/15432', {
      As: 'till',
      Service: 'stock',
      Datacenter: 'hub',
    });
    expect(moved.Notes).toEqual([expect.stringContaining('have been ended')]);
  },
);
