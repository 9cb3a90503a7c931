/** Goal: people call what a fleet's file or an invitation gives them, are named, and lose it in time. */

import { describe, expect, test } from 'vitest';
import { MINUTE_MS, SECOND_MS } from '../../../src/base/time.ts';
import { seeds } from '../../support/seeds.ts';
import { useRepeatableSignatures, useSynchronousZlib } from '../../support/world/repeatable.ts';
import { findLine } from '../laptops/laptop.ts';
import { clinicsFile, LONG, PEOPLE, PeopleScene } from './scene.ts';

useRepeatableSignatures();
useSynchronousZlib();

const WITHDRAWN_MS = 5 * SECOND_MS;
const ANN = 'ann@example.com';

describe.each(seeds([1], [2, 3]))('seed %i', (seed) => {
  test('a group of the file calls a clinic, is named, and loses it', LONG, async () => {
    const people = await PeopleScene.start(seed);
    const { fleet, scene } = people;
    const clinic = await people.openClinic('clinic-1');
    const fileWith = (groups: string) =>
      clinicsFile(
        ['clinic-1'],
        ['people:it', '*@hub'],
        `${groups}\nservice "db" { allow = ["people:it", "*"] }`,
      );
    const applied = await fleet.apply(fileWith(PEOPLE));
    expect(applied).toContain('people:it@hub gains xray in clinic-1.');
    expect(applied).toContain('people:it gains the logins at sso with "it in list.groups".');
    expect(await fleet.apply(fileWith(PEOPLE), '-plan')).toContain('The hub is as the file says.');

    const [ann, joe] = [
      await people.laptopOf(ANN, ['it']),
      await people.laptopOf('joe@example.com', ['it']),
    ];
    const calls = [
      await people.hold(ann, 'xray.clinic-1', 15_443, clinic),
      await people.hold(ann, 'db', 15_432, scene.hub),
    ];
    const others = await people.hold(joe, 'xray.clinic-1', 15_443, clinic);
    const viewer = await people.logIn('eve@example.com', ['viewers']);
    expect((await people.ask('GET', '/v1/people/callable', undefined, viewer)).Services).toEqual(
      [],
    );
    await people.pass(WITHDRAWN_MS);
    const open = await fleet.succeed(`calls -json -open -service=xray.clinic-1 -caller=${ANN}`);
    expect(JSON.parse(open)).toMatchObject([{ Caller: `person:${ANN}@hub` }]);
    expect(await fleet.succeed(`whois person:${ANN}`)).toMatch(/person:ann@example.com@hub +127\./);
    expect(await fleet.succeed('people')).toMatch(/ann@example.com +sso +it +- +1\d min/);
    expect(await fleet.succeed('calls -unused=1h')).not.toContain('people:it');

    await fleet.succeed('snapshot save /before.snap');
    const removed = await fleet.succeed(`people remove ${ANN}`);
    expect(removed).toContain(`Ended 1 session of person:${ANN} in hub.`);
    expect(removed).not.toContain('not confirmed');
    await people.pass(WITHDRAWN_MS);
    expect([...calls, others].map(({ isOpen }) => isOpen)).toEqual([false, false, true]);
    expect(await fleet.succeed('history')).toContain(`people remove ${ANN}`);
    await fleet.succeed('snapshot restore /before.snap');
    expect(await fleet.succeed('people')).not.toContain(ANN);
    expect((await scene.hub.ask(ann.token, 'GET', '/v1/people/session')).status).toBe(403);

    await fleet.apply(fileWith(PEOPLE.replace('"it in', '"ops in list.groups or it in')));
    await people.pass(WITHDRAWN_MS);
    expect(others.isOpen).toBe(true);
    await fleet.apply(fileWith(PEOPLE.replace('"it in', '"ops in')));
    await people.pass(WITHDRAWN_MS);
    expect(others.isOpen).toBe(false);
    expect(await fleet.succeed('people')).not.toContain('joe');
  });

  test('a guest and an intention end at their time, also without the line', LONG, async () => {
    const people = await PeopleScene.start(seed);
    const { fleet, scene } = people;
    const clinic = await people.openClinic('clinic-1');
    const file = clinicsFile(['clinic-1'], [], 'service "db" { allow = ["till"] }');
    await fleet.apply(file);
    const beganMs = scene.simulation.nowMs;
    const bob = await people.guest('-for=20m -allow=xray.clinic-1,db bob');
    bob.host.clockSkewMs -= 30 * SECOND_MS;
    const calls = [
      await people.hold(bob, 'xray.clinic-1', 15_443, clinic),
      await people.hold(bob, 'db', 15_432, scene.hub),
    ];
    expect(await fleet.apply(file, '-plan')).toContain('The hub is as the file says.');
    await fleet.apply(file.replace('"till"', '"till", "scale"'));
    expect(await fleet.succeed('intention list')).toMatch(/guest:bob +allow until \S+ +db/);
    await people.pass(beganMs + 20 * MINUTE_MS - WITHDRAWN_MS - scene.simulation.nowMs);
    expect(calls.map(({ isOpen }) => isOpen)).toEqual([true, true]);
    await people.pass(2 * WITHDRAWN_MS);
    expect(calls.map(({ isOpen }) => isOpen)).toEqual([false, false]);
    for (const line of ['intention list', 'intention list -datacenter=clinic-1', 'people'])
      expect((await scene.run(scene.hub, line)).text).not.toContain('bob');

    await scene.own(clinic, 'PUT', '/v1/agent/reach/15443', { As: 'nurse', Service: 'xray' });
    expect(
      await fleet.succeed('intention create -datacenter=clinic-1 -for=1m nurse xray'),
    ).toContain('(allow until ');
    const endMs = scene.simulation.nowMs + MINUTE_MS;
    await scene.reaches(clinic, 15_443, clinic);
    const local = await scene.connect(clinic, 15_443);
    // Without its line and with a full disk, the site cannot even delete the intention.
    scene.hub.host.readdress([]);
    clinic.host.disk.settings = { ...clinic.host.disk.settings, capacityBytes: 1 };
    await people.pass(endMs - WITHDRAWN_MS - scene.simulation.nowMs);
    expect(local.isOpen).toBe(true);
    await people.pass(2 * WITHDRAWN_MS);
    expect(local.isOpen).toBe(false);
    expect(await scene.call(clinic, 15_443)).toBe('');
  });
});

test(
  'the line of a guest works once, and the next guest of that name gets nothing',
  LONG,
  async () => {
    const people = await PeopleScene.start(1);
    const { fleet, scene } = people;
    const line = findLine(await fleet.succeed('people invite -for=2h -allow=db bob'));
    await fleet.succeed('snapshot save /invited.snap');
    const logins = [1, 2, 3].map(() => people.newLaptop().start(`login ${line}`).ended);
    expect((await scene.simulation.settle(Promise.all(logins))).sort()).toEqual([0, 1, 1]);
    await fleet.succeed('snapshot save /redeemed.snap');
    await fleet.succeed('people remove bob');
    for (const snapshot of ['invited', 'redeemed']) {
      await fleet.succeed(`snapshot restore /${snapshot}.snap`);
      expect(await fleet.succeed('people')).toContain('Nobody is logged in');
      expect((await scene.run(scene.hub, 'intention list')).text).toContain('no intentions');
      expect((await people.newLaptop().run(`login ${line}`)).exit).toBe(1);
    }
    for (const [words, refusal] of [
      ['-for=2h -allow=dbx bob', 'hub has no service dbx. Did you mean'],
      ['-for=2h -allow=xray.clinic-9 bob', 'Cannot look for xray.clinic-9'],
      ['-for=2400h -group=it bob', 'at most 90 days'],
      ['-allow=db bob', 'Say how long'],
      ['-for=2h bob', 'Say what the guest may do'],
      ['-for=2h -group=it bob@clinic-1', 'is no name of a person'],
    ]) {
      expect((await scene.run(scene.hub, `people invite ${words}`)).text).toContain(refusal);
    }
    expect(await fleet.succeed('people')).toContain('Nobody is logged in');
  },
);

test('a restore does not make an intention last that has got an end', LONG, async () => {
  const { fleet, scene } = await PeopleScene.start(1);
  await fleet.succeed('intention create till db');
  await fleet.succeed('snapshot save /lasting.snap');
  expect((await scene.run(scene.hub, 'intention create -for=1h till db')).text).toContain(
    'add -replace',
  );
  await fleet.succeed('intention create -replace -for=1h till db');
  expect(await fleet.succeed('snapshot restore /lasting.snap')).toContain(
    'the expiry of till => db',
  );
  expect(await fleet.succeed('intention list')).toMatch(/till +allow until /);
});
