// Goal: on the demo's page, a visitor stops a leader or a gateway, and sees the others react.
// MOBIUS_PAGE_PICTURES=FOLDER saves pictures; `election.png` is the one of the README.

import { globSync } from 'node:fs';
import type { Browser, Page } from 'playwright-core';
import { afterAll, afterEach, beforeAll, describe, expect, it, onTestFinished } from 'vitest';
import { SAMPLE_EVERY_MS } from '../../../src/agent/recording/flight-recorder.ts';
import { CONCERNS } from '../../../src/api/inspector/concerns.ts';
import { START_MS } from '../../../src/api/inspector/recorded/incidents.ts';
import { killProgram, pause, skipLoudly, startProgram, until } from '../program.ts';
import { CHROMIUM, startBrowser, takePicture, WAIT } from './browser.ts';
import {
  type InspectedDemo,
  legibilityOf,
  openInspector,
  show,
  startInspectedDemo,
} from './inspector.ts';

const ROLE = 'raft.serving.role';
const LOW_WINDOW = { width: 1366, height: 650 };

if (CHROMIUM === undefined) skipLoudly('the buttons of the demo', 'chromium is not on the PATH');

describe.skipIf(CHROMIUM === undefined)('a demo with three servers in each datacenter', () => {
  let browser: Browser;
  let demo: InspectedDemo;
  let page: Page;
  let faults: readonly string[];
  const press = (datacenter: string, name: string) =>
    page.getByRole('group', { name: datacenter }).getByRole('button', { name }).click();
  const showConcerns = () => show(page, 'concerns', '[data-drawn="story routes"]');
  const lit = (arrow: string) => page.locator(`path.marked[data-arrow="${arrow}"]`);
  const ATTACHED = { state: 'attached' } as const;

  /** The servers of dc2 whose cell of raft has this text. */
  const serversIn = async (text: string): Promise<readonly string[]> => {
    const cells = await page.locator('[data-concern^="dc2-"][data-concern$=" raft"]').all();
    const found = await Promise.all(
      cells.map(async (cell) =>
        (await cell.textContent())?.includes(text) ? cell.getAttribute('data-concern') : null,
      ),
    );
    return found.flatMap((name) => name?.replace(' raft', '') ?? []);
  };

  beforeAll(async () => {
    browser = await startBrowser();
    demo = await startInspectedDemo(3);
    ({ page, faults } = await openInspector(browser, demo.url));
  }, 240_000);

  afterEach(() => expect(faults).toEqual([]));

  afterAll(async () => {
    await Promise.all([browser?.close(), demo?.stop()]);
  });

  it('can be read in a low window, with each concern and each active state in sight', async () => {
    const usual = page.viewportSize() ?? LOW_WINDOW;
    await page.setViewportSize(LOW_WINDOW);
    onTestFinished(() => page.setViewportSize(usual));
    const expectInSight = async (selector: string) => {
      const { y = -1, height = 0 } = (await page.locator(selector).first().boundingBox()) ?? {};
      expect.soft(y >= 0 && y + height <= LOW_WINDOW.height, selector).toBe(true);
    };
    await showConcerns();
    await expect.poll(() => serversIn('leader › leading'), WAIT).toHaveLength(1);
    const [leader] = await serversIn('leader › leading');
    for (const { actor } of CONCERNS) await expectInSight(`[data-concern="${leader} ${actor}"]`);
    await takePicture(page, 'low-concerns');
    for (const { actor } of CONCERNS) {
      await showConcerns();
      await show(page, `process=${leader}&actor=${actor}`, '[data-drawn$=" legible"]');
      await takePicture(page, `low-${actor}`);
      const { flaws, smallestPx } = await legibilityOf(page);
      expect.soft(flaws, actor).toEqual([]);
      expect.soft(smallestPx, actor).toBeGreaterThanOrEqual(9);
      if (actor === 'raft') await expectInSight(`rect.active[data-box="${ROLE}.leader.leading"]`);
    }
  }, 300_000);

  it.each(['Routes', 'Charts'])('leads from the first view to the %s of a server', async (name) => {
    await showConcerns();
    await page.getByRole('link', { name, exact: true }).click();
    await expect.poll(() => page.getByLabel('Process').inputValue(), WAIT).toContain('server');
  });

  it('shows a gateway that stops and returns as messages along the routes', async () => {
    await showConcerns();
    await press('dc1', 'Stop the gateway');
    await lit('wanfed-transport → gossip.wan').waitFor(ATTACHED);
    await page.locator('.event', { hasText: 'gateways changed' }).first().waitFor();
    await page.locator('.event', { hasText: 'replication failed' }).first().waitFor();
    await page
      .locator('[data-concern$=" wanfed-transport"] .trouble', { hasText: 'no way to dc1' })
      .first()
      .waitFor();
    await takePicture(page, 'gateway-stopped');
    await press('dc1', 'Start again');
    await lit('gateway-locator → wanfed-transport').waitFor(ATTACHED);
    await lit('links → wanfed-transport').waitFor(ATTACHED);
  }, 150_000);

  it('shows another server go from follower to leader along drawn arrows', async () => {
    await showConcerns();
    await expect.poll(() => serversIn('role: follower'), WAIT).toHaveLength(2);
    const followers = await serversIn('role: follower');
    const [leader = ''] = await serversIn('role: leader');
    await press('dc2', 'Stop the leader');
    await expect.poll(() => serversIn('not connected'), WAIT).toEqual([leader]);
    await expect.poll(() => serversIn('leader › leading'), WAIT).toHaveLength(1);
    const [heir = ''] = await serversIn('leader › leading');
    expect(followers).toContain(heir);
    await lit('raft → leader-duties').waitFor(ATTACHED);
    await takePicture(page, 'leader-stopped');

    await page.locator(`[data-concern="${heir} raft"] a`).click();
    await page.locator(`rect.active[data-box="${ROLE}.leader.leading"]`).waitFor();
    const way = ['follower', 'preCandidate', 'candidate', 'leader'];
    for (const [at, role] of way.slice(1).entries()) {
      await lit(`${ROLE}.${way[at]} → ${ROLE}.${role}`).waitFor(ATTACHED);
    }
    await page.locator('.event', { hasText: 'majority of pre-votes' }).first().waitFor();
    const { flaws, smallestPx } = await legibilityOf(page);
    expect(flaws).toEqual([]);
    expect(smallestPx).toBeGreaterThanOrEqual(10);
    await takePicture(page, 'election');

    await press('dc2', 'Start again');
    await showConcerns();
    await expect.poll(() => serversIn('role: follower'), WAIT).toContain(leader);
  }, 150_000);

  it('shows an election in the recording of its winner as it does live, with the counts of gossip', async () => {
    // The winner may be the server that has just started again, whose first troubles are no incidents.
    await pause(START_MS);
    await showConcerns();
    await expect.poll(() => serversIn('leader › leading'), WAIT).toHaveLength(1);
    const [leader = ''] = await serversIn('leader › leading');
    await press('dc2', 'Stop the leader');
    await expect.poll(() => serversIn('not connected'), WAIT).toEqual([leader]);
    await expect.poll(() => serversIn('leader › leading'), WAIT).toHaveLength(1);
    const [heir = ''] = await serversIn('leader › leading');
    const gossipOf = (tab: Page) =>
      tab.locator(`[data-concern^="${heir}"][data-concern$=" gossip.wan"]`).innerText();
    await expect.poll(() => gossipOf(page), { timeout: 150_000 }).toContain('5 alive, 1 dead');

    const folders = globSync(`${demo.folder}/*/data/${heir}`);
    // The recorder counts the members at this interval, and then writes within a second.
    await pause(SAMPLE_EVERY_MS + 1_000);
    const program = startProgram(['inspect', '-print', ...folders]);
    onTestFinished(() => killProgram(program));
    const url = () => /http:\S+/.exec(program.lines.join('\n'))?.[0];
    await until('the address', 60_000, () => url() !== undefined);
    const { page: recorded, faults: ofRecording } = await openInspector(browser, url() ?? '');
    await show(recorded, 'concerns', '[data-drawn="story routes"]');
    await takePicture(recorded, 'recorded-concerns');
    expect(await gossipOf(recorded)).toContain('5 alive, 1 dead');
    await recorded.locator('.incident', { hasText: 'raft: pre-candidate' }).first().waitFor();
    await recorded.locator(`[data-concern^="${heir}"][data-concern$=" raft"] a`).click();
    await recorded
      .locator(`path.marked[data-arrow="${ROLE}.candidate → ${ROLE}.leader"]`)
      .waitFor(ATTACHED);
    await takePicture(recorded, 'recorded-election');

    // The connections to the servers of dc1 all have one name in the recording.
    const links = recorded.locator('.details a.actor', { hasText: 'packet-link' });
    const showTransport = () => show(recorded, 'actor=wanfed-transport', '.details a.actor');
    await showTransport();
    const opened = new Set<string>();
    const count = await links.count();
    expect(count).toBeGreaterThan(1);
    for (let at = 0; at < count; at += 1) {
      await showTransport();
      await links.nth(at).click();
      await recorded.locator('[data-drawn="packet-link legible"]').waitFor();
      opened.add(await recorded.locator('.details').innerText());
    }
    expect(opened.size, [...opened].join('\n\n')).toBe(count);
    expect(ofRecording).toEqual([]);
  }, 300_000);
});
