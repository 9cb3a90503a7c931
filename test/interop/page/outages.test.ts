// Goal: with real processes, an accepted outage hides no other one, and an operator who comes later still sees it.

import { writeFileSync } from 'node:fs';
import { join } from 'node:path';
import type { Browser, Page } from 'playwright-core';
import { afterAll, beforeAll, describe, expect, it, onTestFinished } from 'vitest';
import { killProgram, NETWORK, type Program, pause, skipLoudly } from '../program.ts';
import { Hosts } from '../started-nodes.ts';
import { CHROMIUM, flawsOf, openTab, startBrowser, visit, WAIT } from './browser.ts';
import { confirm, press } from './editing.ts';

const HUB = `${NETWORK}.95.1`;
const LONG = { timeout: 300_000 };
/** The hub stores an outage that has lasted a minute, and looks every ten seconds. */
const STORED_OUTAGE_MS = 80_000;

if (CHROMIUM === undefined) skipLoudly('outages on the page', 'chromium is not on the PATH');

describe.skipIf(CHROMIUM === undefined)('the page of a hub', () => {
  const hosts = new Hosts();
  const hub = hosts.host('hub-1');
  let browser: Browser;
  let hubProgram: Program;
  let joined = 1;

  beforeAll(async () => {
    browser = await startBrowser();
    hubProgram = await hub.start(
      `-datacenter=hub -node=hub-1 -address=${HUB} -wan-address=${HUB}:8443`,
    );
  }, LONG.timeout);
  afterAll(() => Promise.all([browser?.close(), hosts.close()]));

  async function open(path: string): Promise<Page> {
    const { page, faults } = await openTab(
      browser,
      `http://${HUB}:8500/ui/${path}`,
      hub.managementToken(),
    );
    onTestFinished(async () => {
      await page.context().close();
      expect(faults).toEqual([]);
    });
    return page;
  }

  const rowOf = (page: Page, name: string) =>
    page.getByRole('row').filter({ hasText: name }).first();

  /** Each step ends when the first screen shows it. */
  async function openShop(page: Page, name: string) {
    const host = hosts.host(`box-${++joined}`);
    const row = page.getByLabel('Datacenters and peers').getByRole('row').filter({ hasText: name });
    const shows = (state: string) => expect.poll(() => row.innerText(), WAIT).toContain(state);
    const invitation = await hub.output(`federation invite -untrusted ${name}`);
    let program = await host.start(`-join=${invitation} -address=${NETWORK}.95.${joined}`);
    await shows('Online');
    return {
      end: () => killProgram(program),
      kill: () => killProgram(program).then(() => shows('Offline')),
      async start() {
        program = await host.start('');
        await shows('Online');
      },
    };
  }

  const warningOf = (page: Page, name: string) =>
    page
      .getByLabel('Problems', { exact: true })
      .getByRole('listitem')
      .filter({ hasText: `${name} is offline` });
  const acceptances = (page: Page) => page.locator('details.accepted li').allTextContents();

  async function accept(page: Page, name: string): Promise<void> {
    await press(warningOf(page, name), 'Accept');
    await confirm(page, 'Accept');
    await warningOf(page, name).waitFor({ state: 'detached' });
  }

  it(
    'lets an acceptance cover one outage, be taken back, and end with its site',
    LONG,
    async () => {
      const page = await open('');
      const shop = await openShop(page, 'shop');
      await shop.kill();
      await accept(page, 'shop');
      expect(await acceptances(page)).toEqual([expect.stringContaining('shop is offline')]);

      await shop.start();
      await expect
        .poll(() => acceptances(page), WAIT)
        .toEqual([expect.stringContaining('not reported now')]);
      expect((await hub.run('status -all')).stdout).toContain('site.offline:hub:shop');
      await page.getByText('1 accepted warning').click();
      await press(page, 'Take back');
      await confirm(page, 'Show it again');
      await expect.poll(() => acceptances(page), WAIT).toEqual([]);

      await shop.kill();
      await accept(page, 'shop');
      await shop.start();
      await shop.kill();
      await warningOf(page, 'shop').waitFor();

      await accept(page, 'shop');
      await hub.output('federation remove -yes shop');
      await expect.poll(() => acceptances(page), WAIT).toEqual([]);
      await (await openShop(page, 'shop')).kill();
      await warningOf(page, 'shop').waitFor();
    },
  );

  it(
    'reports an outage that begins after a restart of the hub, although an earlier one was accepted',
    LONG,
    async () => {
      const page = await open('');
      const kiosk = await openShop(page, 'kiosk');
      await kiosk.kill();
      await accept(page, 'kiosk');
      await kiosk.start();
      await killProgram(hubProgram);
      await page.getByText('The agent does not answer').first().waitFor();
      // The hub is not there to see this outage begin.
      await kiosk.end();
      hubProgram = await hub.start('');
      await warningOf(page, 'kiosk').waitFor();
    },
  );

  it('draws the past of a line for an operator who comes after its outage', LONG, async () => {
    const depot = await openShop(await open(''), 'depot');
    const noted = async () => {
      const url = `http://${HUB}:8500/v1/operator/federation/round-trips?name=depot`;
      return (await fetch(url, { headers: { 'X-Consul-Token': hub.managementToken() } })).text();
    };
    await expect.poll(noted, WAIT).toMatch(/"LongestMs":[1-9]/);
    await depot.kill();
    await depot.start();
    await expect.poll(noted, WAIT).toContain('"WasOffline":true');
    const page = await open('peers/depot');
    await page.getByText(/The longest was \d+ ms.*Red marks an outage/).waitFor();
    await page.getByLabel('Time of the curve').selectOption('hours');
    await page.locator('.round-trips .outages').scrollIntoViewIfNeeded();
    expect(await flawsOf(page, 'round-trips')).toEqual([]);
  });

  it('says that a suspended shop is suspended, also while it is off', LONG, async () => {
    const page = await open('');
    const bakery = await openShop(page, 'bakery');
    const file = 'hub = "hub"\ngroup "shops" {\nsites = ["bakery"]\nsuspended = ["bakery"]\n}';
    writeFileSync(join(hub.folder, 'fleet.hcl'), file);
    await hub.output('apply -yes fleet.hcl');
    await rowOf(page, 'bakery').getByText('Suspended').waitFor();
    await bakery.end();
    for (const view of ['', 'machines', 'peers']) {
      await visit(page, view);
      await rowOf(page, 'bakery').getByText('Suspended, and offline').waitFor();
    }
    expect((await hub.run('status')).stdout).toMatch(/bakery .*suspended, offline since/);
  });

  it('counts an outage on after a restart of the hub, and under a new leader', LONG, async () => {
    const page = await open('');
    const garage = await openShop(page, 'garage');
    await garage.kill();
    const beginning = () => warningOf(page, 'garage').locator('time').getAttribute('title');
    const began = await beginning();
    const expectSameOutage = async (): Promise<void> => {
      await page.reload();
      const age = rowOf(page, 'garage').getByText('Offline for').locator('time');
      await expect.poll(() => age.getAttribute('title'), WAIT).toBe(began);
      expect(await beginning()).toBe(began);
    };
    await pause(STORED_OUTAGE_MS);
    await killProgram(hubProgram);
    hubProgram = await hub.start('');
    await expectSameOutage();

    for (const name of ['hub-2', 'hub-3']) {
      const invitation = await hub.output(`federation invite -server ${name}`);
      const address = `${NETWORK}.95.${++joined}`;
      await hosts.host(name).start(`-join=${invitation} -node=${name} -address=${address}`);
    }
    const peers = () => hub.output('operator raft list-peers');
    await expect.poll(async () => (await peers()).match(/ true /g), LONG).toHaveLength(3);
    await hub.output('operator raft transfer-leader');
    await expect.poll(peers, WAIT).toMatch(/hub-[23] .* leader /);
    await expectSameOutage();
  });
});
