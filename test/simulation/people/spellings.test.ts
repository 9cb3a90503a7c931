/**
 * Goal: a name that one command prints, such as `db.lab` or `people:it`, means the same to the others, or is
 * refused. Each answer is compared with the calls that a guest really makes.
 */

import { beforeAll, expect, test } from 'vitest';
import { SECOND_MS } from '../../../src/base/time.ts';
import { useRepeatableSignatures, useSynchronousZlib } from '../../support/world/repeatable.ts';
import { findLine, SimulatedLaptop } from '../laptops/laptop.ts';
import { SiteScene } from '../sites/scene.ts';

useRepeatableSignatures();
useSynchronousZlib();

const LONG = { timeout: 600_000 };

let scene: SiteScene;
const run = (line: string) => scene.run(scene.hub, line);
const refusal = (text: string, exit = 1) => ({ exit, text: expect.stringContaining(text) });

async function succeed(line: string, at = scene.hub, token = scene.token): Promise<string> {
  const { exit, text } = await scene.run(at, line, token);
  expect(exit, text).toBe(0);
  return text;
}

/** The hub and its spoke `lab` each have a `db`. `lab` also has `wiki`, and the site `clinic` has `xray`. */
beforeAll(async () => {
  scene = await SiteScene.of(1);
  const clinic = await scene.site('clinic');
  const lab = await scene.add(scene.host('lab-1', 'gateway'), 'kind=datacenter&name=lab');
  await scene.serve(lab, 8080);
  await scene.serve(clinic, 443);
  await succeed('expose db 5432');
  await scene.eventually(() => scene.json(lab, 'PUT', '/v1/agent/expose/db', { Port: 8080 }));
  await succeed('expose wiki 8080', lab);
  await succeed('expose xray 443', clinic, await scene.tokenOf(clinic));
  await succeed('intention create people:it wiki');
  await scene.simulation.run(10 * SECOND_MS);
  const laptop = new SimulatedLaptop(scene, 1);
  const invited = await succeed('people invite -for=2h -group=it -allow=xray.clinic bob');
  await laptop.succeed(`login ${findLine(invited)}`);
  await scene.simulation.run(10 * SECOND_MS);
  await laptop.reach('wiki.lab 15001');
  await laptop.reach('xray.clinic 15002');
  await scene.reaches(laptop, 15_001, lab);
  await scene.reaches(laptop, 15_002, clinic);
  await scene.simulation.run(10 * SECOND_MS);
}, LONG.timeout);

test('an invitation for the service of one datacenter opens no other', LONG, async () => {
  for (const name of ['db.lab', 'db.hub']) {
    const invited = await run(`people invite -for=1h -allow=${name} dora`);
    expect.soft(invited, name).toEqual(refusal('write -allow=db'));
  }
  expect(await succeed('intention list')).not.toContain('dora');
  expect(await succeed('people')).not.toContain('dora');
});

test('an invitation finds a service in any datacenter', LONG, async () => {
  await succeed('people invite -for=1h -allow=wiki ed');
  expect(await succeed('intention check guest:ed wiki')).toContain('Allowed');
  expect(await run('people invite -for=1h -allow=wikki fay')).toEqual(
    refusal('Did you mean "wiki"?'),
  );
});

test('a check or a deletion never takes an allowed call for a denied one', LONG, async () => {
  await succeed('intention check -datacenter=clinic guest:bob@hub xray');
  for (const [words, hint] of [
    ['guest:bob xray.clinic', 'only the intentions in clinic decide'],
    ['guest:bob@hub xray.clinic', 'only the intentions in clinic decide'],
    ['app@clinic xray.clinic', 'only the intentions in clinic decide'],
    ['-datacenter=clinic guest:bob xray', 'write guest:bob@hub'],
    ['-datacenter=clinic people:it xray', 'write people:it@hub'],
  ] as const) {
    expect.soft(await run(`intention check ${words}`), words).toEqual(refusal(hint, 2));
    expect.soft(await run(`intention delete -if-exists ${words}`), words).toEqual(refusal(hint));
  }
  await succeed('intention delete -if-exists -datacenter=clinic people:it@hub xray');
  await succeed('intention delete -if-exists app@clinic db');
});

test('the list of calls finds a call, or says where else to look', LONG, async () => {
  for (const name of ['wiki.lab', 'xray.clinic']) {
    expect.soft(await succeed(`calls -service=${name}`), name).toContain('guest:bob@hub');
    expect.soft(await succeed(`calls -by=caller -service=${name}`)).toContain('guest:bob@hub');
  }
  for (const flag of ['-service=wiki', '-caller=guest:bob']) {
    expect.soft(await succeed(`calls ${flag}`), flag).toContain('-datacenter=all');
    expect.soft(await succeed(`calls -datacenter=all ${flag}`)).toContain('guest:bob@hub');
  }
  for (const group of ['people:it', 'people:it@hub']) {
    const listed = await run(`calls -service=wiki.lab -caller=${group}`);
    expect.soft(listed, group).toEqual(refusal('people:*'));
  }
  expect(await succeed('calls -service=wiki.lab -caller=people:*')).toContain('guest:bob@hub');
});

test('a trial call takes a port as "reach" takes and prints it', LONG, async () => {
  await succeed('reach -as=web wiki 1161/udp');
  for (const port of ['1161', '1161/udp', '127.0.0.1:1161/udp']) {
    expect.soft((await run(`troubleshoot call ${port}`)).text, port).toContain('from web to wiki');
  }
});

test('a deletion under a misspelled name does not pass for a withdrawal', LONG, async () => {
  for (const [words, hint] of [
    ['people:it wiki.lab', 'write wiki'],
    ['people:it wiki@lab', 'write wiki'],
    ['people:it wiki-sidecar-proxy', 'write wiki'],
    ['people:it@hub wiki', 'leave out @hub'],
    ['-datacenter=clinic guest:bob@hub xray.clinic', 'write xray'],
  ] as const) {
    expect.soft(await run(`intention delete -if-exists ${words}`), words).toEqual(refusal(hint));
    expect.soft((await run(`intention check ${words}`)).text, words).toContain(hint);
  }
  expect
    .soft(await run('intention delete -if-exists guest:bob@hub xray'))
    .toEqual(refusal('-datacenter=SITE'));
  await succeed('intention create till@clinic wiki');
  await succeed('intention create shop wiki');
  for (const [typed, meant] of [
    ['Shop', 'shop'],
    ['till.clinic', 'till@clinic'],
    ['it', 'people:it'],
    ['People:IT', 'people:it'],
  ]) {
    const deletion = await run(`intention delete -if-exists ${typed} wiki`);
    expect.soft(deletion, typed).toEqual(refusal(`write ${meant}`));
  }
  expect.soft(await run('intention delete -if-exists shop Wiki')).toEqual(refusal('write wiki'));
  await succeed('intention delete -if-exists shop default/Wiki');
  await succeed('intention create scale@clinic wiki');
  await succeed('intention delete scale@clinic Wiki');
  // The entry keeps its name, and so its other callers.
  expect.soft(await succeed('intention list')).not.toContain('Wiki');
  await succeed('intention delete -if-exists default/Shop wiki');
  // A repeated deletion of the local caller must succeed.
  expect(await succeed('intention delete -if-exists till wiki')).toContain('till@clinic');
  await succeed('intention create web db.lab');
  await succeed('intention delete -if-exists web db.lab');
  await succeed('intention delete -if-exists web default/db.lab');
  await succeed('intention delete -if-exists web db.example');
});

test('an invitation takes a guest and a group as other commands print them', LONG, async () => {
  await succeed('people invite -for=1h -group=people:it -allow=db guest:gus');
  await succeed('people invite -for=1h -group=people:it@hub,it guest:hal@hub');
  expect(await succeed('intention check guest:gus db')).toContain('Allowed');
  expect(await succeed('people')).toMatch(/^gus +invited +it .*\nhal +invited +it /m);
  for (const words of ['-group=it person:ann', '-group=guest:it ivy', '-group=people:it@lab ivy'])
    expect.soft((await run(`people invite -for=1h ${words}`)).exit, words).toBe(1);
});

test('"people list" is "people", with its flags', LONG, async () => {
  for (const word of ['list', 'ls']) {
    const listed = JSON.parse(await succeed(`people ${word} -format=json`));
    expect(listed).toContainEqual(expect.objectContaining({ Caller: 'guest:bob' }));
  }
});
