/** Goal: a name passes no right to its next holder, and commands say about people only what is true. */

import { expect, test } from 'vitest';
import { MINUTE_MS } from '../../../src/base/time.ts';
import { useRepeatableSignatures, useSynchronousZlib } from '../../support/world/repeatable.ts';
import { findLine, SimulatedLaptop } from '../laptops/laptop.ts';
import { SiteScene } from '../sites/scene.ts';

useRepeatableSignatures();
useSynchronousZlib();

const LONG = { timeout: 600_000 };

/** A hub with `wiki` and `payroll`, and its site `clinic` with `xray`. */
async function start() {
  const scene = await SiteScene.of(1);
  const clinic = await scene.site('clinic');
  const run = (line: string) => scene.run(scene.hub, line);
  const succeed = async (line: string, at = scene.hub): Promise<string> => {
    const { exit, text } = await scene.run(at, line, await scene.tokenOf(at));
    expect(exit, text).toBe(0);
    return text;
  };
  await succeed('expose wiki 8080');
  await succeed('expose payroll 8081');
  await succeed('expose xray 443', clinic);
  await scene.eventually(async () =>
    expect(await scene.json(scene.hub, 'GET', '/v1/catalog/services?dc=clinic')).toHaveProperty(
      'xray',
    ),
  );
  let laptops = 0;
  const logIn = async (words: string): Promise<SimulatedLaptop> => {
    const laptop = new SimulatedLaptop(scene, ++laptops);
    await laptop.succeed(`login ${findLine(await succeed(`people invite ${words}`))}`);
    return laptop;
  };
  return { scene, clinic, run, succeed, logIn };
}

test('a guest gets nothing from an earlier guest of that name, nor the reverse', LONG, async () => {
  const { scene, clinic, run, succeed, logIn } = await start();
  const listAllowed = async (): Promise<readonly string[]> => {
    const text =
      (await run('intention list')).text + (await run('intention list -datacenter=clinic')).text;
    return [...text.matchAll(/guest:bob\S* +allow until \S+ +(\w+)/g)].map(([, one = '']) => one);
  };

  await succeed('people invite -for=2h -allow=payroll,xray.clinic bob');
  const first = await logIn('-for=2h -allow=wiki bob');
  expect.soft(await listAllowed(), 'a line that was replaced').toEqual(['wiki']);

  expect.soft(await run('people invite -for=1h -allow=payroll bob')).toEqual({
    exit: 1,
    text: expect.stringContaining('"mobius people remove guest:bob"'),
  });
  expect.soft(await listAllowed(), 'a guest who is logged in').toEqual(['wiki']);

  await first.succeed('logout');
  await (await logIn('-for=2h -allow=xray.clinic bob')).succeed('logout');
  expect.soft(await listAllowed(), 'a guest who has logged out').toEqual(['xray']);

  scene.simulation.network.isolate(clinic.name);
  const refused = await run('people invite -for=1h -allow=wiki bob');
  expect
    .soft(refused)
    .toEqual({ exit: 1, text: expect.stringMatching(/another name.*\nclinic: /) });
  expect.soft(refused.text).not.toContain('mobius login');
  // A site that is offline stands in the way only of the names that it knows.
  await logIn('-for=1h -allow=wiki ann');
  await succeed('people remove ann');
  await logIn('-for=1h -allow=wiki ann');
});

test('an intention that was written by hand does not serve the next guest', LONG, async () => {
  const { scene, clinic, run, succeed, logIn } = await start();
  const listKims = async (): Promise<string> =>
    (await run('intention list')).text + (await run('intention list -datacenter=clinic')).text;
  const allowByHand = async (): Promise<void> => {
    await succeed('intention create guest:kim payroll');
    await succeed('expose -allow=guest:kim@hub xray 443', clinic);
  };

  await logIn('-for=2h -allow=wiki kim');
  await allowByHand();
  await succeed('intention create -deny -ahead guest:kim xray');
  expect.soft(await succeed('people remove kim')).toContain('Deleted 3 intentions');
  expect.soft(await listKims()).not.toContain('allow');
  expect.soft(await listKims()).toContain('deny');

  await logIn('-for=1m -allow=wiki kim');
  await allowByHand();
  await scene.simulation.run(2 * MINUTE_MS);
  const refused = await run('people invite -for=1h -allow=wiki kim');
  expect.soft(refused).toEqual({
    exit: 1,
    text: expect.stringMatching(/payroll and xray\.clinic.*"mobius people remove guest:kim"/s),
  });
  expect.soft(await succeed('people')).not.toContain('kim');

  await (await logIn('-for=1h -allow=payroll,xray.clinic kim')).succeed('logout');
  expect.soft((await listKims()).match(/allow until/g)).toHaveLength(2);

  // The hub knows of this one only what the site has reported.
  await succeed('expose -allow=guest:lee@hub xray 443', clinic);
  await scene.simulation.run(MINUTE_MS);
  scene.simulation.network.isolate(clinic.name);
  expect.soft((await run('people invite -for=1h -allow=wiki lee')).exit).toBe(1);
});

test('a site records the call of a removed guest as ended', LONG, async () => {
  const { scene, clinic, succeed, logIn } = await start();
  await scene.serve(clinic, 443);
  await succeed('expose -allow=people:it@hub xray 443', clinic);
  const laptop = await logIn('-for=2h -group=it kim');
  await scene.simulation.run(MINUTE_MS);
  await laptop.reach('xray.clinic 18443');
  expect(await scene.connect(laptop, 18_443)).toMatchObject({ isOpen: true });
  await succeed('people remove kim');
  await scene.simulation.run(MINUTE_MS);
  expect(await succeed('calls -datacenter=clinic')).toMatch(/guest:kim@hub .* ended: /);
});

test('expose -allow says that it makes an expiring intention last', LONG, async () => {
  const { run, succeed } = await start();
  await succeed('intention create -for=1h till wiki');
  expect.soft(await succeed('expose -allow=till wiki 8080')).toContain('Replaced: ExpiresAt (was');
  expect
    .soft(await run('calls wiki'))
    .toEqual({ exit: 1, text: expect.stringContaining('Name a service with -service') });
});

test('commands take the spellings of people, and answer truly', LONG, async () => {
  const { scene, clinic, run, succeed, logIn } = await start();
  await succeed('intention create people:it wiki');
  await succeed('intention create -datacenter=clinic people:it@hub xray');
  await logIn('-for=2h -group=it bob');
  await logIn('-for=2h -group=sales cy');
  const check = async (words: string) => (await run(`intention check ${words}`)).exit;

  expect.soft(await check('guest:bob wiki')).toBe(0);
  expect.soft(await check('-datacenter=clinic guest:bob@hub xray')).toBe(0);
  expect.soft(await check('guest:cy wiki')).toBe(1);
  const route = '/v1/connect/intentions/check?source=guest:bob&destination=wiki';
  expect.soft(await scene.json(scene.hub, 'GET', route)).toEqual({ Allowed: true });
  expect.soft(await check('person:ann@example.com payroll')).toBe(1);
  expect.soft(await run('intention check person:ann@example.com wiki')).toEqual({
    exit: 2,
    text: expect.stringContaining('depends on the groups of person:ann@example.com'),
  });

  const denied = await succeed('intention create -deny guest:bob wiki');
  expect.soft(denied).toContain('The denial guest:bob => wiki wins over people:it');
  expect.soft(await check('guest:bob wiki')).toBe(1);
  expect.soft(await succeed('intention create -deny guest:bob payroll')).toContain('stops nobody');

  for (const refused of [
    await run('intention create -deny -datacenter=clinic guest:bob xray'),
    await scene.run(clinic, 'expose -allow=guest:bob pc 22', await scene.tokenOf(clinic)),
  ]) {
    expect.soft(refused).toEqual({ exit: 1, text: expect.stringContaining('write guest:bob@hub') });
  }

  for (const guess of ['delete', 'revoke', 'add']) {
    expect.soft((await run(`people ${guess} bob`)).exit, guess).toBe(1);
  }
  expect.soft((await run('people revoke bob')).text).toContain('mobius people remove');
  expect.soft((await run('people list')).exit).toBe(0);
  await succeed('intention create -datacenter=clinic people:nurses@hub xray');
  const invite = (flags: string) => succeed(`people invite -for=1h ${flags} ed`);
  expect.soft(await invite('-group=it,nurses -read=clin*')).not.toContain('Warning');
  const mistyped = await invite('-group=nurse -read=clinik');
  expect.soft(mistyped).toContain('no intention names people:nurse. Did you mean "nurses"?');
  expect.soft(mistyped).toContain('-read=clinik matches no site. Did you mean "clinic"?');
  expect.soft((await run('people invite -for=2d -group=it di')).text).toContain('-for=48h');
  await scene.json(scene.hub, 'POST', '/v1/people/invite', { Name: 'di', ForMs: 60_000 });
  expect
    .soft(await succeed('federation rotate -plan'))
    .toMatch(/ guest:cy\b.*"mobius people remove"/);
  // As `calls` prints it.
  expect.soft(await run('people remove guest:bob@hub')).toMatchObject({ exit: 0 });
  expect.soft(await succeed('people')).not.toContain('bob');
});

test('a name with an apostrophe can call', LONG, async () => {
  const { scene, clinic, logIn } = await start();
  await scene.serve(scene.hub, 8080);
  await scene.serve(clinic, 443);
  const laptop = await logIn("-for=2h -allow=wiki,xray.clinic o'brien@example.com");
  await laptop.reach('wiki 18080');
  await scene.reaches(laptop, 18_080, scene.hub);
  await laptop.reach('xray.clinic 18443');
  await scene.reaches(laptop, 18_443, clinic);
});
