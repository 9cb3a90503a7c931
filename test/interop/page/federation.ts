// The first screen, and what the other views do while a datacenter is cut off.

import { expect, it } from 'vitest';
import { figure } from '../program.ts';
import { flawsOf, visit } from './browser.ts';
import type { PageLab } from './lab.ts';
import { fiftySpokes } from './spokes.ts';

const ALL_WELL = '2 datacenters, all reach each other.';

export function federationTests(lab: PageLab): void {
  it('draws each direction with its round trip, and walks its hops on a click', async () => {
    const page = await lab.open('');
    await page.getByRole('heading', { name: ALL_WELL }).waitFor();
    await page.getByRole('region', { name: 'dc2' }).getByText('1, led by dc2-server1').waitFor();
    await page.getByRole('link', { name: /^dc2 to dc1: [\d.]+ ms$/ }).waitFor();
    // The links are well, but a service fails.
    await page.locator('.headline.is-critical').waitFor();
    await page.getByRole('list', { name: 'Problems' }).getByText('payments').first().waitFor();
    expect(await flawsOf(page, 'federation')).toEqual([]);
    await page.getByRole('link', { name: 'Matrix' }).click();
    await page.getByRole('table', { name: /^Round trips/ }).waitFor();
    expect(await flawsOf(page, 'matrix')).toEqual([]);
    await page.getByRole('link', { name: /^dc1 to dc2: [\d.]+ ms$/ }).click();
    await page.getByRole('dialog').getByText('gossip', { exact: true }).first().waitFor();
    expect(await page.getByRole('dialog').getByLabel('critical').count()).toBe(0);
  });

  it('keeps fifty spokes readable, and shows the paths of one on a click', async () => {
    const page = await lab.open('');
    await page.route('**/v1/watch', (route) => {
      const watches: { ID: string; Path: string }[] = route.request().postDataJSON().Watches;
      const lines = watches
        .filter(({ Path }) => Path.startsWith('/v1/federation/status'))
        .map(({ ID }) => `${JSON.stringify({ ID, Index: 1, Value: fiftySpokes() })}\n`);
      return route.fulfill({ body: `{}\n${lines.join('')}` });
    });
    await page.reload();
    const spokes = page.getByRole('list', { name: 'Spokes' });
    await spokes.getByRole('link', { name: 'hub to shop-7: down' }).waitFor();
    expect(await spokes.getByRole('link', { name: /: 23 ms$/ }).count()).toBe(49);
    expect((await spokes.boundingBox())?.height).toBeLessThan(700);
    expect(await flawsOf(page, 'spokes')).toEqual([]);
    await spokes.getByRole('link', { name: 'shop-2', exact: true }).click();
    await page.getByRole('link', { name: 'shop-2 to shop-3: via hub' }).waitFor();
  });

  it('shows how to add a second datacenter, without ACLs', async () => {
    const page = await lab.open('', 'open');
    await page.getByText('mobius federation invite -trusted dc2').waitFor();
    await page.getByText('1, led by lone').waitFor();
    expect(await flawsOf(page, 'alone')).toEqual([]);
  });

  it('names the rule that a weak token lacks', async () => {
    const page = await lab.open('', 'weak');
    await page.getByText('operator = "read"').first().waitFor();
    expect(await flawsOf(page, 'refused')).toEqual([]);
  });

  it('shows a stopped gateway and its return, while the lists go on', async () => {
    const list = await lab.open('services');
    await list.getByRole('link', { name: 'payments' }).waitFor();
    const page = await lab.open('');
    await page.getByRole('heading', { name: ALL_WELL }).waitFor();

    await lab.federation.kill('dc2-gateway');
    const killedAt = performance.now();
    try {
      await page.getByRole('link', { name: 'dc1 to dc2: down' }).waitFor();
      figure(`a stopped gateway is red after ${Math.round(performance.now() - killedAt)} ms`);
      await page
        .getByRole('region', { name: 'dc2' })
        .locator('.box-line.critical', { hasText: 'Gateway' })
        .waitFor();
      expect(await flawsOf(page, 'broken')).toEqual([]);
      await page.getByRole('link', { name: 'Explain' }).first().click();
      await page
        .getByRole('listitem')
        .filter({ hasText: /^Gateway of dc2$/ })
        .getByLabel('critical')
        .waitFor();
      await page.getByRole('dialog').getByRole('alert').waitFor();
      expect(await flawsOf(page, 'hops')).toEqual([]);
      await page.keyboard.press('Escape');

      await list.getByText(/dc2 does not answer. Its rows are \d+ s old/).waitFor();
      expect(await list.getByRole('link', { name: 'payments' }).count()).toBe(1);
      expect(await flawsOf(list, 'services-old')).toEqual([]);
      await visit(list, 'nodes');
      await list.getByRole('link', { name: 'alder' }).waitFor();
      await list.getByText('dc2 does not answer. Only its servers are listed').waitFor();
      const rowOf = (name: string) => list.getByRole('row').filter({ hasText: name });
      await rowOf('dc2-server1')
        .getByText(/last seen \d+ (s|min) ago/)
        .waitFor();
      await rowOf('dc1-server1').getByLabel('passing').waitFor();
    } finally {
      lab.federation.up('dc2-gateway');
    }
    // If gossip has given the other server up meanwhile, it looks for it only every 30 s.
    await lab.federation.healthy(120_000);
    await page.getByRole('heading', { name: ALL_WELL }).waitFor();
    await page.getByRole('link', { name: /^dc1 to dc2: [\d.]+ ms$/ }).waitFor();
    await list.getByRole('link', { name: 'cedar' }).waitFor();
  });
}
