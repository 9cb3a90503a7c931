// What surrounds the views: addresses, logging in, the keyboard, the connection.

import { expect, it } from 'vitest';
import { flawsOf } from './browser.ts';
import type { PageLab } from './lab.ts';

export function shellTests(lab: PageLab): void {
  it('logs in with a pasted token, and says when one is unknown', async () => {
    const page = await lab.open('nodes', 'anonymous');
    await page.getByRole('banner').getByRole('button', { name: 'Log in' }).click();
    const field = page.getByLabel('Token', { exact: true });
    await field.fill('wrong');
    await field.press('Enter');
    await page.getByText('This token is unknown').waitFor();
    expect(await flawsOf(page, 'login')).toEqual([]);
    await field.fill(` ${lab.tokens.weak} `);
    await field.press('Enter');
    await page.getByRole('button', { name: 'weak' }).waitFor();
    expect(await page.getByRole('dialog').count()).toBe(0);
  });
}
