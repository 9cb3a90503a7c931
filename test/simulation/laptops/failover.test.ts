/**
 * Goal: a laptop turns to another gateway and another server of its hub, when the host that it has used
 * still answers from the internet but is of no use.
 */

import { expect, test } from 'vitest';
import { WAITING_MAX } from '../../../src/api/http/people-port/port.ts';
import { splitHostPort } from '../../../src/base/text/host-port.ts';
import { HOUR_MS, MINUTE_MS, SECOND_MS } from '../../../src/base/time.ts';
import { OF_ONE_SENDER } from '../../../src/federation/gateway/people.ts';
import { PEOPLE_ALPN } from '../../../src/federation/laptops/protocol.ts';
import { withEmptyStream } from '../../support/agents/stdio.ts';
import { seeds } from '../../support/seeds.ts';
import { useRepeatableSignatures, useSynchronousZlib } from '../../support/world/repeatable.ts';
import { SiteScene } from '../sites/scene.ts';
import { findLine, SimulatedLaptop } from './laptop.ts';

useRepeatableSignatures();
useSynchronousZlib();

const LONG = { timeout: 600_000 };
/** The time for an election, and for a server to find that it follows no leader. */
const RECOVERY_MS = 30 * SECOND_MS;

/** A hub with three servers, two gateways and a client agent that has the service `wiki`. */
async function startHub(seed: number) {
  const scene = await SiteScene.of(seed);
  const second = await scene.add(scene.host('hub-2', 'gateway'), 'kind=server&name=hub-2');
  const third = await scene.add(scene.host('hub-3', 'none'), 'kind=server&name=hub-3');
  const app = await scene.add(scene.host('app-1', 'none'), 'kind=client&name=app-1');
  const succeed = async (line: string, at = second): Promise<string> => {
    const { exit, text } = await scene.run(at, line);
    expect(exit, text).toBe(0);
    return text;
  };
  await scene.serve(app, 8080);
  await succeed('expose wiki 8080', app);
  await scene.eventually(async () => {
    const { FailureTolerance } = await scene.json(second, 'GET', '/v1/operator/autopilot/health');
    expect(FailureTolerance).toBe(1);
    expect((await scene.json(second, 'GET', '/v1/internal/people/hub')).Addresses).toHaveLength(2);
  });
  return { scene, succeed, third };
}

/** The fault strikes hub-1, which leads, and whose address the laptops try first. */
async function expectToWork(seed: number, strike: (scene: SiteScene) => void): Promise<void> {
  const { scene, succeed } = await startHub(seed);
  const invite = async (name: string) =>
    findLine(await succeed(`people invite -for=2h -allow=wiki ${name}`, scene.hub));
  const [bob, eve] = [new SimulatedLaptop(scene, 1), new SimulatedLaptop(scene, 2)];
  await bob.succeed(`login ${await invite('bob')}`);
  const lineOfEve = await invite('eve');
  const port = await bob.reach('wiki 18080');
  expect(await scene.call(bob, 18_080)).toBe('app-1');

  strike(scene);
  await scene.simulation.run(RECOVERY_MS);
  expect(await scene.call(bob, 18_080), port.text()).toBe('app-1');
  await eve.succeed(`login ${lineOfEve}`);
  // A gateway takes its servers in turns.
  for (const laptop of [bob, eve, eve, eve]) {
    const called = await laptop.run('reach -stdio wiki', withEmptyStream);
    expect(called).toEqual({ exit: 0, text: 'app-1\n' });
  }
  await succeed('people remove bob');
  await scene.simulation.run(5 * SECOND_MS);
  expect(port.text()).toContain('The session of bob at hub has ended.');

  await eve.reach('wiki 18080');
  expect(await scene.call(eve, 18_080)).toBe('app-1');
  eve.changeNetwork();
  const movedAtMs = scene.simulation.nowMs;
  expect(await scene.call(eve, 18_080)).toBe('app-1');
  expect(scene.simulation.nowMs - movedAtMs).toBeLessThan(10 * SECOND_MS);

  // A server that has missed a login cannot say that the session is over.
  scene.simulation.network.partition('laptop-2', 'hub-2');
  expect((await eve.run('reach -stdio wiki', withEmptyStream)).text).not.toContain('has ended');
}

test.each(seeds([1], [2]))('seed %i: a gateway has lost its private network', LONG, (seed) =>
  expectToWork(seed, ({ simulation }) =>
    simulation.network.partition('hub-1', ['hub-2', 'hub-3', 'app-1']),
  ),
);

test.each(seeds([1], [2]))('seed %i: a gateway is cut off from the service', LONG, (seed) =>
  expectToWork(seed, ({ simulation }) => simulation.network.partition('hub-1', 'app-1')),
);

test.each(seeds([], [1, 2]))('seed %i: a server has a full disk', LONG, (seed) =>
  expectToWork(seed, ({ hub: { host } }) => {
    host.disk.settings = { ...host.disk.settings, capacityBytes: 1 };
  }),
);

test.each(seeds([], [1, 2]))("seed %i: the leader's clock jumps past all sessions", LONG, (seed) =>
  expectToWork(seed, ({ hub: { host } }) => {
    host.clockSkewMs += 3 * HOUR_MS;
  }),
);

test.each(seeds([], [1, 2]))("seed %i: the leader's clock jumps back", LONG, (seed) =>
  expectToWork(seed, ({ hub: { host } }) => {
    host.clockSkewMs -= 30 * MINUTE_MS;
  }),
);

test.each(seeds([], [1]))('seed %i: a clock jumps while a voter is off', LONG, async (seed) => {
  const { scene, succeed, third } = await startHub(seed);
  const { hub, simulation } = scene;
  const bob = new SimulatedLaptop(scene, 1);
  await bob.succeed(`login ${findLine(await succeed('people invite -for=2h -allow=wiki bob'))}`);
  const unused = findLine(await succeed('people invite -for=2h -allow=wiki eve'));
  third.kill();
  await simulation.run(RECOVERY_MS);

  hub.host.clockSkewMs += 3 * HOUR_MS;
  await simulation.run(RECOVERY_MS);
  const invited = await scene.run(hub, 'people invite -for=1h -group=it max');
  await succeed('people remove -if-exists eve');
  hub.host.clockSkewMs -= 3 * HOUR_MS;
  await simulation.run(RECOVERY_MS);

  expect(await bob.run('reach -stdio wiki', withEmptyStream)).toEqual({ exit: 0, text: 'app-1\n' });
  expect(invited).toEqual({ exit: 1, text: expect.stringContaining("the leader's clock") });
  expect((await new SimulatedLaptop(scene, 2).run(`login ${unused}`)).exit).toBe(1);
});

test('a server without a leader lets only a limited number of connections wait', LONG, async () => {
  const { scene } = await startHub(1);
  const { Addresses } = await scene.json(scene.hub, 'GET', '/v1/internal/people/hub');
  const timeoutMs = 5 * SECOND_MS;
  // With the name of all servers, the gateway would go on to the others.
  const hello = { servername: 'hub-1.server.hub.consul', alpn: [PEOPLE_ALPN] };
  const tls = { caPem: [], verify: 'none', minVersion: 'TLSv1.3' } as const;
  scene.simulation.network.partition('hub-1', ['hub-2', 'hub-3', 'app-1']);
  await scene.simulation.run(RECOVERY_MS);
  let waiting = 0;
  const settled = (): void => {
    waiting -= 1;
  };
  for (const sender of [1, 2, 3, 4, 5, 6]) {
    const { network } = new SimulatedLaptop(scene, sender).host.world;
    for (let count = 0; count < OF_ONE_SENDER.burst; count += 1) {
      waiting += 1;
      network
        .connectTcp({ ...splitHostPort(Addresses[0]), timeoutMs })
        .then((plain) =>
          network.tlsClient(plain, { ...hello, ...tls, handshakeTimeoutMs: timeoutMs }),
        )
        .then(settled, settled);
    }
  }
  await scene.simulation.run(2 * SECOND_MS);
  expect(waiting).toBe(WAITING_MAX);
});
