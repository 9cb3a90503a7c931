// The view Operate.

import { gunzipSync } from 'node:zlib';
import { expect, it } from 'vitest';
import { flawsOf } from './browser.ts';
import { downloaded, press } from './editing.ts';
import { MARKUP, type PageLab } from './lab.ts';

export function operateTests(lab: PageLab): void {
  it('shows servers, gossip keys only on request, and saves a snapshot', async () => {
    const page = await lab.open('operate');
    await page
      .getByLabel('Servers of dc2')
      .getByRole('row', { name: /passing.*leader/ })
      .waitFor();
    expect(await flawsOf(page, 'operate')).toEqual([]);

    const [key = ''] = Object.keys(
      JSON.parse(await lab.api('GET', '/v1/operator/keyring'))[0].Keys,
    );
    await press(page, 'Gossip keys');
    await page.getByRole('row', { name: 'dc2 (LAN) Key 1' }).waitFor();
    expect(await page.content()).not.toContain(key);
    expect(await flawsOf(page, 'operate-gossip')).toEqual([]);
    await press(page, 'Show the keys');
    await page.getByText(key).first().waitFor();

    await press(page, 'Snapshots');
    const archive = await downloaded(page, () => press(page.getByLabel('dc2'), 'Save a snapshot'));
    expect(gunzipSync(archive).toString('latin1')).toContain('SHA256SUMS');
    expect(await flawsOf(page, 'operate-snapshots')).toEqual([]);
  });

  it('follows the log, and names the inspector without its secret', async () => {
    const page = await lab.open('operate', 'open');
    await Promise.all([page.waitForResponse(/agent\/monitor/), press(page, 'Log')]);
    // The agent logs a request that fails with the status 500.
    await expect(lab.api('PUT', `/v1/kv/x?flags=${MARKUP}`, '', 'open')).rejects.toThrow('500');
    await page.getByRole('log').getByText(MARKUP).waitFor();
    expect(await flawsOf(page, 'operate-log')).toEqual([]);
    await press(page, 'Inspector');
    const address = await page.locator('code', { hasText: 'http://' }).textContent();
    expect(address).toMatch(/^http:\/\/127\.0\.0\.1:[1-9]\d*$/);
    await press(page, 'Gossip keys');
    await page.getByText('Gossip is not encrypted').waitFor();
  });

  it('names the rules that a weak token lacks', async () => {
    const page = await lab.open('operate', 'weak');
    await page.getByText('operator = "read"').waitFor();
    await press(page, 'Log');
    await page.getByText(/^agent "/).waitFor();
  });
}
