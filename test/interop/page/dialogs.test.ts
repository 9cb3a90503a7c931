/**
 * Goal: the button of each dialog that changes something, and the command that it prints, leave equal states.
 * Each case is played twice with real processes: once with a click, and once with the text in a shell.
 */

import type { Browser } from 'playwright-core';
import { afterAll, beforeAll, describe, expect, it, onTestFinished } from 'vitest';
import type { ChangeName } from '../../../src/api/page/app/parts/change-names.ts';
import { skipLoudly } from '../program.ts';
import { CHROMIUM, openTab, startBrowser, WAIT } from './browser.ts';
import { DATA_DIALOGS } from './dialogs/data.ts';
import { type DialogCase, DialogLab } from './dialogs/lab.ts';
import { OPERATION_DIALOGS } from './dialogs/operations.ts';
import { press } from './editing.ts';

/** A dialog without a row does not compile. */
const DIALOGS: Readonly<Record<ChangeName, readonly DialogCase[]>> = {
  ...DATA_DIALOGS,
  ...OPERATION_DIALOGS,
};
const CASES = Object.entries(DIALOGS).flatMap(([dialog, cases]) =>
  cases.map((one) => ({ dialog, ...one })),
);

/** Two writes differ in these values in any case. Whether a field is there is still compared. */
function comparable(state: unknown, name: string): unknown {
  const text = JSON.stringify(state, (field, value) =>
    /Index$|^Hash$/.test(field) ? 'varies' : value,
  );
  return JSON.parse(
    text
      .replaceAll(name, 'NAME')
      .replace(/"[\da-f]{8}-[\da-f-]{27}"/g, '"an ID"')
      .replace(/"\d{4}-\d\d-\d\dT[^"]*"/g, '"a time"'),
  );
}

if (CHROMIUM === undefined) skipLoudly('the dialogs of the page', 'chromium is not on the PATH');

describe.skipIf(CHROMIUM === undefined)('the button and the command leave equal states', () => {
  const lab = new DialogLab();
  let browser: Browser;
  let played = 100;
  beforeAll(async () => {
    [browser] = await Promise.all([startBrowser(), lab.start()]);
  }, 300_000);
  afterAll(() => Promise.all([browser?.close(), lab.stop()]));

  async function play(one: (typeof CASES)[number], way: 'button' | 'command'): Promise<unknown> {
    const name = `case${++played}`;
    const read = async () => comparable(await one.read(lab, name), name);
    await one.prepare?.(lab, name);
    const { page, faults } = await openTab(browser, `${lab.origin}/ui/`, lab.token);
    onTestFinished(() => page.context().close());
    await one.open(page, name, lab);
    const shown = await page.locator(`[data-change=${one.dialog}] .command code`).textContent();
    expect({ state: await read() }, 'before').not.toMatchObject({ state: one.leaves });
    if (way === 'button') await press(page.getByRole('dialog'), one.verb);
    else await lab.paste(shown ?? '', one);
    await expect
      .poll(async () => ({ state: await read() }), { ...WAIT, message: way })
      .toMatchObject({ state: one.leaves });
    expect(faults).toEqual([]);
    return read();
  }

  it.for(CASES)('$dialog: $title', { timeout: 300_000 }, async (one) => {
    const clicked = await play(one, 'button');
    expect(await play(one, 'command')).toEqual(clicked);
  });
});
