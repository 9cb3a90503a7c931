/**
 * The web page of a hub with many sites, in Chromium with an empty cache: how soon a view can be used,
 * and how soon it shows that a site has ended or returned. The hub and one site are real processes,
 * and the other sites are stand-ins. Exits with 1 if a figure is beyond its limit.
 *
 *     npm run bench -- page-sites [--sites 500] [--samples 5]
 */

import { once } from 'node:events';
import { writeFileSync } from 'node:fs';
import { createServer } from 'node:net';
import { loadavg } from 'node:os';
import { parseArgs } from 'node:util';
import type { Page } from 'playwright-core';
import { setup as build } from '../interop/build.ts';
import { openTab, startBrowser, takePicture } from '../interop/page/browser.ts';
import { killProgram, NETWORK, pause, until } from '../interop/program.ts';
import { Hosts, READY_MS } from '../interop/started-nodes.ts';
import { cpuNs } from './gossip/usage.ts';
import { median } from './reads/samples.ts';
import { joinStandIns } from './sites/stand-in.ts';

const { values } = parseArgs({
  options: {
    sites: { type: 'string', default: '500' },
    samples: { type: 'string', default: '5' },
  },
});
const [SITES, SAMPLES] = [Number(values.sites), Number(values.samples)];
const LIMITS_MS = { usable: 2_000, follows: 5_000 };
const [HUB, SHOP] = [`${NETWORK}.80.1`, `${NETWORK}.81.1`];
const SERVICE_PORT = 19_060;
/** The real site. */
const REAL = 'shop-0';
/** The hub collects reports and writes peerings for a while after the last site has joined. */
const SETTLE_MS = 20_000;
/** A new window of the browser works for a while. */
const START_MS = 2_000;

/** The path of each view, and the texts of `main` that show that all of its data have arrived. */
const VIEWS: Readonly<Record<string, readonly [path: string, ...texts: RegExp[]]>> = {
  'the first screen': ['', RegExp(`and ${SITES} sites`), /shop-\d+ site of hub/, /Counted for/],
  "a site's page": [`peers/${REAL}`, /Online/, /stock/, /Usually/, /No such call.*No such call/],
  Machines: ['machines', RegExp(`${SITES + 1} machines`), /shop-\d+.*Online/],
  Peers: ['peers', RegExp(`${SITES} peers`), /no copy/],
  Backups: ['backups', RegExp(`of ${SITES + 1} places`), /shop-\d+ site.*no copy/],
};
const FOLLOWING = ['the first screen', "a site's page"];
const OFFLINE = RegExp(`${REAL} is offline`);

/** Resolves with the page's own time, so that the driver's delays do not count, once a frame with these texts is drawn. */
function untilShown(page: Page, condition: string): Promise<{ ageMs: number; atMs: number }> {
  return page.evaluate(`new Promise((resolve, reject) => {
    const read = () => document.querySelector('main')?.textContent ?? '';
    setTimeout(() => reject(new Error('the page shows: ' + read().slice(0, 2000))), ${READY_MS});
    const look = () => {
      const text = read();
      if (!(${condition})) return;
      observer.disconnect();
      requestAnimationFrame(() => setTimeout(() => resolve({ ageMs: performance.now(), atMs: Date.now() })));
    };
    const observer = new MutationObserver(look);
    observer.observe(document, { childList: true, subtree: true, characterData: true });
    look();
  })`);
}

const figures: { title: string; limitMs: number; ms: number; cpuMs: number }[] = [];
function note(title: string, limitMs: number, ms: number, cpuMs = Number.NaN): void {
  figures.push({ title, limitMs, ms, cpuMs });
}

/** Returns whether each median is within its limit. */
function report(): boolean {
  console.log(`${SITES} sites, ${SAMPLES} samples, load ${loadavg()[0]?.toFixed(1)}\n`);
  console.log(
    '| | Median, s | Longest, s | CPU time, s | Limit, s |\n| --- | ---: | ---: | ---: | ---: |',
  );
  let holds = true;
  for (const [title, all] of Map.groupBy(figures, (one) => one.title)) {
    const [times, limitMs] = [all.map(({ ms }) => ms), all[0]?.limitMs ?? 0];
    const cells = [
      median(times),
      Math.max(...times),
      median(all.map(({ cpuMs }) => cpuMs)),
      limitMs,
    ];
    const seconds = cells.map((ms) => (Number.isNaN(ms) ? '' : (ms / 1_000).toFixed(1)));
    console.log(
      `| ${title} | ${seconds.join(' | ')}${median(times) > limitMs ? ' (missed)' : ''} |`,
    );
    holds &&= median(times) <= limitMs;
  }
  return holds;
}

build();
const [hosts, browser] = [new Hosts(), await startBrowser()];
try {
  const [hub, shop] = [hosts.host('hub'), hosts.host('shop')];
  const { child } = await hub.start(
    `-datacenter=hub -node=hub-1 -address=${HUB} -wan-address=${HUB}:8443`,
  );
  const token = hub.managementToken();
  const ask = async (method: string, path: string) => {
    const headers = { 'X-Consul-Token': token };
    const answer = await fetch(`http://${HUB}:8500/v1/${path}`, { method, headers });
    if (!answer.ok) throw new Error(`${path}: ${await answer.text()}`);
    return JSON.parse(await answer.text());
  };
  const invite = async (name: string): Promise<string> =>
    (await ask('PUT', `operator/federation/invitations?kind=site&name=${name}`)).Invitation;
  let real = await shop.start(`-join=${await invite(REAL)} -address=${SHOP}`);
  const names = Array.from({ length: SITES - 1 }, (_, at) => `shop-${at + 1}`);
  await joinStandIns(names, invite);
  const fleet = `hub = "hub"
    group "shops" { sites = ${JSON.stringify([REAL, ...names])} }
    service "stock" { allow = ["till@shop-*"] }`;
  writeFileSync(`${hub.folder}/fleet.hcl`, fleet);
  await once(
    createServer((socket) => socket.destroy()).listen(SERVICE_PORT, '127.0.0.1'),
    'listening',
  );
  await hub.output(`expose stock ${SERVICE_PORT}`);
  await hub.output('apply -yes fleet.hcl');
  await until('all sites', READY_MS, async () => {
    const sites: { State: string }[] = await ask('GET', 'operator/federation/sites');
    return sites.filter(({ State }) => State === 'online').length === SITES;
  });
  await pause(SETTLE_MS);

  const tools = await browser.newBrowserCDPSession();
  /** Of the hub's agent and all processes of the browser. Unlike the waits, it hardly depends on the machine's load. */
  const cpuMs = async (): Promise<number> => {
    const { processInfo } = await tools.send('SystemInfo.getProcessInfo');
    return processInfo.reduce(
      (sum, { cpuTime }) => sum + cpuTime * 1_000,
      cpuNs(child.pid ?? 0) / 1e6,
    );
  };
  for (let sample = 0; sample < SAMPLES; sample += 1) {
    const watched: (readonly [string, Page])[] = [];
    // Views that stay open come last, so that they do not slow the others.
    for (const [view, [path, ...texts]] of Object.entries(VIEWS).toReversed()) {
      // The browser starts its process for the page before the measurement.
      const { page } = await openTab(browser, `http://${HUB}:8500/v1/status/leader`, token);
      await pause(START_MS);
      const before = await cpuMs();
      await page.goto(`http://${HUB}:8500/ui/${path}`, { waitUntil: 'commit' });
      const { ageMs } = await untilShown(page, texts.map((one) => `${one}.test(text)`).join('&&'));
      note(`Usable: ${view}`, LIMITS_MS.usable, ageMs, (await cpuMs()) - before);
      await takePicture(page, `sites-${path.replace('/', '-') || 'first'}`);
      if (FOLLOWING.includes(view)) watched.push([view, page]);
      else await page.context().close();
    }
    const follow = (change: string, condition: string, sinceMs: number) =>
      Promise.all(
        watched.map(async ([view, page]) => {
          const { atMs } = await untilShown(page, condition);
          note(`${change}: ${view}`, LIMITS_MS.follows, atMs - sinceMs);
        }),
      );
    await Promise.all([
      follow('A site is killed', `${OFFLINE}.test(text)`, Date.now()),
      killProgram(real),
    ]);
    real = await shop.start('');
    await follow('It is ready again', `!${OFFLINE}.test(text)`, Date.now());
    for (const [, page] of watched) await page.context().close();
  }

  if (!report()) process.exitCode = 1;
} catch (error) {
  console.error(error);
  process.exitCode = 1;
} finally {
  await Promise.all([browser.close(), hosts.close()]);
}
// The stand-ins would dial for ever.
process.exit();
