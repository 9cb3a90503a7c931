/**
 * Goal: each everyday task takes at most three clicks in the web page, on a desktop and a telephone,
 * in both themes. Chromium is real, and the federation is simulated: a hub with three spokes.
 *
 * `MOBIUS_PAGE_DATACENTERS=50` shows all views with that many, and `MOBIUS_PAGE_PICTURES=FOLDER`
 * keeps a picture of each.
 */

import '../../../machines/all.ts';
import type { Browser, Locator, Page } from 'playwright-core';
import { afterAll, afterEach, beforeAll, describe, expect, it } from 'vitest';
import { readInvitation } from '../../../src/federation/joining/invitation.ts';
import { InvitedHost } from '../../support/federation/invited-hosts.ts';
import { useSynchronousAge, useSynchronousZlib } from '../../support/world/repeatable.ts';
import {
  CHROMIUM,
  flawsOf,
  openTab,
  startBrowser,
  type Tab,
  visit,
  WAIT,
} from '../page/browser.ts';
import { SimulatedAgentPage } from '../page/simulated-agent.ts';
import { SimulatedShops } from '../page/simulated-shops.ts';
import { skipLoudly } from '../program.ts';

const DATACENTERS = Number(process.env['MOBIUS_PAGE_DATACENTERS'] ?? 4);
const CLICKS_MAX = 3;
const SCREENS = [
  { width: 1440, theme: 'light' },
  { width: 390, theme: 'dark' },
  { width: 1440, theme: 'dark' },
  { width: 390, theme: 'light' },
] as const;
const VIEWS = [
  '',
  'history',
  'machines',
  'backups',
  'backups/hub',
  'peers',
  'calls',
  'services',
  'services/stock',
  'nodes',
];

if (CHROMIUM === undefined) skipLoudly('the tasks of the web page', 'chromium is not on the PATH');

describe.skipIf(CHROMIUM === undefined)('the web page', () => {
  useSynchronousZlib();
  useSynchronousAge();
  const shops = new SimulatedShops();
  const agent = new SimulatedAgentPage(shops.simulation, shops.hub);
  const tabs: Tab[] = [];
  let browser: Browser;

  beforeAll(async () => {
    await shops.start();
    while (shops.spokes.length + 1 < DATACENTERS) await shops.addSpoke();
    await shops.simulation.run(15_000);
    await shops.makeCalls();
    await agent.start('hub');
    browser = await startBrowser();
  }, 1_800_000);
  afterEach(async () => {
    const closed = tabs.splice(0);
    await Promise.all(closed.map(({ page }) => page.context().close()));
    expect(closed.flatMap(({ faults }) => faults)).toEqual([]);
  });
  afterAll(async () => {
    await browser?.close();
    agent.stop();
  });

  async function open(): Promise<Page> {
    const tab = await openTab(browser, agent.url, shops.token);
    tabs.push(tab);
    return tab.page;
  }

  /** Goes to a view, with the browser's clock at the simulation's time. */
  async function show(page: Page, path: string): Promise<void> {
    await page.evaluate(
      `{ const from = performance.now(); Date.now = () => Math.round(${agent.now} + performance.now() - from); }`,
    );
    await visit(page, path);
  }

  it(`shows each view of ${DATACENTERS} datacenters without a flaw`, async () => {
    const page = await open();
    for (const path of VIEWS) {
      await show(page, path);
      const main = page.getByRole('main');
      await main.getByRole('heading', { level: 1 }).waitFor();
      await expect
        .poll(
          () => main.locator('.loading, .gaps, .lost, .notice.critical').allTextContents(),
          WAIT,
        )
        .toEqual([]);
      expect(await flawsOf(page, `${DATACENTERS}-${path.replace('/', '-') || 'first'}`)).toEqual(
        [],
      );
    }
  });

  it('turns green when its warnings are accepted', async () => {
    const page = await open();
    const problems = page.getByRole('list', { name: 'Problems' }).getByRole('listitem');
    await page.locator('.headline.is-warning').waitFor();
    for (const opener of [
      problems.first().getByRole('button', { name: 'Accept' }),
      page.getByRole('button', { name: `Accept ${DATACENTERS - 1} similar warnings` }),
    ]) {
      await opener.click();
      await page.getByRole('dialog').getByRole('button', { name: 'Accept' }).click();
    }
    await page.locator('.headline.is-passing').waitFor();
    await page.getByText(`${DATACENTERS} accepted warnings`).click();
    expect(await flawsOf(page, 'accepted')).toEqual([]);
  });

  describe.each(SCREENS)('$width px wide, $theme', ({ width, theme }) => {
    const name = `${theme}-${width}`;

    /** Begins at the first screen. The result clicks, and fails at a click too many. */
    async function task(page: Page, view: string) {
      await page.setViewportSize({ width, height: 800 });
      await page.emulateMedia({ colorScheme: theme });
      await show(page, '');
      let clicks = 0;
      const click = async (target: Locator): Promise<void> => {
        expect(++clicks).toBeLessThanOrEqual(CLICKS_MAX);
        await target.click();
      };
      const link = page
        .getByRole('navigation', { name: 'Views' })
        .getByRole('link', { name: view });
      const { x = width, width: own = 0 } = (await link.boundingBox()) ?? {};
      expect(x + own).toBeLessThanOrEqual(width);
      await click(link);
      return click;
    }
    const rowOf = (page: Page, text: string) => page.getByRole('row').filter({ hasText: text });
    const button = (page: Page, text: string) =>
      page.getByRole('button', { name: text, exact: true });
    const seen = (scope: Locator, text: string | RegExp) =>
      scope.getByText(text).filter({ visible: true }).first().waitFor();

    it('invites a machine, shows its release and its death, and expels it', async () => {
      // The machine that died on the previous screen would delay the detection of this one's death.
      await agent.act(() => shops.untilDeadNodesAreDropped());
      const page = await open();
      let click = await task(page, 'Machines');
      await click(button(page, 'Invite'));
      await page.getByRole('combobox', { name: 'It joins as' }).selectOption('client');
      await page.getByRole('textbox', { name: 'Name of the node' }).fill(name);
      await click(button(page, 'Make the invitation'));
      const shown = await page
        .getByRole('dialog')
        .locator('code', { hasText: '-join=' })
        .textContent();
      const invitation = readInvitation(/-join=(\S+)/.exec(shown ?? '')?.[1] ?? '');
      const address = `10.1.1.${SCREENS.findIndex((one) => one.width === width && one.theme === theme) + 1}`;
      const host = new InvitedHost(shops.simulation, name, address, 'none');
      await agent.act(() => host.join(invitation));
      await page.getByText(`${name} has used the invitation.`).waitFor();

      click = await task(page, 'Machines');
      await seen(rowOf(page, name), /^\d+\.\d+\.\d+/);
      await agent.act(async () => host.crash());
      await seen(rowOf(page, name), /Offline for \d+ s/);
      await click(button(page, `Expel ${name}`));
      await click(button(page, 'Expel for good'));
      await page.getByText(`${name} is expelled.`).waitFor();
      await page.getByText('mobius federation rotate -gossip-key').waitFor();
    });

    it('shows an open invitation, and revokes it', async () => {
      await agent.act(() => shops.hub.invite(shops.token, `name=new-${name}`));
      const page = await open();
      const click = await task(page, 'Machines');
      await click(button(page, `Revoke the invitation of new-${name}`));
      await click(button(page, 'Revoke'));
      await rowOf(page, `new-${name}`).waitFor({ state: 'detached' });
    });

    it('shows when each datacenter was backed up, and hands out a backup', async () => {
      const page = await open();
      const click = await task(page, 'Backups');
      await seen(rowOf(page, 'shop-2'), /ago, in hub/);
      await click(page.getByRole('link', { name: 'hub' }));
      const saved = page.waitForEvent('download');
      await click(page.getByRole('button', { name: /^Download hub-/ }).first());
      expect((await saved).suggestedFilename()).toMatch(/^hub-.*\.snap/);
    });

    it('allows a call whose intention was deleted', async () => {
      const [shop = shops.hub] = shops.spokes;
      await agent.act(() =>
        shops.ask('DELETE', '/v1/connect/intentions/exact?source=till&destination=stock'),
      );
      await expect.poll(() => agent.act(() => shops.call(shop, 15_002)), WAIT).toBe('');
      const page = await open();
      const click = await task(page, 'Calls');
      await click(page.getByRole('link', { name: 'till to stock: denied' }));
      await click(button(page, 'Allow this call'));
      await page.getByRole('link', { name: /^till to stock: \d+ calls$/ }).waitFor();
      await expect.poll(() => agent.act(() => shops.call(shop, 15_002)), WAIT).toBe('stock');
    });

    it('shows who has changed a key and from what, and undoes it', async () => {
      for (const value of ['rate = 10', 'rate = 20'])
        await agent.act(() => shops.ask('PUT', `/v1/kv/${name}`, value));
      const page = await open();
      const changed = new RegExp(`key ${name}: changed`);
      let click = await task(page, 'History');
      await click(page.getByRole('button', { name: changed, expanded: false }));
      await page.getByRole('deletion').getByText('rate = 10').waitFor();
      await page.getByRole('insertion').getByText('rate = 20').waitFor();
      await page.getByRole('main').getByRole('link', { name: 'Master Token' }).waitFor();

      click = await task(page, 'History');
      await click(page.getByRole('button', { name: new RegExp(`^Undo: .*${changed.source}`) }));
      await page.getByText('The plan: 1 put back').waitFor();
      expect(await flawsOf(page, 'undo')).toEqual([]);
      await click(button(page, 'Put it back'));
      await page.getByText('Undone: 1 put back.').waitFor();
      expect(await agent.act(() => shops.ask('GET', `/v1/kv/${name}?raw`))).toBe('rate = 10');

      click = await task(page, 'Keys');
      await click(page.getByRole('link', { name }));
      await click(page.getByRole('link', { name: 'Versions' }));
      await expect
        .poll(() => page.getByRole('region', { name: 'Difference' }).count(), WAIT)
        .toBe(3);
      expect(await flawsOf(page, 'versions')).toEqual([]);
    });

    it('names a cut spoke first, keeps its rows grey, and has its outage in the history', async () => {
      const spoke = shops.spokes.at(-1) ?? shops.hub;
      const dc = `shop-${shops.spokes.length}`;
      const page = await open();
      await task(page, 'Federation');
      await rowOf(page, dc).getByText('Online').first().waitFor();
      await agent.act(async () => spoke.crash());
      try {
        await page.locator('.headline.is-critical').waitFor();
        await seen(
          page.getByRole('list', { name: 'Problems' }).getByRole('listitem').first(),
          `${dc} is offline`,
        );
        await page
          .locator('.sites .old', { hasText: dc })
          .getByText(/Offline, last seen/)
          .waitFor();
        await page.getByRole('link', { name: `hub to ${dc}: down` }).waitFor();
        expect(await flawsOf(page, `${DATACENTERS}-cut`)).toEqual([]);
        await task(page, 'Nodes');
        await page.locator('.table-row.old', { hasText: spoke.name }).waitFor();
        await rowOf(page, 'hub-1').getByLabel('passing').waitFor();
        await task(page, 'History');
        await page
          .getByRole('listitem')
          .filter({ hasText: dc, has: page.getByLabel('critical') })
          .first()
          .waitFor();
      } finally {
        await agent.act(() => spoke.start());
        await agent.act(() =>
          shops.hub.until(shops.token, '/v1/federation/status', (text) => JSON.parse(text).Healthy),
        );
      }
    });

    it('adds a peer, and ends the peering', async () => {
      const page = await open();
      let click = await task(page, 'Peers');
      await click(button(page, 'Add a peer'));
      await page.getByRole('textbox', { name: 'Your name for the peer' }).fill(name);
      await click(button(page, 'Make a token'));
      const shown = await page
        .getByRole('dialog')
        .locator('code', { hasText: 'EOF' })
        .textContent();
      const body = JSON.stringify({ PeerName: `hub-${name}`, PeeringToken: shown?.split('\n')[1] });
      const answer = await agent.act(() =>
        shops.acme.ask(shops.acmeToken, 'POST', '/v1/peering/establish', body),
      );
      expect(answer.status, answer.text).toBe(200);

      click = await task(page, 'Peers');
      await seen(rowOf(page, name), 'Online');
      await click(button(page, `End the peering with ${name}`));
      await click(button(page, 'End the peering'));
      await rowOf(page, name).waitFor({ state: 'detached' });
    });
  });

  // The simulated services of the hub end with it, so this test is the last.
  it('shows a client that died while its server was down as not seen', async () => {
    const { hub, app } = shops;
    await agent.act(async () => {
      for (const host of [app, hub]) host.crash();
      await hub.start();
      await hub.until(shops.token, '/v1/catalog/nodes');
    });
    try {
      const page = await open();
      await show(page, 'nodes');
      await page.getByRole('row').filter({ hasText: 'client, not seen' }).waitFor();
      await show(page, 'services');
      await page.getByText('The node app-1 of hub has not been seen').waitFor();
    } finally {
      await agent.act(() => app.start());
    }
  });
});
