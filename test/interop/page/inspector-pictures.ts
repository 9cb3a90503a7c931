/**
 * `npm run pictures -- FOLDER [MACHINE…]`: runs the demo, and saves pictures of the inspector at
 * 1440 × 900: its first views, and the chart of each machine, in both themes. It prints the size
 * of the smallest text in each, and the labels that are cut off or overlap. The last picture is
 * the manual's `flight-recorder.png`.
 */

import { globSync } from 'node:fs';
import { join } from 'node:path';
import type { Page } from 'playwright-core';
import { ALL_MACHINES } from '../../../machines/all.ts';
import { SAMPLE_EVERY_MS } from '../../../src/agent/recording/flight-recorder.ts';
import { killProgram, pause, startProgram, until } from '../program.ts';
import { startBrowser } from './browser.ts';
import { legibilityOf, openInspector, show, showChart, startInspectedDemo } from './inspector.ts';

const SERVER = 'dc2-server1';
/** By the name of its picture: the place of a view, and an element that only this view has. */
const VIEWS = {
  concerns: ['concerns', '[data-drawn="story routes"]'],
  'all-processes': ['actors', '.card.process'],
  server: [`process=${SERVER}`, '.card:not(.process)'],
  actor: [`process=${SERVER}&actor=links/link.dc1`, '[data-drawn]'],
  gateway: ['process=dc2-gateway', '.card'],
  'routes-of-an-actor': [`routes&process=${SERVER}&actor=gossip.wan`, '[data-drawn]'],
  routes: [`routes&process=${SERVER}`, 'table'],
} as const;

const [folder = 'dist/pictures', ...named] = process.argv.slice(2);
const browser = await startBrowser();
const demo = await startInspectedDemo(3);

/** Stops a gateway for a while, and saves the recorded moment at which a link went down. */
async function saveRecording(live: Page): Promise<void> {
  const press = (name: string) =>
    live.getByRole('group', { name: 'dc1' }).getByRole('button', { name }).click();
  await show(live, ...VIEWS.concerns);
  const cut = live.locator(`[data-concern^="${SERVER} "]`, { hasText: 'no way to dc1' }).first();
  await press('Stop the gateway');
  await cut.waitFor();
  await press('Start again');
  await cut.waitFor({ state: 'detached' });
  // The recorders write what has followed within this time.
  await pause(SAMPLE_EVERY_MS);
  const program = startProgram([
    'inspect',
    '-print',
    ...globSync(`${demo.folder}/*/data/*server*`),
  ]);
  try {
    const url = () => /http:\S+/.exec(program.lines.join('\n'))?.[0];
    await until('the address', 60_000, () => url() !== undefined);
    const { page } = await openInspector(browser, url() ?? '');
    await page
      .locator('.incident', { hasText: `link.dc1: down${SERVER}` })
      .last()
      .click();
    await page.locator('[data-drawn="link legible"]').waitFor();
    await page.screenshot({ path: join(folder, 'flight-recorder.png') });
  } finally {
    await killProgram(program);
  }
}

try {
  const { page, faults } = await openInspector(browser, demo.url);
  const save = async (name: string): Promise<void> => {
    const { flaws, smallestPx } = await legibilityOf(page);
    for (const ending of ['.png', '-dark.png']) {
      await page.screenshot({ path: join(folder, name + ending) });
      await page.keyboard.press('d');
    }
    process.stdout.write(`${name}: ${[`${smallestPx.toFixed(1)} px`, ...flaws].join('\n  ')}\n`);
    if (flaws.length > 0) process.exitCode = 1;
  };
  for (const [name, [place, shown]] of Object.entries(VIEWS)) {
    await show(page, place, shown);
    await save(`view-${name}`);
  }
  for (const id of named.length > 0 ? named : ALL_MACHINES.map((machine) => machine.id)) {
    await showChart(page, id, SERVER);
    await save(`chart-${id}`);
  }
  await saveRecording(page);
  if (faults.length > 0) throw new Error(faults.join('\n'));
} finally {
  await Promise.all([browser.close(), demo.stop()]);
}
