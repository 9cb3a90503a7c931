// The views Intentions and Config entries.

import { expect, it } from 'vitest';
import { entryText } from '../../../src/api/page/app/views/config/entry-text.ts';
import { KINDS } from '../../../src/api/page/app/views/config/kinds.ts';
import { flawsOf, visit } from './browser.ts';
import { confirm, press, write } from './editing.ts';
import { MARKUP, type PageLab } from './lab.ts';

export function meshTests(lab: PageLab): void {
  const entry = async (path: string) => JSON.parse(await lab.api('GET', `/v1/config/${path}`));
  const intend = (source: string, destination: string, body: object) =>
    lab.api(
      'PUT',
      `/v1/connect/intentions/exact?source=${source}&destination=${destination}`,
      body,
    );

  it('writes an intention by path and header, beside one that another client adds', async () => {
    await lab.api('PUT', '/v1/config', {
      Kind: 'service-defaults',
      Name: 'ledger',
      Protocol: 'http',
    });
    const page = await lab.open('dc1/intentions/create');
    await page.getByLabel('Source').fill('till');
    await page.getByLabel('Destination', { exact: true }).fill('ledger');
    await page.getByLabel('By request').check();
    await page.getByLabel('Path', { exact: true }).fill('sales');
    await press(page, 'POST');
    await press(page, 'Header');
    await page.getByLabel('Header', { exact: true }).fill('x-till');
    await page.getByLabel('Match of the header').selectOption('Present');
    await page.getByLabel('Description').fill(MARKUP);
    await press(page, 'Review');
    await page.getByText("Rule 1: PathPrefix doesn't start with '/'").waitFor();
    expect(await flawsOf(page, 'intention-edit')).toEqual([]);
    await page.getByLabel('Path', { exact: true }).fill('/sales');
    await press(page, 'Review');
    await intend('*', 'ledger', { Action: 'deny' });
    await confirm(page, 'Create');
    const HTTP = {
      PathPrefix: '/sales',
      Methods: ['POST'],
      Header: [{ Name: 'x-till', Present: true }],
    };
    expect((await entry('service-intentions/ledger')).Sources).toMatchObject([
      { Name: 'till', Description: MARKUP, Permissions: [{ Action: 'allow', HTTP }] },
      { Name: '*', Action: 'deny' },
    ]);
    await page.getByText('POST /sales* if x-till is present').waitFor();
    expect(await flawsOf(page, 'intention')).toEqual([]);
  });

  it('says which intention decides a call, and deletes one', async () => {
    await intend('*', 'vault', { Action: 'deny' });
    await intend('clerk', 'vault', { Action: 'allow', Description: MARKUP });
    const page = await lab.open('intentions?from=clerk&to=vault');
    await page.getByText('Yes, clerk may call vault.').waitFor();
    await page
      .getByRole('listitem')
      .filter({ hasText: /^All services → vault.*overridden$/ })
      .waitFor();
    expect(await flawsOf(page, 'intentions')).toEqual([]);
    await visit(page, 'dc1/intentions/default:default:clerk:default:default:vault');
    await press(page, 'Delete');
    await confirm(page, 'Delete');
    await page.getByLabel('Source').fill('clerk');
    await page.getByLabel('Destination', { exact: true }).fill('vault');
    await page.getByText('No, clerk may not call vault.').waitFor();
    expect((await entry('service-intentions/vault')).Sources).toMatchObject([{ Name: '*' }]);
  });

  it('warns when a change cuts a call of reach off, and shows its health among the calls', async () => {
    await intend('nightly', 'archive', { Action: 'allow' });
    const Meta = { 'reach-as': 'nightly', 'reach-service': 'archive' };
    const Service = { Service: 'nightly-sidecar-proxy', Meta };
    await lab.api('PUT', '/v1/catalog/register', { Node: 'jobs', Address: '192.0.2.1', Service });
    const page = await lab.open('calls?q=nightly');
    await page
      .getByRole('list', { name: 'Calls in trouble' })
      .getByText('no healthy instance')
      .waitFor();
    await visit(page, 'intentions/nightly/archive');
    await press(page, 'Delete');
    await confirm(page, 'Delete');
    const warning = page.getByRole('alert', { name: 'Calls that are cut off' });
    await warning.getByText('nightly may not call archive').waitFor();
    expect(await flawsOf(page, 'cut-off')).toEqual([]);
    await warning.getByRole('button', { name: 'Dismiss' }).click();
    await lab.api('PUT', '/v1/catalog/deregister', { Node: 'jobs' });
  });

  it('marks the refused line of a config entry, writes it, and shows its replication', async () => {
    const hcl = (seconds: string) =>
      `Kind = "service-resolver"\nName = "stock"\nConnectTimeout = "${seconds}"\nMeta { note = "${MARKUP}" }`;
    const page = await lab.open('config/service-resolver');
    await write(page, `${hcl('5s')}\nColour = "red"`);
    await page.keyboard.press('Control+Enter');
    expect(await page.locator('.cm-fault').textContent()).toBe('Colour = "red"');
    expect(await flawsOf(page, 'config-edit')).toEqual([]);
    await write(page, hcl('5s'));
    await press(page, 'Review');
    await confirm(page, 'Create');
    await page.getByTitle('dc2: up to date').waitFor();
    expect(await flawsOf(page, 'config-entry')).toEqual([]);

    // An index of the secondary would not be that of the primary.
    const remote = await lab.open('config/service-resolver/stock?format=json', 'management', 2);
    await press(remote, 'Edit');
    await write(remote, hcl('7s'));
    await press(remote, 'Review');
    await confirm(remote, 'Save');
    expect(await entry('service-resolver/stock')).toMatchObject({
      ConnectTimeout: '7s',
      Meta: { note: MARKUP },
    });
    await press(page, 'Config entries');
    await page.getByRole('row', { name: /stock.*7s/ }).waitFor();
    expect(await flawsOf(page, 'config')).toEqual([]);
    await press(remote, 'Delete');
    await confirm(remote, 'Delete');
    await expect(entry('service-resolver/stock')).rejects.toThrow('404');
  });

  it('has examples that a server accepts, and works without ACLs', async () => {
    for (const [Kind, { example }] of Object.entries(KINDS)) {
      const path = ['service-defaults', 'mesh'].includes(Kind)
        ? '/v1/config'
        : '/v1/config-dry-run';
      const answer = await lab.api(
        path === '/v1/config' ? 'PUT' : 'POST',
        path,
        entryText({ Kind, ...example }, 'hcl'),
        'open',
      );
      expect(answer).toMatch(/^true|"Error": ?null/);
    }
    const page = await lab.open('config', 'open');
    await page.getByRole('row', { name: 'web service-defaults' }).waitFor();
    await press(page, 'mesh');
    await press(page, 'Delete');
    await confirm(page, 'Delete');
    await lab.api('DELETE', '/v1/config/service-defaults/web', undefined, 'open');
    await visit(page, 'intentions?from=a&to=b');
    await page.getByText('Yes, a may call b.').waitFor();
  });

  it('lets a weak token read, but not edit', async () => {
    await intend('reader', 'web', { Action: 'allow' });
    const page = await lab.open('intentions/reader/web', 'weak');
    await page.getByRole('button', { name: 'Edit', disabled: true }).waitFor();
    await press(page, 'service-intentions/web');
    await page.getByText('Modify index in dc1').waitFor();
    await page.getByRole('button', { name: 'Delete', disabled: true }).waitFor();
  });
}
