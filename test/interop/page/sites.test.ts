// An untrusted site in the views of its hub's page, with real processes and Chromium.

import { afterAll, expect, onTestFinished, test } from 'vitest';
import { NETWORK } from '../program.ts';
import { Hosts, untilReaches } from '../started-nodes.ts';
import { CHROMIUM, findCutCounts, flawsOf, openTab, startBrowser, visit, WAIT } from './browser.ts';

const [HUB, SHOP] = [`${NETWORK}.97.1`, `${NETWORK}.97.2`];

const hosts = new Hosts();
afterAll(() => hosts.close());

test.skipIf(!CHROMIUM)('the page shows a site in each view of places, and removes it', async () => {
  const hub = hosts.host('hub-1');
  await hub.start(`-datacenter=hub -node=hub-1 -address=${HUB} -wan-address=${HUB}:8443`);
  const token = hub.managementToken();
  const invitation = await hub.output('federation invite -untrusted shop');
  await hosts.host('shop-1').start(`-join=${invitation} -node=shop-1 -address=${SHOP}`);
  await untilReaches(HUB, 'shop', token);
  await hub.output('kv put prices/milk 1.20');
  await hub.output('kv share prices/ shop');
  await hub.output('backup to -datacenter=shop hub');

  const browser = await startBrowser();
  onTestFinished(() => browser.close());
  const { page, faults } = await openTab(browser, `http://${HUB}:8500/ui/`, token);
  const row = (name: string) => page.getByRole('row').filter({ hasText: name });
  const shows = (name: string) => expect.poll(() => row(name).first().innerText(), WAIT);

  await page.getByLabel('Sites and peers of hub').getByRole('link', { name: 'shop' }).waitFor();
  const line = page.getByLabel('Bytes on the lines').getByRole('row').filter({ hasText: 'shop' });
  await expect
    .poll(() => line.innerText(), WAIT)
    .toMatch(/shop\s+0\s+([\d.]+ kB\s+){3}\d+ (s|min)/);
  expect(await flawsOf(page, 'lines')).toEqual([]);
  // No test has the time to fill a line, so the longest figures are written into its cells.
  const longest = `[...document.querySelectorAll('[aria-label="Bytes on the lines"] .table-row .end span')]
    .forEach((cell, at) => { cell.firstChild.data = at === 3 ? 'at least 888.8 MB' : '888.8 MB'; })`;
  expect(await findCutCounts(page, longest)).toEqual([]);
  await visit(page, 'backups');
  await shows('shop').toMatch(/shop\s+site[\s\S]* ago, in hub/);
  await visit(page, 'keys/prices/');
  await shows('milk').toContain('site shop');
  await page.getByLabel('Datacenter').selectOption({ label: 'shop (site)' });
  await shows('milk').not.toContain('hub');

  await visit(page, 'machines');
  const version = /\d+\.\d+\.\d+/.exec(await hub.output('version'))?.[0] ?? 'no version';
  await shows('shop').toContain(version);
  await page.getByRole('button', { name: 'Remove shop' }).click();
  const dialog = page.getByRole('dialog');
  await dialog.getByText('hub keeps the backups that it has of shop').waitFor();
  expect(await flawsOf(page, 'remove-site')).toEqual([]);
  expect(await hub.output('federation sites')).toContain('online');
  await dialog.getByRole('button', { name: 'Remove for good' }).click();
  await dialog.getByText('shop is removed.').waitFor();
  await dialog.getByRole('button', { name: 'Done' }).click();
  await expect.poll(() => row('shop').count(), WAIT).toBe(0);
  expect(faults).toEqual([]);
});
