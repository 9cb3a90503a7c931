/**
 * `npm run pictures -- FOLDER [MACHINE…]`: runs the demo, and saves pictures of the inspector at
 * 1440 × 900: its first views, and the chart of each machine, in both themes. It prints the size
 * of the smallest text in each, and the labels that are cut off or overlap.
 */

import { join } from 'node:path';
import { ALL_MACHINES } from '../../../machines/all.ts';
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
  if (faults.length > 0) throw new Error(faults.join('\n'));
} finally {
  await Promise.all([browser.close(), demo.stop()]);
}
