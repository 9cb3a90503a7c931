// Goal: the inspector of the demo can be read and used in a real browser at 1440 × 900.

import type { Browser, Page } from 'playwright-core';
import { afterAll, afterEach, beforeAll, describe, expect, it } from 'vitest';
import { ALL_MACHINES } from '../../../machines/all.ts';
import { CONCERNS } from '../../../src/api/inspector/concerns.ts';
import { skipLoudly } from '../program.ts';
import { CHROMIUM, startBrowser, WAIT } from './browser.ts';
import {
  type InspectedDemo,
  legibilityOf,
  openInspector,
  show,
  showChart,
  startInspectedDemo,
} from './inspector.ts';

const SERVER = 'dc2-server1';
const SMALLEST_PX = 8;

if (CHROMIUM === undefined) skipLoudly('the inspector', 'chromium is not on the PATH');

describe.skipIf(CHROMIUM === undefined)('the inspector of the demo', () => {
  let browser: Browser;
  let demo: InspectedDemo;
  let page: Page;
  let faults: readonly string[];
  const texts = (selector: string) => page.locator(selector).allTextContents();
  const flaws = async () => (await legibilityOf(page)).flaws;

  beforeAll(async () => {
    browser = await startBrowser();
    demo = await startInspectedDemo();
    ({ page, faults } = await openInspector(browser, demo.url));
  }, 240_000);

  afterEach(() => expect(faults).toEqual([]));

  afterAll(async () => {
    await Promise.all([browser?.close(), demo?.stop()]);
  });

  it('opens on the concerns of each server, with the names of their regions', async () => {
    await page.locator('[data-drawn="story routes"]').waitFor();
    for (const { actor } of CONCERNS) {
      await page.locator(`[data-concern="${SERVER} ${actor}"] a`).waitFor();
    }
    const cell = (actor: string) => () => texts(`[data-concern="${SERVER} ${actor}"] a > span`);
    await expect
      .poll(cell('raft'), WAIT)
      .toEqual(['role: leader › leading', 'disk: ready', 'log: appending', 'membership: member']);
    await expect.poll(cell('gossip.wan'), WAIT).toEqual(['present › together', '2 alive']);
    expect(await flaws()).toEqual([]);
  });

  it.each([
    ['wanfed-transport', 'packet-link.open.flowing', /^1 now$/],
    ['alpn-listener', 'connection.handedOver', /^[1-9]\d* so far$/],
    ['gossip.wan', 'gossip-member.alive', /^2 now$/],
  ])(
    'draws under %s the chart of its crowd, with the number in %s',
    async (actor, state, count) => {
      await show(page, `process=${SERVER}&actor=${actor}`, `rect[data-box="${state}"]`);
      const shown = () => page.locator(`g[data-box="${state}"] .count`).textContent();
      await expect.poll(shown, WAIT).toMatch(count);
    },
  );

  it('lists all processes', async () => {
    await show(page, 'actors', '.card.process');
    await expect.poll(() => page.locator('.card .pill.live').count(), WAIT).toBe(7);
    expect(await texts('.card-head .name')).toEqual([
      'demo',
      ...['server1', 'gateway', 'sidecar'].flatMap((kind) => [`dc1-${kind}`, `dc2-${kind}`]),
    ]);
    expect(await flaws()).toEqual([]);
  });

  it('shows of a process only the actors that run in it, by supervisor', async () => {
    await show(page, `process=${SERVER}`, '.card:has-text("supervisor.state")');
    const state = await texts('.card:has(.card-head:has-text("supervisor.state")) > a .name');
    expect(state).toEqual(expect.arrayContaining(['fsm', 'raft']));
    expect(await flaws()).toEqual([]);
    await show(page, 'process=dc2-gateway', '.card-head:has-text("gateway-process")');
    expect(await texts('.card .name')).not.toContain('raft');
    expect(await flaws()).toEqual([]);
  });

  it('shows the chart, the description and only the routes of the chosen actor', async () => {
    await show(page, `process=${SERVER}`, '.card:has-text("supervisor.state")');
    await page.locator('a.actor[href$="actor=raft"]').click();
    await page.locator('rect.active[data-box$=".leading"]').waitFor();
    const raft = ALL_MACHINES.find(({ id }) => id === 'raft');
    expect(await texts('.purpose')).toEqual([raft?.root.description ?? '']);
    await page.locator('g[data-box="raft.serving.role.candidate"] .title').click();
    await page.locator('.chosen-state', { hasText: 'majority of votes' }).waitFor();
    await page.getByLabel('all details').check();
    await page.locator('g[data-box="raft.closing"] .title').waitFor();
    await page.getByRole('link', { name: 'Its routes' }).click();
    await page.locator('[data-drawn^="routes raft"]').waitFor();
    expect(await texts('svg .title')).toContain('fsm');
    expect(await texts('svg .title')).not.toContain('gossip.lan');
    expect(await flaws()).toEqual([]);
  });

  it('hides routine messages until they are asked for', async () => {
    await show(page, `process=${SERVER}&actor=fsm`, '[data-drawn="fsm legible"]');
    const routine = page.locator('.event', { hasText: 'entries committed' });
    expect(await routine.count()).toBe(0);
    await page.getByLabel('routine messages').check();
    await routine.first().waitFor();
  });

  it('zooms and moves a drawing by buttons, keys, wheel and mouse, and fits it again', async () => {
    await showChart(page, 'rotation', SERVER);
    const camera = () => page.locator('.frame svg > g').getAttribute('transform');
    const fitted = await camera();
    const moves = [
      () => page.getByRole('button', { name: 'Zoom in' }).click(),
      () => page.keyboard.press('-'),
      () => page.keyboard.press('ArrowLeft'),
      () => page.mouse.wheel(0, -200),
      async () => {
        await page.mouse.down();
        await page.mouse.move(600, 500);
        await page.mouse.up();
      },
    ];
    for (const move of moves) {
      await page.mouse.move(500, 400);
      await move();
      await expect.poll(camera, WAIT).not.toBe(fitted);
      await page.getByRole('button', { name: 'Fit' }).click();
      await expect.poll(camera, WAIT).toBe(fitted);
    }
  });

  it('notices labels that are cut off or overlap', async () => {
    await showChart(page, 'link', SERVER);
    for (let n = 0; n < 5; n++) await page.keyboard.press('+');
    await expect.poll(flaws, WAIT).toContainEqual(expect.stringMatching(/^cut off/));
    await page.keyboard.press('0');
    const style = await page.addStyleTag({ content: 'svg text { font-size: 30px }' });
    expect(await flaws()).toContainEqual(expect.stringContaining(' overlaps '));
    await style.evaluate((element) => element.remove());
  });

  it.each(ALL_MACHINES.map(({ id }) => id))('draws %s with every label legible', async (id) => {
    await showChart(page, id, SERVER);
    const legibility = await legibilityOf(page);
    expect(legibility.flaws).toEqual([]);
    expect(legibility.smallestPx).toBeGreaterThanOrEqual(SMALLEST_PX);
  });

  it('says that a process is gone, and stops showing its actors as running', async () => {
    await show(page, 'actors', '.card.process');
    const said = demo.program.lines.join('\n');
    process.kill(Number(/dc1-gateway is process (\d+)/.exec(said)?.[1]), 'SIGKILL');
    const card = page.locator('.card:has(.card-head:has-text("dc1-gateway"))');
    await card.getByText('not connected').waitFor();
    expect(await card.locator('.dot').count()).toBe(0);
  });
});
