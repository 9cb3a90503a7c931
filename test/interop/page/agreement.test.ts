/** Goal: each view says what its command says of a fleet with a suspended, an offline and a broken site, for each kind of token. */

import type { Browser, Page } from 'playwright-core';
import { afterAll, beforeAll, describe, expect, onTestFinished, test } from 'vitest';
import { bytesText } from '../../../src/base/text/bytes.ts';
import { MINUTE_MS } from '../../../src/base/time.ts';
import type { Overview } from '../../../src/model/federation/overview.ts';
import { declarePorts, FleetScene, shopsFile } from '../../simulation/sites/fleet-scene.ts';
import { useSynchronousZlib } from '../../support/world/repeatable.ts';
import { CHROMIUM, flawsOf, openTab, startBrowser, visit, WAIT } from './browser.ts';
import { confirm, press } from './editing.ts';
import { SimulatedAgentPage } from './simulated-agent.ts';

useSynchronousZlib();

const LONG = { timeout: 600_000 };
const [SUSPENDED, OFFLINE, BROKEN] = ['shop-1', 'shop-2', 'shop-3'];
const OFFERS = 'offers = ["127.0.0.1:443"]';
const FOLLOW = `follow "shops" { ports = "15000-15999", ${OFFERS} }`;
const DEVICE = 'expose "xray" { to = "443", allow = ["office@hub"] }';
const READS = 'operator = "read" node_prefix "" { policy = "read" }';
const RULES = {
  reader: `${READS} service_prefix "" { policy = "read" intentions = "deny" }`,
  'one service': 'service "db" { policy = "write" }',
};
const USERS = ['management', ...Object.keys(RULES)];
type Row = Readonly<Record<string, unknown>>;
const WORDS: Readonly<Record<string, RegExp>> = {
  online: /Online/,
  offline: /Offline/,
  suspended: /Suspended/,
};

describe.skipIf(!CHROMIUM)('the page of a fleet', () => {
  let fleet: FleetScene;
  let served: SimulatedAgentPage;
  let browser: Browser;
  const tokens = new Map<string, string>();

  beforeAll(async () => {
    fleet = await FleetScene.start(1);
    const { scene, hub } = fleet;
    const host = declarePorts(scene.host('shop-1-box', 'dials out'), FOLLOW);
    host.settings.set('backup.enabled', true);
    await scene.site(SUSPENDED, host);
    const offline = await fleet.openShop(OFFLINE, FOLLOW);
    const broken = await fleet.openShop(
      BROKEN,
      `follow "shops" { ports = "16000-16999", ${OFFERS} }`,
    );
    await scene.serve(broken, 443);
    await fleet.apply(
      shopsFile([SUSPENDED, OFFLINE, BROKEN], `suspended = ["${SUSPENDED}"]\n${DEVICE}`),
    );
    await scene.reaches(offline, 15_432, hub);
    await fleet.succeed('reach -as=office db 15002');
    await fleet.succeed('intention create office db');
    await scene.reaches(hub, 15_002, hub);
    await fleet.succeed('reach -as=stranger db 15003');
    await scene.call(hub, 15_003);
    await fleet.succeed(`reach -as=office xray.${BROKEN} 15004`);
    await scene.reaches(hub, 15_004, broken);
    await fleet.succeed('people invite -for=3h -group=it -read=shop-* bob');
    const guest = { Name: 'ann', Groups: ['it'], Reads: [], ForMs: 30 * 60 * MINUTE_MS };
    const { Secret } = await scene.json(hub, 'POST', '/v1/people/invite', guest);
    await scene.json(hub, 'POST', '/v1/people/redeem', { Secret });
    await fleet.awaitProblem('node.ports', BROKEN);
    offline.kill();
    await scene.simulation.run(3 * MINUTE_MS);
    tokens.set('management', scene.token);
    for (const [name, Rules] of Object.entries(RULES)) {
      const Name = name.replace(' ', '-');
      await scene.own(hub, 'PUT', '/v1/acl/policy', { Name, Rules });
      const made = await scene.own<{ SecretID: string }>(hub, 'PUT', '/v1/acl/token', {
        Policies: [{ Name }],
      });
      tokens.set(name, made.SecretID);
    }
    served = new SimulatedAgentPage(scene.simulation, hub);
    await served.start('hub');
    browser = await startBrowser();
  }, LONG.timeout);

  afterAll(async () => {
    await browser?.close();
    served?.stop();
  });

  async function open(user: string) {
    const { page, faults } = await openTab(browser, served.url, tokens.get(user));
    onTestFinished(async () => {
      await page.context().close();
      expect(faults).toEqual([]);
    });
    await page.clock.setSystemTime(served.now);
    const row = (name: string) =>
      page
        .getByRole('row')
        .filter({ has: page.getByText(new RegExp(`^${name}( site)?$`)) })
        .first();
    return { page, row };
  }

  test.each(['management', 'reader'])(
    'agrees with the status, for the %s token',
    LONG,
    async (user) => {
      const { text } = await served.act(() =>
        fleet.scene.run(fleet.hub, 'status -json', tokens.get(user)),
      );
      const { Sites, Problems }: Overview = JSON.parse(text);
      const sites = Sites.filter(({ Kind }) => Kind === 'site');
      expect(sites.map(({ State }) => State).sort()).toEqual(['offline', 'online', 'suspended']);
      const { page, row } = await open(user);
      for (const view of ['', 'machines', 'peers']) {
        await visit(page, view);
        for (const { Name, State, Health } of sites) {
          await expect.poll(() => row(Name).innerText(), WAIT).toMatch(WORDS[State] ?? State);
          await row(Name).locator(`.status.${Health}, .status .${Health}`).first().waitFor();
        }
      }
      await visit(page, 'backups');
      const ofBackups = Problems.filter(({ Kind }) => Kind.startsWith('backup.'));
      expect(ofBackups.length).toBeGreaterThan(0);
      for (const { Site, Cause } of ofBackups)
        await expect.poll(() => row(Site).innerText(), WAIT).toContain(Cause);

      await visit(page, `machines?dc=${BROKEN}`);
      await row(BROKEN).click();
      await page.getByRole('dialog').getByText('15432').first().waitFor();
      await visit(page, `backups/${OFFLINE}`);
      await page.getByText('Copies that hub keeps').waitFor();
      await page.getByText('backup how-to-restore').waitFor();
    },
  );

  test.each([
    ['management', 'allowed by office → db'],
    ['reader', 'intention not known'],
  ])('says of a working call, for the %s token: %s', LONG, async (user, verdict) => {
    const { page } = await open(user);
    await visit(page, 'calls');
    const call = page.getByRole('row').filter({ hasText: 'office → db' }).first();
    await expect.poll(() => call.innerText(), WAIT).toContain(verdict);
    await visit(page, 'machines');
    await page.getByRole('button', { name: 'Invite', disabled: user === 'reader' }).waitFor();
  });

  test(
    'shows no state of a site to the token of one service, which may not ask for it',
    LONG,
    async () => {
      const asked = await served.act(() =>
        fleet.scene.run(fleet.hub, 'status -json', tokens.get('one service')),
      );
      expect(asked.text).toContain('not known');
      const { page } = await open('one service');
      for (const view of ['', 'machines', 'backups', 'peers']) {
        await visit(page, view);
        await page
          .locator('main')
          .getByText(/operator|peering/)
          .first()
          .waitFor();
        expect(await page.locator('main').innerText()).not.toMatch(
          /shop-|backed up|Everything is well/,
        );
      }
    },
  );

  const run = (line: string, user = 'management') =>
    served.act(() => fleet.scene.run(fleet.hub, line, tokens.get(user)));

  /** The JSON of a list, without the notes that follow it. `undefined` if the command has printed none. */
  async function listed(line: string, user: string): Promise<readonly Row[] | undefined> {
    const [json] = /^\[\]|^\[.*^\]/ms.exec((await run(line, user)).text) ?? [];
    return json === undefined ? undefined : JSON.parse(json);
  }

  /** Expects the table to begin its rows with these cells. */
  async function expectRows(page: Page, name: string, rows: readonly (readonly unknown[])[]) {
    const table = page.getByRole('table', { name, exact: true });
    const shown = async () => {
      const all = await table.locator('.table-row').all();
      const cells = await Promise.all(all.map((one) => one.getByRole('cell').allInnerTexts()));
      return cells.map((one) => one.slice(0, rows[0]?.length));
    };
    await expect.poll(shown, WAIT).toEqual(rows);
  }

  async function expectSums(page: Page, title: string, flags: string, user: string) {
    const sums = await listed(`calls -json -since=30d ${flags}`, user);
    const section = page
      .locator('section')
      .filter({ has: page.getByRole('heading', { name: title }) });
    if (!sums?.length)
      await section
        .getByText(sums ? 'No such call is recorded' : 'The calls are not known')
        .waitFor();
    const cellsOf = ({ Name, Calls, Open, Refused, Sent, Received }: Row) => [
      ...[Name, Calls, Open, Refused].map(String),
      ...[Sent, Received].map((bytes) => bytesText(Number(bytes))),
    ];
    await expectRows(page, title, (sums ?? []).map(cellsOf));
    return (sums ?? []).map(({ Name }) => Name);
  }

  test.each(USERS)('agrees on the calls to a service, for the %s token', LONG, async (user) => {
    const { page } = await open(user);
    await visit(page, 'services/db');
    const callers = await expectSums(page, 'Who has called', '-by=caller -service=db', user);
    if (user !== 'management') return;
    expect(callers.toSorted()).toEqual(['office@hub', 'stranger@hub', `till@${OFFLINE}`]);
    await page.getByText('The latest calls').click();
    const line = await page.locator('.latest-calls .command code').innerText();
    expect((await run(line.replace('mobius ', ''))).text).toContain('stranger@hub');
    const records = (await listed('calls -json -service=db', user)) ?? [];
    const cells = records.map(({ Caller, Service, Node }) => [
      expect.any(String),
      Caller,
      Service,
      Node,
    ]);
    await expectRows(page, 'Latest: Who has called', cells.reverse());
    const refused = records.find(({ Caller }) => Caller === 'stranger@hub');
    await page.getByText(`refused: ${refused?.['Reason']}`).first().waitFor();
    expect(await flawsOf(page, 'service-calls')).toEqual([]);
  });

  test.each(['management', 'reader'])(
    'agrees on the calls, the round trip and the devices of a site, for the %s token',
    LONG,
    async (user) => {
      const { page, row } = await open(user);
      for (const site of [OFFLINE, BROKEN]) {
        await visit(page, `peers/${site}`);
        const from = await expectSums(
          page,
          `Calls from ${site}`,
          `-by=pair -caller=*@${site}`,
          user,
        );
        const to = await expectSums(page, `Calls to ${site}`, `-by=pair -datacenter=${site}`, user);
        if (user === 'management')
          expect([...from, ...to]).toEqual([
            site === OFFLINE ? `till@${site} => db` : 'office@hub => xray',
          ]);
      }
      const { Sites }: Overview = JSON.parse((await run('status -json', user)).text);
      const { UsualMs, Reconnections } = Sites.find(({ Name }) => Name === BROKEN)?.Line ?? {};
      await expect
        .poll(() => page.locator('main').innerText(), WAIT)
        .toMatch(
          RegExp(
            `Latest\\s+\\d+ ms\\s+Usually\\s+${UsualMs} ms\\s+Reconnections in 1 h\\s+${Reconnections}`,
          ),
        );
      await page.getByRole('img', { name: 'Round trips over time' }).waitFor();
      if (user !== 'management') return;
      expect(await flawsOf(page, 'site')).toEqual([]);

      await expectRows(page, 'Imported services', [['xray', `xray.${BROKEN}`]]);
      await row('xray').click();
      const line = await page.getByRole('dialog').locator('.command code').first().innerText();
      await run(line.replace('mobius ', '').replace('CALLER', 'office').replace('PORT', '15005'));
      expect(await served.act(() => fleet.scene.call(fleet.hub, 15_005))).toBe(`${BROKEN}-box`);
      expect(await flawsOf(page, 'device')).toEqual([]);
    },
  );

  test('finds a device by the name that the commands take', LONG, async () => {
    const { page } = await open('management');
    await visit(page, 'peers');
    await page.keyboard.press('/');
    await page.getByRole('combobox', { name: 'Search' }).fill(`xray.${BROKEN}`);
    await page
      .getByRole('option')
      .filter({ hasText: `Service in ${BROKEN}` })
      .click();
    await page.getByRole('dialog', { name: `Open xray.${BROKEN}` }).waitFor();
  });

  test.each(USERS)('agrees on people and guests, for the %s token', LONG, async (user) => {
    const people = await listed('people -json', user);
    expect(people?.length).toBe(user === 'management' ? 2 : undefined);
    const { page, row } = await open(user);
    await visit(page, 'access/people');
    if (people === undefined) return page.getByText('Your token may not do this').waitFor();
    const cells = people.map(({ Name, AccessorID, Groups, Reads, LeftMs }) => [
      Name,
      AccessorID ? 'guest' : 'invited',
      `${Groups}`,
      `${Reads ?? ''}`,
      'hub',
      `${Math.round(Number(LeftMs) / (60 * MINUTE_MS))} h`,
    ]);
    await expectRows(page, 'People', cells);
    expect(await flawsOf(page, 'people')).toEqual([]);
    await row('ann').click();
    const line = await page.getByRole('dialog').locator('.command code').last().innerText();
    expect(await flawsOf(page, 'person')).toEqual([]);
    await run(line.replace('mobius ', ''));
    await expectRows(page, 'People', [['bob']]);
  });

  test('names the real traffic in each plan, as the commands do', LONG, async () => {
    const { page } = await open('management');
    const dialog = page.getByRole('dialog');
    const usageIn = (text: string) => /\S+ has made \d+ calls? to db .*/.exec(text)?.[0] ?? text;
    await visit(page, 'machines');
    await press(page, `Remove ${OFFLINE}`);
    await dialog
      .getByText(usageIn((await run(`federation remove -plan ${OFFLINE}`)).text))
      .waitFor();
    await press(dialog, 'Cancel');

    await visit(page, 'config/service-intentions/db');
    await press(page, 'Delete');
    await dialog.getByText(`till@${OFFLINE} has made`).waitFor();
    await press(dialog, 'Cancel');

    await visit(page, 'intentions/office/db');
    await press(page, 'Delete');
    await dialog.getByText('office@hub has made').waitFor();
    const foretold = await dialog.locator('.notice p').allInnerTexts();
    expect(await flawsOf(page, 'forecast')).toEqual([]);
    await confirm(page, 'Delete');
    const note = page.getByLabel('Effect of the change').locator('p');
    await expect.poll(() => note.allInnerTexts(), WAIT).toEqual(foretold);
    await run('intention create office db');
    expect((await run('intention delete office db')).text).toContain(foretold.join('\n'));
  });
});
