// Goal: a login ends everywhere, and a dialog changes just what it shows, as its printed command does.

import { execFile } from 'node:child_process';
import { randomUUID } from 'node:crypto';
import { promisify } from 'node:util';
import type { Page } from 'playwright-core';
import { afterAll, afterEach, beforeAll, describe, expect, it } from 'vitest';
import { BUNDLE, skipLoudly, temporaryFolder } from '../program.ts';
import { CHROMIUM, visit, WAIT } from './browser.ts';
import { chooseFile, confirm, press, pressAt, write } from './editing.ts';
import { PageLab } from './lab.ts';

/** The time within which a withdrawn right ends. */
const PROMISED = { timeout: 5_000 };
/** For fewer keys, the page shows one command each in place of `kv import`. */
const ODD = ['odd/a', 'odd/b', 'odd/c', 'odd/d'];

if (CHROMIUM === undefined) skipLoudly('changes through the page', 'chromium is not on the PATH');

describe.skipIf(CHROMIUM === undefined)('the web page', () => {
  const lab = new PageLab();
  const folder = temporaryFolder();
  beforeAll(() => lab.start(), 180_000);
  afterEach(async () => expect(await lab.closeTabs()).toEqual([]));
  afterAll(() => lab.stop().finally(() => folder.remove()));

  const read = async (path: string) => JSON.parse(await lab.api('GET', path));
  const put = (key: string, value: string) => lab.api('PUT', `/v1/kv/${key}`, value);
  const dialogOf = (page: Page) => page.getByRole('dialog');

  /** Runs the command that the open dialog shows, against the agent that serves the page. */
  async function runShown(page: Page, before = ''): Promise<void> {
    const shown = await dialogOf(page).locator('.command code, .command pre').first().textContent();
    const env = {
      ...process.env,
      CONSUL_HTTP_ADDR: new URL(page.url()).host,
      CONSUL_HTTP_TOKEN: lab.tokens.management,
    };
    const script = `mobius() { '${process.execPath}' '${BUNDLE}' "$@"; }\n${before}\n${shown}`;
    await promisify(execFile)('sh', ['-c', script], { env, cwd: folder.path });
  }

  /** Opens a view with a new token that has only these rules. */
  async function openWith(path: string, Rules: string, datacenter = 1) {
    const made = async (kind: string, body: object) =>
      JSON.parse(await lab.api('PUT', `/v1/acl/${kind}`, body));
    const policy = await made('policy', { Name: randomUUID(), Rules });
    const { SecretID } = await made('token', { Policies: [{ ID: policy.ID }] });
    const known = () =>
      fetch(`${lab.origin('management', datacenter)}/v1/acl/token/self`, {
        headers: { 'X-Consul-Token': SecretID },
      });
    await expect.poll(async () => (await known()).ok, WAIT).toBe(true);
    const page = await lab.open(path, 'anonymous', datacenter);
    await page.evaluate(`localStorage.setItem('mobius.token', '${SecretID}')`);
    await page.reload();
    return { page, policy };
  }

  describe('ends a login', () => {
    it('in all tabs, with their dialogs, when one logs out', async () => {
      await put('vault/code', 'sesame');
      const first = await lab.open('nodes');
      const second = await first.context().newPage();
      await second.goto(`${lab.origin('management')}/ui/keys/vault/code`);
      await press(second, 'Delete');
      await dialogOf(second).getByText('sesame').waitFor();
      await first.locator('.sidebar-foot > button').click();
      await press(first, 'Log out');
      await expect.poll(() => second.locator('body').innerText(), PROMISED).not.toContain('sesame');
      expect(await second.evaluate('localStorage.length')).toBe(0);
    });

    it('when its token is deleted, also in a view that watches nothing', async () => {
      const body = { Description: 'leaver', Policies: [{ Name: 'global-management' }] };
      const { AccessorID, SecretID } = JSON.parse(await lab.api('PUT', '/v1/acl/token', body));
      await put('safe/code', 'sesame');
      const page = await lab.open('keys/safe/?dc=dc1&compare=dc2', 'anonymous');
      await page.evaluate(`localStorage.setItem('mobius.token', '${SecretID}')`);
      await page.reload();
      await page.getByText('1 different').waitFor();
      await lab.api('DELETE', `/v1/acl/token/${AccessorID}`);
      await expect
        .poll(() => page.locator('main').innerText(), PROMISED)
        .not.toContain('1 different');
      await page.getByText('This token is unknown').waitFor();
    });

    it.each([
      ['history?kind=key&name=till/pin', 'sesame', 1],
      ['history?kind=key&name=till/pin', 'sesame', 2],
      ['keys/till/?dc=dc1&compare=dc2', '1 different', 1],
      ['operate/log', 'sesame', 1],
    ])('for what its policy no longer allows: %s shows no %s in dc%i', async (path, text, dc) => {
      await put('till/pin', 'sesame');
      const rules = 'key_prefix "" { policy = "write" } agent_prefix "" { policy = "read" }';
      const { page, policy } = await openWith(path, rules, dc);
      await expect
        .poll(async () => {
          // The agent logs a request that fails with the status 500.
          await expect(put('x?flags=sesame', '')).rejects.toThrow('500');
          return page.locator('main').innerText();
        }, WAIT)
        .toContain(text);
      await lab.api('PUT', `/v1/acl/policy/${policy.ID}`, { Name: policy.Name, Rules: '' });
      await expect.poll(() => page.locator('main').innerText(), PROMISED).not.toContain(text);
    });
  });

  describe('tells a weak token', () => {
    it('beforehand that it may not undo or copy', async () => {
      await put('notice/board', 'text');
      const { page } = await openWith(
        'history?kind=key&q=notice/',
        'key_prefix "" { policy = "read" }',
      );
      await page.getByTitle('Needs key:write on "notice/board"').waitFor();
      await pressAt(page, 'keys/notice/', 'Copy');
      await page.getByLabel('To path').fill('copy');
      await confirm(page, 'Review');
      await dialogOf(page).getByTitle('Needs key:write on "copy/board"').waitFor();
    });

    it.each(['intentions', 'config'])('that an empty list of %s may hide rows', async (view) => {
      await (await openWith(view, '')).page.getByText('only what your token may read').waitFor();
    });
  });

  describe('changes only what it shows', () => {
    it.each(['click', 'command'])('keeps a neighbouring intention, by the %s', async (way) => {
      const DestinationName = `api-${way}`;
      const billing = {
        SourceName: 'billing',
        DestinationName,
        Action: 'allow',
        Meta: { ticket: 'OPS-12' },
      };
      const { ID } = JSON.parse(await lab.api('POST', '/v1/connect/intentions', billing));
      const { CreatedAt } = await read(`/v1/connect/intentions/${ID}`);
      // The page of a secondary must not use the indexes of its own copies.
      const page = await lab.open(
        `intentions/create?from=web&to=${DestinationName}`,
        'management',
        2,
      );
      await page.getByLabel('Description').fill('for the shop');
      await press(page, 'Review');
      await dialogOf(page).getByText('intention create').waitFor();
      await (way === 'click' ? confirm(page, 'Create') : runShown(page));
      expect(await read(`/v1/connect/intentions/${ID}`)).toMatchObject({ ...billing, CreatedAt });
      expect(
        await read(`/v1/connect/intentions/exact?source=web&destination=${DestinationName}`),
      ).toMatchObject({
        Action: 'allow',
        Description: 'for the shop',
      });
    });

    it('names what a write of a whole entry loses, and likely typing errors', async () => {
      const one = {
        SourceName: 'billing',
        DestinationName: 'ledger',
        Action: 'allow',
        Meta: { ticket: 'OPS-12' },
      };
      await lab.api('POST', '/v1/connect/intentions', one);
      const page = await lab.open('config/service-intentions/ledger');
      await press(page, 'Edit');
      await write(
        page,
        'Kind = "service-intentions"\nName = "ledger"\nSources = [{ Name = "billing", Action = "deny" }]',
      );
      await press(page, 'Review');
      await dialogOf(page).getByText('billing (ticket=OPS-12)').waitFor();
      await confirm(page, 'Save');

      await visit(page, 'config/service-defaults');
      await write(page, '{\n"Kind": "service-defaults"\n"Name": "typo"\n}');
      await press(page, 'Review');
      expect(await page.locator('.cm-fault').textContent()).toBe('"Name": "typo"');
      await write(page, 'Kind = "service-defaults"\nName = "typo"\nProtocol = "htp"');
      await press(page, 'Convert to JSON');
      await page.locator('.cm-content').getByText('"Name"').waitFor();
      await press(page, 'Review');
      await dialogOf(page).getByText('The protocol "htp" is none of').waitFor();
    });

    it('shows the value that a forced undo replaces', async () => {
      for (const value of ['old', 'mistake', 'newest']) await put('price', value);
      const page = await lab.open('history?kind=key&name=price&dc=dc1');
      const undos = page.getByRole('button', { name: /^Undo: key price/ });
      await expect.poll(() => undos.count(), WAIT).toBe(3);
      await undos.nth(1).click();
      await page.getByLabel('Force it').check();
      await dialogOf(page).getByText('1 put back').waitFor();
      const difference = dialogOf(page).getByLabel('Difference');
      await expect.poll(() => difference.innerText(), WAIT).toMatch(/newest\s+old/);
      await confirm(page, 'Put it back');
      expect(await lab.api('GET', '/v1/kv/price?raw')).toBe('old');
    });

    it('undoes a whole write, in the datacenter that has made it', async () => {
      for (const key of ['a', 'b']) await put(`gone/${key}?dc=dc2`, key);
      await lab.api('DELETE', '/v1/kv/gone/?recurse&dc=dc2');
      const page = await lab.open('history?kind=key&q=gone/');
      await page
        .getByRole('button', { name: /^Undo: .*deleted/ })
        .first()
        .waitFor();
      await press(page, 'Put these keys back…');
      expect(await dialogOf(page).getByLabel('In the datacenter').inputValue()).toBe('dc2');
      await press(page, 'Cancel');
      await page
        .getByRole('button', { name: /^Undo: .*deleted/ })
        .first()
        .click();
      await page.getByLabel('Also undo the other changes').check();
      await dialogOf(page).getByText('2 put back').waitFor();
      await confirm(page, 'Put it back');
      expect(await read('/v1/kv/gone/?keys&dc=dc2')).toEqual(['gone/a', 'gone/b']);
    });

    it.each(['click', 'command'])('imports below a prefix as a folder, by the %s', async (way) => {
      const file = JSON.stringify(ODD.map((key) => ({ key, flags: 0, value: btoa('1') })));
      const page = await lab.open('keys/');
      await press(page, 'Import');
      await chooseFile(page, 'keys.json', Buffer.from(file));
      await page.getByLabel('Prefix').fill(way);
      await press(dialogOf(page), 'Review');
      await dialogOf(page).getByText('kv import').waitFor();
      await (way === 'click'
        ? confirm(page, 'Import')
        : runShown(page, `echo '${file}' > keys.json`));
      expect(await read(`/v1/kv/${way}?keys`)).toEqual(ODD.map((key) => `${way}/${key}`));
    });

    it('keeps the datacenter of a draft, and checks a policy at its review', async () => {
      const page = await lab.open('access/tokens/create');
      await page.getByLabel('Valid in').selectOption('dc2');
      await press(page, 'Operate');
      await page.goBack();
      expect(await page.getByLabel('Valid in').inputValue()).toBe('dc2');
      await visit(page, 'access/policies/create');
      await write(page, 'key "a" { policy = "reed" }');
      await press(page, 'Review');
      await page.getByText('has the level "reed"').waitFor();
    });
  });

  describe('says what has happened', () => {
    it('to a new key whose name is taken, and forgets that under another name', async () => {
      await put('taken', 'theirs');
      const page = await lab.open('keys/?new=1');
      await page.getByLabel('Key', { exact: true }).fill('taken');
      await write(page, 'mine');
      await press(page, 'Review');
      await confirm(page, 'Create');
      await dialogOf(page).getByText('taken exists already').waitFor();
      await press(page, 'Keep editing');
      await page.getByLabel('Key', { exact: true }).fill('free');
      await press(page, 'Review');
      expect(await dialogOf(page).innerText()).not.toContain('theirs');
      await confirm(page, 'Create');
      expect(await lab.api('GET', '/v1/kv/free?raw')).toBe('mine');
    });

    it('to a refused form, and forgets that when the form changes', async () => {
      await put('same/place', 'text');
      const page = await lab.open('keys/same/');
      await press(page, 'Copy');
      await press(page, 'Review');
      const refusal = dialogOf(page).getByText('Choose another path');
      await refusal.waitFor();
      await page.getByLabel('To path').fill('other');
      await refusal.waitFor({ state: 'detached' });
    });

    it('to the effect of a write that is undone', async () => {
      const page = await lab.open('intentions/create?from=web&to=undone');
      await press(page, 'Review');
      await confirm(page, 'Create');
      const effect = page.getByText('web gains undone');
      await effect.waitFor();
      await visit(page, 'history?dc=dc1&kind=intention');
      await page.getByRole('button', { name: /^Undo: .*undone/ }).click();
      await confirm(page, 'Put it back');
      await page.getByText('Undone: 1 deleted').waitFor();
      expect(await effect.count()).toBe(0);
    });

    it('to an undo that is refused, since its key has changed after the plan', async () => {
      for (const value of ['old', 'mistake']) await put('raced', value);
      const page = await lab.open('history?kind=key&name=raced&dc=dc1');
      await page.getByRole('button', { name: /^Undo: key raced: changed/ }).click();
      const oldPlan = dialogOf(page).getByText('The plan: 1 put back');
      await oldPlan.waitFor();
      await put('raced', 'newest');
      await press(dialogOf(page), 'Put it back');
      await page.getByLabel('Force it').waitFor();
      expect(await oldPlan.count()).toBe(0);
      expect(await page.getByRole('button', { name: 'Put it back' }).isDisabled()).toBe(true);
      expect(await lab.api('GET', '/v1/kv/raced?raw')).toBe('newest');
    });

    it('to a save whose answer was lost', async () => {
      await put('unsure', 'first');
      const page = await lab.open('keys/unsure');
      await page.route('**/v1/txn*', async (route) => {
        await route.fetch();
        await route.abort();
      });
      await press(page, 'Edit');
      await write(page, 'second');
      await press(page, 'Review');
      await confirm(page, 'Save');
      await page.getByRole('button', { name: 'Edit' }).waitFor();
      expect(await page.locator('main').innerText()).not.toContain('nother client');
    });
  });

  it('finds every kind of object, says when there is more, and opens the value of a folder', async () => {
    await lab.api('PUT', '/v1/acl/policy', { Name: 'zebra-policy', Rules: '' });
    await lab.api('PUT', '/v1/config', { Kind: 'service-defaults', Name: 'zebra' });
    await lab.api('PUT', '/v1/connect/intentions/exact?source=lion&destination=zebra', {
      Action: 'deny',
    });
    for (const key of ['', ...'1234567']) await put(`zebra/${key}`, `stripes${key}`);
    const page = await lab.open('keys/zebra/');
    await press(page, 'Its own value');
    await page.getByText('stripes', { exact: true }).waitFor();
    await page.keyboard.press('/');
    await page.getByRole('combobox', { name: 'Search' }).fill('zebra');
    await expect
      .poll(() => page.getByRole('option').allTextContents(), WAIT)
      .toEqual(
        expect.arrayContaining([
          'lion → zebraIntention',
          'zebraservice-defaults',
          'zebra-policyACL policy',
          'More…Keys in dc1',
        ]),
      );
  });
});
