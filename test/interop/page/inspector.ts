// Opens the views of the inspector in Chromium, and measures whether their labels can be read.

import type { Browser, Page } from 'playwright-core';
import {
  killProgram,
  NETWORK,
  type Program,
  startProgram,
  temporaryFolder,
  until,
} from '../program.ts';
import { openTab, type Tab } from './browser.ts';

const WINDOW = { width: 1440, height: 900 };
/** The largest charts are laid out several times, which is slow on a busy machine. */
const DRAWING_MS = 150_000;

export interface InspectedDemo {
  /** The address of the page that shows all processes. */
  readonly url: string;
  readonly program: Program;
  /** Each server's data directory is somewhere below it. */
  readonly folder: string;
  stop(): Promise<void>;
}

/** Starts two datacenters with inspectors, and waits until they are federated. */
export async function startInspectedDemo(servers = 1): Promise<InspectedDemo> {
  const folder = temporaryFolder();
  const program = startProgram(
    ['demo', '-inspect', `-servers=${servers}`, `-network=${NETWORK}`],
    folder.path,
  );
  const stop = async (): Promise<void> => {
    // Only a demo that is asked to end stops its processes.
    program.child.kill('SIGTERM');
    await program.ended;
    await killProgram(program);
    folder.remove();
  };
  try {
    await until('the demo', 150_000, async () =>
      program.lines.some((line) => line.includes('Its actors:')),
    );
  } catch (error) {
    await stop();
    throw new Error(`the demo did not start:\n${program.lines.join('\n')}`, { cause: error });
  }
  const [, url = ''] = /Its actors: +(\S+)/.exec(program.lines.join('\n')) ?? [];
  return { url, program, folder: folder.path, stop };
}

export async function openInspector(browser: Browser, url: string): Promise<Tab> {
  const tab = await openTab(browser, `${url}/`);
  await tab.page.setViewportSize(WINDOW);
  await tab.page.locator('.actor, a.concern').first().waitFor();
  return tab;
}

/** Goes to the place after `#`, and waits until an element shows that it is there. */
export async function show(page: Page, place: string, shown: string): Promise<void> {
  await page.evaluate(`location.hash = ${JSON.stringify(place)}`);
  await page
    .locator(`${shown}, .frame .empty:has-text("Cannot draw")`)
    .first()
    .waitFor({ timeout: DRAWING_MS });
}

export function showChart(page: Page, machine: string, process: string): Promise<void> {
  return show(page, `charts=${machine}&process=${process}`, `[data-drawn="${machine} legible"]`);
}

export interface Legibility {
  /** Each text that is cut off, overlaps another, leaves its box, or is not in words; stray arrows. */
  readonly flaws: readonly string[];
  readonly smallestPx: number;
}

/** Measures every line of text that the window shows. A list may go on beyond its scrolling edges. */
export function legibilityOf(page: {
  evaluate<Value>(expression: string): Promise<Value>;
}): Promise<Legibility> {
  return page.evaluate<Legibility>(`(() => {
    const flaws = [];
    const lines = [];
    let smallestPx = 100;
    const holds = (a, b) =>
      b.left >= a.left - 1 && b.right <= a.right + 1 && b.top >= a.top - 1 && b.bottom <= a.bottom + 1;
    const meet = (a, b) =>
      Math.min(a.right, b.right) - Math.max(a.left, b.left) > 1 &&
      Math.min(a.bottom, b.bottom) - Math.max(a.top, b.top) > 2;
    const walker = document.createTreeWalker(document.getElementById('page'), NodeFilter.SHOW_TEXT);
    while (walker.nextNode()) {
      const node = walker.currentNode;
      const element = node.parentElement;
      const text = node.data.trim();
      if (text === '' || element.closest('select') || !element.checkVisibility()) continue;
      if (/xstate\\./.test(text)) flaws.push('not in words: ' + text);
      const list = element.closest('.scrolls');
      const edge = (list ?? element.closest('.frame') ?? document.body).getBoundingClientRect();
      const group = element.closest('svg g');
      const scale = group ? element.getScreenCTM().a : 1;
      smallestPx = Math.min(smallestPx, parseFloat(getComputedStyle(element).fontSize) * scale);
      const range = document.createRange();
      range.selectNodeContents(node);
      for (const { left, right, top, bottom } of range.getClientRects()) {
        if (list && (top >= edge.bottom || bottom <= edge.top)) continue;
        const [above, below] = list ? [edge.top, edge.bottom] : [-Infinity, Infinity];
        const area = { left, right, top: Math.max(top, above), bottom: Math.min(bottom, below) };
        if (!holds(edge, area)) flaws.push('cut off: ' + text);
        const box = group && (group.querySelector('rect') ??
          document.querySelector('rect[data-box="' + group.dataset.box + '"]'));
        if (box && !holds(box.getBoundingClientRect(), area)) flaws.push('outside its box: ' + text);
        const sight = element.closest('.viewport')?.getBoundingClientRect() ?? area;
        if (area.top >= sight.top && area.bottom <= sight.bottom) lines.push({ text, area, box });
      }
    }
    const solids = [...document.querySelectorAll('rect.box:is(.plain, .final, .any), .arrow-label rect')];
    for (const [at, { text, area, box }] of lines.entries()) {
      for (const other of lines.slice(at + 1)) {
        if (meet(area, other.area)) flaws.push(text + ' overlaps ' + other.text);
      }
      if (box && solids.some((one) => one !== box && meet(area, one.getBoundingClientRect()))) {
        flaws.push('under another box: ' + text);
      }
    }
    const inside = ({ left, right, top, bottom }, x, y, margin) =>
      x > left + margin && x < right - margin && y > top + margin && y < bottom - margin;
    const areasOf = (selector) =>
      [...document.querySelectorAll(selector)].map((one) => one.getBoundingClientRect());
    const [boxes, states] = [areasOf('rect.box'), areasOf('rect.box:is(.plain, .final)')];
    for (const arrow of document.querySelectorAll('path.arrow')) {
      const length = arrow.getTotalLength();
      const matrix = arrow.getScreenCTM();
      const points = Array.from({ length: 21 }, (_, at) =>
        arrow.getPointAtLength((length * at) / 20).matrixTransform(matrix));
      const isAtBorder = ({ x, y }) =>
        boxes.some((box) => inside(box, x, y, -4) && !inside(box, x, y, 4));
      if (!isAtBorder(points[0]) || !isAtBorder(points[20])) flaws.push('an arrow ends nowhere');
      if (points.some(({ x, y }) => states.some((box) => inside(box, x, y, 4)))) {
        flaws.push('an arrow runs through a state');
      }
    }
    const failure = document.querySelector('.frame .empty');
    if (failure) flaws.push(failure.textContent);
    return { flaws, smallestPx };
  })()`);
}
