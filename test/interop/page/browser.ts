// Browsers for the tests of the web page. Every tab is watched for what the page must never do.

import { existsSync, mkdirSync, readFileSync } from 'node:fs';
import { createRequire } from 'node:module';
import { delimiter, join } from 'node:path';
import { type Browser, chromium, type Page } from 'playwright-core';

function findProgram(...names: readonly string[]): string | undefined {
  return (process.env['PATH'] ?? '')
    .split(delimiter)
    .flatMap((folder) => names.map((name) => join(folder, name)))
    .find(existsSync);
}

/** `undefined` if there is none on the PATH. */
export const CHROMIUM = findProgram('chromium', 'chromium-browser');
export const FIREFOX = findProgram('firefox-esr', 'firefox');

/** Without these, Chromium calls its maker's hosts. */
const FLAGS = [
  '--disable-gpu',
  '--disable-quic',
  '--no-first-run',
  '--disable-background-networking',
  '--disable-component-update',
  '--disable-sync',
];
/** The limit of each wait, also for `expect.poll`. */
export const WAIT = { timeout: 40_000 };
const THEMES = ['light', 'dark'] as const;
const WCAG = ['wcag2a', 'wcag2aa', 'wcag21a', 'wcag21aa', 'wcag22aa'];
const WIDE = { width: 1200, height: 700 };
const NARROW = { width: 390, height: 780 };
/** A folder for pictures of the views; without it none are taken. */
export const PICTURES = process.env['MOBIUS_PAGE_PICTURES'];

/** `program` may be a script that starts Chromium in another namespace. */
export function startBrowser(
  moreFlags: readonly string[] = [],
  program = CHROMIUM ?? 'chromium',
): Promise<Browser> {
  return chromium.launch({
    executablePath: program,
    args: [...FLAGS, ...moreFlags],
  });
}

export interface Tab {
  readonly page: Page;
  /** Script errors, breaches of the content policy, other hosts, and the token in an address. */
  readonly faults: readonly string[];
}

/** A tab with an empty cache and storage of its own, logged in if `token` is not empty. */
export async function openTab(browser: Browser, url: string, token = ''): Promise<Tab> {
  const { origin } = new URL(url);
  const localStorage = token === '' ? [] : [{ name: 'mobius.token', value: token }];
  const context = await browser.newContext({
    viewport: WIDE,
    reducedMotion: 'reduce',
    storageState: { cookies: [], origins: token === '' ? [] : [{ origin, localStorage }] },
  });
  context.setDefaultTimeout(WAIT.timeout);
  const page = await context.newPage();
  const faults: string[] = [];
  page.on('pageerror', (error) => faults.push(`script error: ${error.stack}`));
  page.on('dialog', (dialog) => {
    if (dialog.type() !== 'beforeunload') faults.push(`a script has run: ${dialog.message()}`);
    void dialog.accept();
  });
  page.on('console', (message) => {
    if (/Content Security Policy|Trusted/.test(message.text())) faults.push(message.text());
  });
  const checkAddress = (address: string): void => {
    if (!/^(blob:|data:)/.test(address) && !address.startsWith(`${origin}/`)) {
      faults.push(`another host: ${address}`);
    }
    if (token !== '' && address.includes(token)) faults.push(`the token is in ${address}`);
  };
  page.on('request', (request) => checkAddress(request.url()));
  page.on('framenavigated', (frame) => checkAddress(frame.url()));
  await page.goto(url);
  return { page, faults };
}

/** Goes to `/ui/` + `path` as the history of the browser does, which is faster than a new tab. */
export async function visit(page: Page, path: string): Promise<void> {
  const address = JSON.stringify(`/ui/${path}`);
  await page.evaluate(
    `history.pushState(null, '', ${address}); dispatchEvent(new Event('popstate'))`,
  );
}

/**
 * What is wrong with the view as it is now: findings of axe in both themes, content that is
 * wider than a telephone, and counts that are cut off there. `name` is that of its pictures.
 */
export async function flawsOf(page: Page, name: string): Promise<readonly string[]> {
  if (await page.evaluate('typeof axe === "undefined"')) {
    const axe = createRequire(import.meta.url).resolve('axe-core/axe.min.js');
    await page.evaluate(`${readFileSync(axe, 'utf8')};0`);
  }
  const flaws: string[] = [];
  for (const theme of THEMES) {
    await page.emulateMedia({ colorScheme: theme });
    // Only colours differ between the themes.
    const runOnly = theme === 'light' ? WCAG : ['color-contrast', 'link-in-text-block'];
    const found = await page.evaluate<string[]>(
      `axe.run(${JSON.stringify({ runOnly, resultTypes: ['violations'], preload: false })})
        .then(({ violations }) => violations.flatMap(({ id, nodes }) =>
          nodes.map(({ html, failureSummary }) => [id, html, failureSummary].join(': '))))`,
    );
    flaws.push(...found.map((text) => `${name}, ${theme}: ${text}`));
    await takePicture(page, `${name}-${theme}`);
  }
  await page.emulateMedia({ colorScheme: 'light' });
  await page.setViewportSize(NARROW);
  const isTooWide = await page.evaluate(
    `[...document.querySelectorAll('html, main, .page-text, .page-list, .dialog-body')]
      .some((box) => box.scrollWidth > box.clientWidth)`,
  );
  if (isTooWide) flaws.push(`${name}: wider than ${NARROW.width} px`);
  await takePicture(page, `${name}-narrow`);
  for (const text of await findCutCounts(page)) flaws.push(`${name}: "${text}" is cut off`);
  return flaws;
}

/** The counts in tables that are cut off on a telephone. `script` runs just before they are measured. */
export async function findCutCounts(page: Page, script = ''): Promise<readonly string[]> {
  await page.setViewportSize(NARROW);
  const texts = await page.evaluate<string[]>(
    `${script}; [...document.querySelectorAll('.table-row .end')]
      .filter((cell) => cell.scrollWidth > cell.clientWidth).map((cell) => cell.innerText)`,
  );
  await page.setViewportSize(WIDE);
  return texts;
}

export async function takePicture(page: Page, name: string): Promise<void> {
  if (PICTURES === undefined) return;
  mkdirSync(PICTURES, { recursive: true });
  await page.screenshot({ path: join(PICTURES, `${name}.png`), caret: 'initial' });
}
