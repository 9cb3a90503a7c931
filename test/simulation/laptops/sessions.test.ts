/** Goal: a laptop calls through the hub's public port for as long as its session lasts, and no longer. */

import { describe, expect, test } from 'vitest';
import { RENEWAL_MIN_MS } from '../../../machines/laptop/session.ts';
import { HOUR_MS, MINUTE_MS, SECOND_MS } from '../../../src/base/time.ts';
import { openStream, withEmptyStream } from '../../support/agents/stdio.ts';
import { seeds } from '../../support/seeds.ts';
import { useRepeatableSignatures, useSynchronousZlib } from '../../support/world/repeatable.ts';
import { callByName, readPage } from '../sites/named-calls.ts';
import { SiteScene } from '../sites/scene.ts';
import { findLine, SimulatedLaptop } from './laptop.ts';

useRepeatableSignatures();
useSynchronousZlib();

const LONG = { timeout: 600_000 };

async function succeed(scene: SiteScene, line: string, at = scene.hub, token = scene.token) {
  const { exit, text } = await scene.run(at, line, token);
  expect(exit, text).toBe(0);
  return text;
}

/** A hub with the service `wiki`, and a laptop on which the guest bob has logged in. */
async function startWithGuest(seed: number, lasting: string) {
  const scene = await SiteScene.of(seed);
  await scene.serve(scene.hub, 8080);
  await succeed(scene, 'expose wiki 8080');
  const line = findLine(await succeed(scene, `people invite -for=${lasting} -allow=wiki bob`));
  const endsAtMs = scene.simulation.nowMs;
  const laptop = new SimulatedLaptop(scene, 1);
  expect(await laptop.succeed(`login ${line}`)).toContain('Logged in at hub as bob');
  return { scene, laptop, line, invitedAtMs: endsAtMs };
}

describe.each(seeds([1], [2, 3]))('seed %i', (seed) => {
  test('a guest calls the hub, a datacenter and a site, until the removal', LONG, async () => {
    const { scene, laptop, line } = await startWithGuest(seed, '2h');
    const { hub, simulation } = scene;
    const cloud = await scene.add(scene.host('cloud-1', 'gateway'), 'kind=datacenter&name=cloud');
    const clinic = await scene.site('clinic', scene.host('clinic-box', 'dials out'));
    for (const host of [cloud, clinic]) await scene.serve(host, 443);
    await scene.eventually(() => succeed(scene, 'expose -allow=guest:bob api 443', cloud));
    await succeed(
      scene,
      'expose -allow=guest:bob@hub xray 443',
      clinic,
      await scene.tokenOf(clinic),
    );
    await succeed(scene, 'expose payroll 8080');

    const all = await laptop.reach('-all 1080');
    const one = await laptop.reach('xray.clinic 15443');
    await scene.reaches(laptop, 15_443, clinic);
    for (const [name, host] of Object.entries({
      wiki: hub,
      'api.cloud': cloud,
      api: cloud,
      'xray.clinic': clinic,
    })) {
      await scene.eventually(async () =>
        expect(await callByName(scene, laptop, name)).toContain(host.name),
      );
    }
    expect(await readPage(scene, laptop, '/')).toBe('xray.clinic\napi.cloud\nwiki.hub\n');
    expect(await callByName(scene, laptop, 'payroll.hub')).toMatch(/^HTTP\/1.1 40/);
    expect(await laptop.run('reach -stdio xray.clinic', withEmptyStream)).toEqual({
      exit: 0,
      text: 'clinic-box\n',
    });
    expect(await laptop.run('reach -stdio payroll', withEmptyStream)).toMatchObject({ exit: 1 });
    const again = await new SimulatedLaptop(scene, 2).run(`login ${line}`);
    expect(again).toMatchObject({ exit: 1, text: expect.stringContaining('hub has answered') });

    const ssh = openStream();
    const greeted = ssh.nextOutput();
    const session = laptop.start('reach -stdio xray.clinic', ssh.attach);
    await simulation.settle(greeted);
    const open = await scene.connect(laptop, 15_443);
    await succeed(scene, 'people remove bob');
    await simulation.run(5 * SECOND_MS);
    expect(open.isOpen).toBe(false);
    for (const { exit, text } of [all, one, session]) {
      expect([exit, text()]).toEqual([
        1,
        expect.stringContaining('The session of bob at hub has ended.'),
      ]);
    }
    expect((await laptop.run('status')).text).toContain('Ask its operator for a new invitation.');
  });

  test(
    'a port outlasts renewals, sleep and new networks, and ends with its guest',
    LONG,
    async () => {
      const { scene, laptop, invitedAtMs } = await startWithGuest(seed, '1h');
      const { simulation } = scene;
      const { random } = laptop.host.world;
      const port = await laptop.reach('wiki 18080');
      const long = await scene.connect(laptop, 18_080);
      await simulation.run(16 * MINUTE_MS);
      expect(long).toMatchObject({ answer: 'hub-1', isOpen: true });
      for (const minutes of [0, 0.5, 3, 0, 20]) {
        if (minutes === 0) laptop.changeNetwork();
        else await laptop.sleep(minutes * MINUTE_MS);
        await simulation.run(random.float() * 3 * SECOND_MS);
        const beganAtMs = simulation.nowMs;
        expect(await scene.call(laptop, 18_080), `${minutes} min: ${port.text()}`).toBe('hub-1');
        expect(simulation.nowMs - beganAtMs).toBeLessThan(10 * SECOND_MS);
        await simulation.run(random.float() * MINUTE_MS);
      }

      const last = await scene.connect(laptop, 18_080);
      laptop.host.clockSkewMs -= 30 * MINUTE_MS;
      await simulation.run(invitedAtMs + HOUR_MS - 10 * SECOND_MS - simulation.nowMs);
      expect([last.isOpen, port.exit]).toEqual([true, undefined]);
      expect(port.text()).toContain('The clock of this laptop is 30 min behind');
      await simulation.run(15 * SECOND_MS);
      expect([last.isOpen, port.exit]).toEqual([false, 1]);
      expect(port.text()).toContain('The session of bob at hub has ended.');
    },
  );

  test("an open port loses no call when the mesh's root is replaced", LONG, async () => {
    const { scene, laptop } = await startWithGuest(seed, '2h');
    const { simulation, hub } = scene;
    const listRoots = async () => (await scene.json(hub, 'GET', '/v1/connect/ca/roots')).Roots;
    const port = await laptop.reach('wiki 18080');
    const [old] = await listRoots();
    await scene.json(hub, 'PUT', '/v1/operator/federation/rotate?parts=mesh-ca');
    for (let second = 0; second < 50; second += 1) {
      await simulation.run(SECOND_MS);
      expect(await scene.call(laptop, 18_080), `${second} s: ${port.text()}`).toBe('hub-1');
    }
    expect(await listRoots()).toEqual([expect.not.objectContaining({ ID: old.ID })]);
  });

  test(
    'a laptop follows a rotation and a restart of its hub, and logs out there',
    LONG,
    async () => {
      const { scene, laptop } = await startWithGuest(seed, '2h');
      const { simulation, hub } = scene;
      const readAuthority = async () =>
        (await simulation.settle(laptop.files.findHub('hub')))?.authority;
      const [before, oldLine] = [
        await readAuthority(),
        findLine(await succeed(scene, 'people line')),
      ];
      await succeed(scene, 'federation rotate -yes');
      scene.token = await scene.tokenOf(hub);
      const port = await laptop.reach('wiki 18080');
      await scene.reaches(laptop, 18_080, hub);
      expect(await readAuthority()).not.toBe(before);
      expect((await new SimulatedLaptop(scene, 2).run(`login ${oldLine}`)).text).toContain(
        'no secret was sent',
      );

      hub.kill();
      await hub.start();
      await scene.serve(hub, 8080);
      await scene.reaches(laptop, 18_080, hub);
      const open = await scene.connect(laptop, 18_080);
      expect(await laptop.succeed('logout')).toContain('Logged bob out of hub.');
      await simulation.run(5 * SECOND_MS);
      expect(open.isOpen).toBe(false);
      // The port has lost its watch with the restart, and pauses before it asks again.
      await simulation.run(2 * RENEWAL_MIN_MS);
      expect(port.exit).toBe(1);
      expect(await scene.json(hub, 'GET', '/v1/people')).toEqual([]);
      expect(await simulation.settle(laptop.files.readSession())).toBeUndefined();
    },
  );
});
