// Steps that the tests of all editing views take.

import { readFileSync } from 'node:fs';
import type { Locator, Page } from 'playwright-core';
import { visit } from './browser.ts';

export function press(within: Page | Locator, name: string): Promise<void> {
  const named = { name, exact: true };
  return within.getByRole('button', named).or(within.getByRole('link', named)).first().click();
}

/** Opens a view, and presses these buttons or links in turn. */
export async function pressAt(
  page: Page,
  path: string,
  ...buttons: readonly string[]
): Promise<void> {
  await visit(page, path);
  for (const button of buttons) await press(page, button);
}

/** Replaces the text of the editor, as by pasting. */
export async function write(page: Page, text: string): Promise<void> {
  await page.locator('.cm-content').press('Control+a');
  await page.keyboard.insertText(text);
}

/** Presses the button of the open dialog, and waits until that dialog has closed. */
export async function confirm(page: Page, verb: string): Promise<void> {
  const button = page.getByRole('dialog').getByRole('button', { name: verb, exact: true });
  await button.click();
  await button.waitFor({ state: 'detached' });
}

export async function downloaded(page: Page, action: () => Promise<void>): Promise<Buffer> {
  const [file] = await Promise.all([page.waitForEvent('download'), action()]);
  return readFileSync(await file.path());
}

export function chooseFile(page: Page, name: string, buffer: Buffer): Promise<void> {
  return page.locator('[type=file]').setInputFiles({ name, mimeType: 'text/plain', buffer });
}
