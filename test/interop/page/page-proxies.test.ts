/** Goal: in Chromium, the page works behind nginx over plain HTTP, and in many windows at once. */

import { join } from 'node:path';
import type { Browser, Page } from 'playwright-core';
import { afterAll, beforeAll, describe, expect, it } from 'vitest';
import {
  endAll,
  file,
  folder,
  leads,
  put,
  removeFolder,
  serverConfig,
  start,
  url,
  withConfig,
} from '../lone-server.ts';
import { debianFiles, presentPeer } from '../peers/find.ts';
import { NETWORK, type Program, skipLoudly, startCommand, until } from '../program.ts';
import { CHROMIUM, openTab, startBrowser, WAIT } from './browser.ts';

const present = presentPeer('nginx');
const NGINX = 'path' in present ? present : debianFiles('nginx', 'usr/sbin/nginx');
if (CHROMIUM === undefined) skipLoudly('the page behind a proxy', 'chromium is not on the PATH');
else if ('missing' in NGINX) skipLoudly('the page behind nginx', NGINX.missing);

const PROXY = `${NETWORK}.9.3`;
const AGENT = url(1, '');
/** The usual ways to pass on `Host`, each on a port of its own. */
const HOSTS = ['$proxy_host', '$host', '$http_host', '$host:$server_port', '$host:$proxy_port'];

describe.skipIf(CHROMIUM === undefined)('the web page', () => {
  let browser: Browser;
  beforeAll(async () => {
    const http_config = { allowed_hosts: ['ops.test'] };
    start(withConfig(serverConfig(1, { ui_config: { enabled: true }, http_config })));
    browser = await startBrowser([
      `--host-resolver-rules=MAP *.test ${PROXY}`,
      '--no-proxy-server',
    ]);
    await leads(1);
    await put(1, 'app/first', '1');
  }, 120_000);
  afterAll(async () => {
    await browser?.close();
    await endAll();
    removeFolder();
  });

  describe.skipIf('missing' in NGINX)('behind nginx', () => {
    let nginx: Program;
    beforeAll(async () => {
      const servers = HOSTS.map(
        (host, at) => `server {
          listen ${PROXY}:${8080 + at};
          proxy_set_header Host ${host};
          ${host.endsWith('$proxy_port') ? 'proxy_set_header X-Real-IP $remote_addr;' : ''}
          location ${at === 0 ? '/tools/consul/' : '/'} { proxy_pass ${AGENT}/; }
        }`,
      );
      const folders = ['client_body', 'proxy', 'fastcgi', 'uwsgi', 'scgi'].map(
        (kind) => `${kind}_temp_path ${join(folder, kind)};`,
      );
      const config = `daemon off; master_process off; pid ${join(folder, 'nginx.pid')}; events {}
        http { access_log off; ${[...folders, ...servers].join('\n')} }`;
      const args = ['-e', 'stderr', '-p', folder, '-c', file('nginx.conf', config)];
      nginx = startCommand('path' in NGINX ? NGINX.path : '', args);
      await until('nginx', 20_000, () => fetch(`http://${PROXY}:8081/`).then(Boolean, () => false));
    });
    afterAll(async () => {
      nginx.child.kill();
      await nginx.ended;
    });

    const write = (page: Page, path: string) =>
      page.evaluate(`fetch('${path}', { method: 'PUT', body: '1' }).then(({ status }) => status)`);

    it.each(HOSTS.slice(1))('loads, reads and writes with the Host %s', async (host) => {
      const origin = `http://ops.test:${8080 + HOSTS.indexOf(host)}`;
      const { page, faults } = await openTab(browser, `${origin}/ui/keys/app/`);
      await page.getByText('first').first().waitFor();
      expect([await write(page, '/v1/kv/other'), faults]).toEqual([200, []]);
      await page.context().close();
    });

    it("works below a path with the agent's address as Host, also after a reload", async () => {
      const root = 'http://ops.test:8080/tools/consul/';
      const { page, faults } = await openTab(browser, root);
      await page.getByRole('link', { name: 'Keys' }).first().click();
      await page.getByRole('link', { name: 'app' }).first().click();
      await page.waitForURL(`${root}ui/keys/app/`);
      await page.reload();
      expect(await write(page, `${root}v1/kv/app/proxied`)).toBe(200);
      await page.getByText('proxied').first().waitFor();
      expect(faults).toEqual([]);
      await page.context().close();
    });

    it('refuses a name that is not listed', async () => {
      const { page } = await openTab(browser, 'http://other.test:8080/tools/consul/ui/');
      expect(await write(page, '/tools/consul/v1/kv/foreign')).toBe(403);
      expect((await page.goto('http://other.test:8081/ui/'))?.status()).toBe(403);
      await page.context().close();
    });
  });

  it('stays live in seven visible windows, four of them with the log', async () => {
    const { page: first } = await openTab(browser, `${AGENT}/ui/keys/app/`);
    const pages = [first];
    for (const view of [...Array(4).fill('operate/log'), 'nodes', 'keys/app/']) {
      const page = await first.context().newPage();
      await page.goto(`${AGENT}/ui/${view}`);
      await page.getByText('Live in dc1').waitFor();
      pages.push(page);
    }
    await put(1, 'app/later', '1');
    for (const page of [first, pages[6]]) await page?.getByText('later').first().waitFor();
    const log = pages[1] as Page;
    await log.getByText('The log has stopped').waitFor();
    await Promise.all([
      log.waitForResponse(/agent\/monitor/, WAIT),
      log.getByRole('button', { name: 'Follow it here' }).dispatchEvent('click'),
    ]);
    const hide = `Object.defineProperty(document, 'hidden', { value: true });
      document.dispatchEvent(new Event('visibilitychange'))`;
    await Promise.all([
      log.waitForEvent('requestfailed', (request) => request.url().includes('agent/monitor')),
      log.evaluate(hide),
    ]);
    await first.context().close();
  });
});
