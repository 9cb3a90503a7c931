/** Goal: the hub's public port gives a caller only what a login needs, or the rights of a session. */

import { expect, test } from 'vitest';
import { WITHOUT_SESSION_MAX } from '../../../src/api/http/people-port/port.ts';
import { MINUTE_MS, SECOND_MS } from '../../../src/base/time.ts';
import { OF_ONE_SENDER } from '../../../src/federation/gateway/people.ts';
import { HubClient } from '../../../src/federation/laptops/client.ts';
import { HubDialer } from '../../../src/federation/laptops/dial.ts';
import { readLoginLine, writeLoginLine } from '../../../src/federation/laptops/line.ts';
import {
  PEOPLE_ALPN,
  PEOPLE_CALL_ALPN,
  WITHOUT_SESSION,
} from '../../../src/federation/laptops/protocol.ts';
import { HubSession } from '../../../src/federation/laptops/session.ts';
import { LaptopCredentials } from '../../../src/mesh/laptop/credentials.ts';
import type { HttpRequest } from '../../../src/wire/http/client.ts';
import { silentLog } from '../../../src/world/log/log.ts';
import type { TlsIdentity } from '../../../src/world/world.ts';
import { useRepeatableSignatures, useSynchronousZlib } from '../../support/world/repeatable.ts';
import { SiteScene } from '../sites/scene.ts';
import { findLine, SimulatedLaptop } from './laptop.ts';

useRepeatableSignatures();
useSynchronousZlib();

const LONG = { timeout: 600_000 };

async function invite(scene: SiteScene, name: string): Promise<string> {
  return findLine((await scene.run(scene.hub, `people invite -for=2h -allow=wiki ${name}`)).text);
}

async function start(settings: Record<string, unknown> = {}) {
  const scene = await SiteScene.of(1, settings);
  await scene.serve(scene.hub, 8080);
  await scene.run(scene.hub, 'expose wiki 8080');
  const laptop = new SimulatedLaptop(scene, 1);
  await laptop.succeed(`login ${await invite(scene, 'bob')}`);
  const session = await scene.simulation.settle(laptop.files.readSession());
  if (session === undefined) throw new Error('the login has stored no session');
  const { world } = laptop.host;
  const dialer = new HubDialer(world, session.hub);
  const statusOf = async (
    token: string,
    method: HttpRequest['method'],
    path: string,
    body = '',
  ) => {
    const client = new HubClient(world, dialer, () => token);
    const { status } = await scene.simulation.settle(client.request({ method, path, body }));
    client.close();
    return status;
  };
  return { scene, laptop, session, dialer, statusOf };
}

test("no request gets the agent's default token, and only a session counts", LONG, async () => {
  const { scene, laptop, session, statusOf } = await start();
  const { hub, token: management } = scene;
  await scene.json(hub, 'PUT', '/v1/kv/secret', 'value');
  await scene.json(hub, 'PUT', '/v1/agent/token/default', { Token: management });
  expect((await hub.ask('', 'GET', '/v1/kv/secret')).status).toBe(200);
  for (const token of ['', 'anonymous', management]) {
    for (const path of ['/v1/kv/secret', '/v1/status/leader', '/v1/internal/people/hub'])
      expect(await statusOf(token, 'GET', path), `${token} ${path}`).toBe(403);
  }
  for (const path of ['/v1/people/redeem/../../kv/secret', `/v1/people/redeem?token=${management}`])
    expect(await statusOf('', 'POST', path, '{}')).toBe(403);
  expect(await statusOf('', 'POST', '/v1/people/redeem', ' '.repeat(20_000))).toBe(413);

  expect(await statusOf(session.token, 'GET', '/v1/status/leader')).toBe(200);
  expect(await statusOf(session.token, 'GET', '/v1/kv/secret')).toBe(403);
  expect(await statusOf(session.token, 'GET', '/ui/')).toBe(404);
  for (const name of ['token', '%74oken'])
    expect(await statusOf(session.token, 'GET', `/v1/kv/secret?${name}=${management}`)).toBe(400);
  expect(await statusOf(session.token, 'PUT', '/v1/agent/expose/api', '{"Port":8500}')).toBe(403);
  expect((await laptop.run('expose db 5432')).text).toContain('this laptop has none');
  expect((await laptop.run('kv get secret')).text).toContain('Used the session of bob at hub.');
  expect((await laptop.run('reach wiki 0.0.0.0:8080')).text).toContain('only on loopback');
});

test('a limit on the senders of writes lets a person log in, call and log out', LONG, async () => {
  const limit = { 'http_config.allow_write_http_from': ['127.0.0.0/8', '10.0.0.0/8'] };
  const { scene, laptop, session, dialer } = await start(limit);
  const client = new HubClient(laptop.host.world, dialer, () => session.token);
  const { body } = await scene.simulation.settle(
    client.request({ method: 'PUT', path: '/v1/kv/a' }),
  );
  expect(body.toString()).toContain('Access is restricted');
  await laptop.reach('wiki 18080');
  await scene.reaches(laptop, 18_080, scene.hub);
  await laptop.succeed('logout');
});

test(
  'a line with another pin sends no secret, and leaves the invitation unused',
  LONG,
  async () => {
    const { scene } = await start();
    const line = await invite(scene, 'eve');
    const read = readLoginLine(line);
    const laptop = new SimulatedLaptop(scene, 2);
    const other = read && writeLoginLine({ ...read, pin: '0'.repeat(64) });
    expect((await laptop.run(`login ${other}`)).text).toContain('no secret was sent');
    expect((await laptop.run('login hub')).text).toContain('does not know hub yet');
    expect((await laptop.run(`login ${line.slice(0, -5)}`)).text).toContain('cut short');
    await laptop.succeed(`login ${line}`);
  },
);

test('the gateway passes on only the calls of people, and only to services', LONG, async () => {
  const { scene, laptop, session, dialer } = await start();
  const { world } = laptop.host;
  const { simulation } = scene;
  const credentials = new LaptopCredentials(
    world,
    new HubSession(world, laptop.files, session),
    silentLog,
  );
  const person = (await simulation.settle(credentials.renew()))?.identity.leaf;
  const { CertPEM, PrivateKeyPEM } = await scene.json(
    scene.hub,
    'GET',
    '/v1/agent/connect/ca/leaf/till',
  );
  const { TrustDomain } = await scene.json(scene.hub, 'GET', '/v1/connect/ca/roots');
  const isAnswered = (
    identity: TlsIdentity | undefined,
    servername: string,
    alpn: string[] = [],
  ) => {
    const inner = {
      caPem: [],
      verify: 'none',
      minVersion: 'TLSv1.3',
      handshakeTimeoutMs: 5_000,
    } as const;
    const opened = dialer.open(PEOPLE_CALL_ALPN, identity).then((outer) =>
      world.network.tlsClient(outer, {
        ...inner,
        servername,
        alpn,
        ...(person && { identity: person }),
      }),
    );
    return simulation.settle(
      opened.then(
        () => true,
        () => false,
      ),
    );
  };
  const wiki = `wiki.default.hub.internal.${TrustDomain}`;
  await scene.eventually(async () => expect(await isAnswered(person, wiki)).toBe(true));
  expect(await isAnswered(undefined, wiki)).toBe(false);
  expect(await isAnswered({ certPem: CertPEM, keyPem: PrivateKeyPEM }, wiki)).toBe(false);
  expect(await isAnswered(person, 'server.hub.consul', ['mobius/join'])).toBe(false);
  expect(await isAnswered(person, wiki, [PEOPLE_CALL_ALPN])).toBe(false);
});

test('idle and busy callers without a session keep nobody out', LONG, async () => {
  const { scene, laptop, session } = await start();
  const { simulation } = scene;
  await laptop.reach('wiki 18080');
  const line = await invite(scene, 'ann');
  const counts = { open: 0, refused: 0 };
  const dialers = [3, 4, 5].map(
    (at) => new HubDialer(new SimulatedLaptop(scene, at).host.world, session.hub),
  );
  const closed = () => {
    counts.open -= 1;
  };
  for (const dialer of dialers) {
    for (let count = 0; count < OF_ONE_SENDER.burst + 20; count += 1) {
      dialer.open(PEOPLE_ALPN).then(
        (stream) => {
          counts.open += 1;
          stream.listen({ data: () => {}, end: () => stream.destroy(), closed });
        },
        () => {
          counts.refused += 1;
        },
      );
    }
  }
  await simulation.run(3 * SECOND_MS);
  expect(counts.refused).toBeGreaterThanOrEqual(50);
  expect(counts.open).toBe(WITHOUT_SESSION_MAX);
  await new SimulatedLaptop(scene, 2).succeed(`login ${line}`);
  expect(await scene.call(laptop, 18_080)).toBe('hub-1');
  await simulation.run(MINUTE_MS);
  expect(counts.open).toBe(0);

  const { world } = laptop.host;
  const stream = await simulation.settle(new HubDialer(world, session.hub).open(PEOPLE_ALPN));
  const client = await simulation.settle(world.network.http2Client(stream));
  const guess = { ':method': 'GET', ':path': '/v1/status/leader', 'x-consul-token': 'guess' };
  const guesses = Array.from({ length: 50 }, () => client.request(guess, new Uint8Array()));
  const answered = (await simulation.settle(Promise.allSettled(guesses))).filter(
    (one) => one.status === 'fulfilled' && one.value.headers[':status'] === '403',
  );
  expect(answered.length).toBeLessThanOrEqual(WITHOUT_SESSION.requests);
  expect(client.usable).toBe(false);
});

test('the connection of a session lasts as long as that, and no longer', LONG, async () => {
  const { scene, laptop, session, dialer } = await start();
  const { simulation } = scene;
  const stream = await simulation.settle(dialer.open(PEOPLE_ALPN));
  const client = await simulation.settle(laptop.host.world.network.http2Client(stream));
  const read = { ':method': 'GET', ':path': '/v1/status/leader', 'x-consul-token': session.token };
  await simulation.settle(client.request(read, new Uint8Array()));
  await simulation.run(5 * MINUTE_MS);
  expect(client.usable).toBe(true);
  await scene.run(scene.hub, 'people remove bob');
  await simulation.run(WITHOUT_SESSION.lifeMs);
  expect(client.usable).toBe(false);
});

test('a session without rights causes no write', LONG, async () => {
  const { scene, session, statusOf } = await start();
  const readIndex = async () =>
    Number((await scene.json(scene.hub, 'GET', '/v1/agent/self')).Stats.raft.last_log_index);
  const [before, count] = [await readIndex(), 50];
  const unknown = '/v1/session/destroy/00000000-0000-0000-0000-000000000001';
  for (let at = 0; at < count; at++)
    expect(await statusOf(session.token, 'PUT', unknown)).toBe(200);
  expect((await readIndex()) - before).toBeLessThan(count / 2);
});

test('a refused request that names an agent does not blame its token', LONG, async () => {
  const { scene, session, statusOf } = await start();
  const body = JSON.stringify({ Node: scene.hub.name });
  expect(await statusOf(session.token, 'PUT', '/v1/coordinate/update', body)).toBe(403);
  for (let seconds = 0; seconds < 15; seconds++) {
    const { Warnings } = await scene.json(scene.hub, 'GET', '/v1/federation/status');
    expect(JSON.stringify(Warnings)).not.toContain('token.agent');
    await scene.simulation.run(SECOND_MS);
  }
});
