/**
 * Goal: the gateways are cut, the leader is killed, an intention is changed, all is mended, and all servers
 * restart. `history` then tells that story, and from one archive of `debug`, a real browser steps through
 * the lost link on both sides. After joins, a login, a rotation and a restore, no recording and no archive
 * has a secret or a stored value.
 *
 * `MOBIUS_PAGE_PICTURES=DIRECTORY` keeps pictures of the page, and the archive that it shows.
 */

import { createSign, generateKeyPairSync, randomBytes } from 'node:crypto';
import { copyFileSync, readdirSync, readFileSync, statSync, writeFileSync } from 'node:fs';
import { createServer } from 'node:net';
import { join } from 'node:path';
import type { Browser, Page } from 'playwright-core';
import { afterAll, beforeAll, describe, expect, test, vi } from 'vitest';
import type { History } from '../../../src/model/history/entry.ts';
import { filesOfArchive, keysIn, secretsIn } from '../../support/recording/secret-search.ts';
import { CHROMIUM, flawsOf, startBrowser, WAIT } from '../page/browser.ts';
import { legibilityOf, openInspector } from '../page/inspector.ts';
import {
  figure,
  killProgram,
  NETWORK,
  type Program,
  pause,
  skipLoudly,
  until,
} from '../program.ts';
import { Hosts, READY_MS, untilReaches } from '../started-nodes.ts';
import { wire } from './wire.ts';

if (CHROMIUM === undefined) skipLoudly('the flight recorder', 'chromium is not on the PATH');

const POLL = { timeout: READY_MS, interval: 500 };
const KEPT = process.env['MOBIUS_PAGE_PICTURES'];
const VALUE = `plain words ${randomBytes(6).toString('hex')}`;

describe.skipIf(CHROMIUM === undefined)('a federation after an incident', () => {
  const hosts = new Hosts();
  const nodeAt = (name: string, number: number) => {
    const [address, publicHost] = [`${NETWORK}.${number}.1`, `${NETWORK}.${number}.9`];
    const place = `-node=${name} -address=${address}`;
    const gateway = `-wan-address=${publicHost}:8443 -gateway-address=${address}:8443`;
    return { name, host: hosts.host(name), address, publicHost, place, gateway };
  };
  const [east, west, second] = [nodeAt('east-1', 81), nodeAt('west-1', 82), nodeAt('east-2', 83)];
  type Node = typeof east;
  const third = nodeAt('east-3', 84);
  const nodes = [east, west, second, third];
  const wires: ReturnType<typeof wire>[] = [];
  const programs = new Map<Node, Program>();
  const secrets = new Set([VALUE]);
  let token = '';
  let cutAtMs = 0;
  let killed = east;
  let browser: Browser;
  let page: Page;
  let faults: readonly string[];

  async function ask({ address }: Node, call: string, body?: object | string): Promise<string> {
    const [method = '', path] = call.split(' ');
    const answer = await fetch(`http://${address}:8500/v1/${path}`, {
      method,
      headers: { 'X-Consul-Token': token },
      ...(body && { body: typeof body === 'string' ? body : JSON.stringify(body) }),
    });
    const text = await answer.text();
    if (!answer.ok) throw new Error(`${call}: ${answer.status} ${text}`);
    return text;
  }
  const start = async (node: Node, flags = ''): Promise<void> => {
    programs.set(node, await node.host.start(`${flags} -config-file=more.json`.trim()));
  };
  const hasLogged = (node: Node, pattern: RegExp) =>
    until(
      `${pattern}`,
      READY_MS,
      () => programs.get(node)?.lines.some((line) => pattern.test(line)) ?? false,
    );
  const untilAnswers = (node: Node, call: string, part: string) =>
    vi.waitFor(async () => expect(await ask(node, call)).toContain(part), POLL);
  const untilLinked = async (): Promise<void> => {
    await untilReaches(east.address, 'west', token);
    await untilReaches(west.address, 'east', token);
  };
  const filesIn = (node: Node): Map<string, Buffer> => {
    const directory = join(node.host.folder, 'mobius-data');
    const paths = readdirSync(directory, { recursive: true, encoding: 'utf8' })
      .filter((name) => !name.includes('.tmp'))
      .map((name) => join(directory, name))
      .filter((path) => statSync(path, { throwIfNoEntry: false })?.isFile());
    return new Map(paths.map((path) => [path, readFileSync(path)]));
  };

  /** A rotation replaces the secrets, so they are gathered before and after. */
  async function gatherSecrets(): Promise<void> {
    for (const node of [east, west]) {
      for (const { SecretID } of JSON.parse(await ask(node, 'GET acl/tokens'))) {
        if (SecretID !== 'anonymous') secrets.add(SecretID);
      }
    }
    for (const [path, content] of nodes.flatMap((node) => [...filesIn(node)])) {
      if (!path.includes('/recorder/')) for (const key of keysIn(String(content))) secrets.add(key);
    }
  }

  async function logIn(): Promise<void> {
    const { publicKey, privateKey } = generateKeyPairSync('rsa', { modulusLength: 2048 });
    const Config = { JWTValidationPubKeys: [publicKey.export({ type: 'spki', format: 'pem' })] };
    await ask(east, 'PUT acl/auth-method', { Name: 'ci', Type: 'jwt', Config });
    await ask(east, 'PUT acl/binding-rule', {
      AuthMethod: 'ci',
      BindType: 'service',
      BindName: 'ci',
    });
    const iat = Math.floor(Date.now() / 1000);
    const claims = { sub: 'ci', iat, exp: iat + 3600 };
    const signed = [{ alg: 'RS256' }, claims]
      .map((part) => Buffer.from(JSON.stringify(part)).toString('base64url'))
      .join('.');
    const signature = createSign('sha256').update(signed).sign(privateKey, 'base64url');
    secrets.add(signature);
    await ask(east, 'POST acl/login', { AuthMethod: 'ci', BearerToken: `${signed}.${signature}` });
  }

  /** Gives the stored value to everything that might print it. */
  async function storeValues(): Promise<void> {
    await ask(east, 'PUT kv/password', VALUE);
    await ask(east, 'PUT event/fire/deploy', VALUE);
    await ask(east, 'PUT config', { Kind: 'service-defaults', Name: 'web', Meta: { a: VALUE } });
    const checks = [{ TTL: '1h' }, { Args: ['sh', '-c', `echo ${VALUE}; exit 2`], Interval: '1s' }];
    await ask(east, 'PUT agent/service/register', {
      Name: 'web',
      Meta: { a: VALUE },
      Checks: checks,
    });
    await ask(east, 'PUT agent/check/update/service:web:1', { Status: 'critical', Output: VALUE });
    secrets.add(JSON.parse(await ask(east, 'PUT session/create')).ID);
    await hasLogged(east, /(?=.*Failed to run watch handler).*Value/);
  }

  beforeAll(async () => {
    // The handler prints the value that it gets, and fails. The agent logs that output.
    const watches = [{ type: 'key', key: 'password', args: ['sh', '-c', 'cat; exit 1'] }];
    for (const node of nodes) writeFileSync(join(node.host.folder, 'more.json'), '{}');
    for (const { publicHost, address } of [east, west]) wires.push(wire(publicHost, address));
    await start(east, `-datacenter=east ${east.place} ${east.gateway}`);
    token = east.host.managementToken();
    const watchWithToken = (): void => {
      const more = {
        enable_script_checks: true,
        watches: watches.map((one) => ({ ...one, token })),
      };
      writeFileSync(join(east.host.folder, 'more.json'), JSON.stringify(more));
    };
    watchWithToken();
    await killProgram(programs.get(east) as Program);
    await start(east);
    for (const [node, words] of [
      [west, '-trusted west'],
      [second, '-server east-2'],
      [third, '-server east-3'],
    ] as const) {
      const invitation = await east.host.output(`federation invite ${words}`);
      secrets.add(invitation);
      await start(
        node,
        `-join=${invitation} ${node.place}${node === west ? ` ${west.gateway}` : ''}`,
      );
    }
    await untilLinked();
    await until('three voters', READY_MS, async () => {
      const peers = await ask(east, 'GET operator/raft/configuration').catch(() => '');
      return peers.match(/"Voter":true/g)?.length === 3;
    });
    await logIn();
    await storeValues();
    await gatherSecrets();
    await east.host.output('snapshot save state.snap');
    await east.host.output('snapshot restore state.snap');
    await untilLinked();
    // It waits for services to renew their certificates, and may take longer than other commands.
    const rotation = east.host.background('federation rotate -yes');
    await rotation.ended;
    expect(rotation.child.exitCode, rotation.lines.join('\n')).toBe(0);
    token = east.host.managementToken();
    watchWithToken();
    await untilLinked();
    await gatherSecrets();

    const intention = 'PUT connect/intentions/exact?source=till&destination=stock';
    await ask(east, intention, { Action: 'allow' });
    await untilAnswers(west, 'GET config/service-intentions', 'till');

    await pause(5_000);
    cutAtMs = Date.now();
    for (const { cut } of wires) cut(true);
    for (const node of [east, west]) {
      await untilAnswers(node, 'GET federation/status', '"down"');
    }
    await untilAnswers(east, 'GET history?dc=east&kind=link&limit=1', 'critical');
    await pause(3_000);
    const leader = await ask(east, 'GET status/leader');
    killed = nodes.find(({ address }) => leader.includes(`${address}:`)) ?? east;
    await killProgram(programs.get(killed) as Program);
    await until('a write through the new leader', READY_MS, () =>
      ask(killed === east ? second : east, intention, { Action: 'deny' }).then(
        Boolean,
        () => false,
      ),
    );
    await start(killed);
    await pause(5_000);
    for (const { cut } of wires) cut(false);
    await untilLinked();
    await untilAnswers(west, 'GET config/service-intentions', 'deny');
    await pause(3_000);
    await Promise.all([...programs.values()].map(killProgram));
    await Promise.all(nodes.map((node) => start(node)));
    await untilLinked();
    browser = await startBrowser();
  }, 10 * READY_MS);

  afterAll(async () => {
    await browser?.close();
    await hosts.close();
    for (const { close } of wires) close();
  });

  test('the history tells the story in order', async () => {
    const since = new Date(cutAtMs).toISOString();
    const story = await east.host.output(`history -since=${since}`);
    figure(story);
    // A long entry goes on in indented lines.
    const lines = story.replace(/\n +/g, ' ').split('\n');
    const { Entries }: History = JSON.parse(
      await ask(east, `GET history?kind=link&since=${since}`),
    );
    for (const side of ['east', 'west']) {
      // Its words depend on how the first call after the cut has failed.
      const lost = Entries.findLast(({ Datacenter }) => Datacenter === side);
      expect(lost).toMatchObject({ Health: 'critical' });
      let at = lines.findIndex((line) => line.includes(` ${side}  ${lost?.Text}`));
      expect(at).toBeGreaterThanOrEqual(0);
      for (const event of [
        new RegExp(`(?!${killed.name})east-\\d is the leader of east`),
        /intention till -> stock: allow -> deny +token .*, from 127\..* \d+$/,
        new RegExp(`The server ${killed.name} has started`),
        new RegExp(` ${side} reaches (east|west)\\.`),
        /The server west-1 has started/,
      ]) {
        at = lines.findIndex((line, place) => place >= at && event.test(line));
        expect(at, String(event)).toBeGreaterThanOrEqual(0);
      }
    }
    expect(lines.filter((line) => line.includes('allow -> deny'))).toHaveLength(1);
  });

  test('one archive has all servers, the status and the explanations', async () => {
    const line = 'debug -since=1h -scope=federation -duration=10s -interval=10s -output=incident';
    const running = east.host.run(line);
    await pause(4_000);
    await ask(east, 'PUT kv/password', `${VALUE} again`);
    const { code, stdout, stderr } = await running;
    expect(code, stderr).toBe(0);
    expect(stdout).toContain('recordings of: east-1.east, east-2.east, east-3.east, west-1.west');
    expect(stderr).not.toMatch(/Missing: The (recording|status|explanation)/);
    const archive = join(east.host.folder, 'incident.tar.gz');
    if (KEPT !== undefined) copyFileSync(archive, join(KEPT, 'incident.tar.gz'));
    const files = await filesOfArchive(readFileSync(archive));
    expect([...files.keys()]).toEqual(
      expect.arrayContaining(['status/federation.json', 'status/explain.west.east.json']),
    );
    expect(String(files.get('nodes/1-east-1.east/log.txt'))).toContain(
      'Failed to run watch handler',
    );
    expect(secrets.size).toBeGreaterThan(20);
    figure(`${files.size} files of the archive are searched for ${secrets.size} secrets`);
    expect(secretsIn(files, secrets)).toEqual([]);
  });

  test('the recordings on the disks have no secret and no stored value', () => {
    const all = new Map(nodes.flatMap((node) => [...filesIn(node)]));
    const rings = new Map([...all].filter(([path]) => path.includes('/recorder/')));
    expect(rings.size).toBeGreaterThanOrEqual(nodes.length);
    expect(secretsIn(rings, secrets)).toEqual([]);
    // The search does find them where they are.
    expect(secretsIn(all, [VALUE]).length).toBeGreaterThan(0);
  });

  async function inspect(files: string): Promise<void> {
    const { lines } = east.host.background(`inspect -print ${files}`);
    const urlIn = () => /http:\/\/127\.0\.0\.1:\d+\/\S+/.exec(lines.join('\n'))?.[0];
    await expect.poll(() => urlIn() ?? lines.join('\n'), POLL).toMatch(/^http/);
    ({ page, faults } = await openInspector(browser, urlIn() ?? ''));
  }

  const present = async () =>
    (await page.locator('.present').first().innerText()).replace(/\s+/g, ' ');

  /** Presses the button until the present step fits. */
  async function step(button: 'Back' | 'Forward', wanted: RegExp): Promise<void> {
    for (let count = 0; count < 60; count += 1) {
      await page.locator('footer').getByRole('button', { name: button }).click();
      if (wanted.test(await present())) return;
    }
    throw new Error(`no step fits ${wanted}; the last was ${await present()}`);
  }

  /** Waits until the chart of `machine` is drawn, and its actor stands in `state`. */
  async function shows(machine: string, state: RegExp): Promise<void> {
    await page.locator(`[data-drawn="${machine} legible"]`).waitFor({ timeout: READY_MS });
    await expect.poll(() => page.locator('.now').innerText(), WAIT).toMatch(state);
  }

  async function picture(name: string): Promise<void> {
    if (KEPT !== undefined) await page.screenshot({ path: join(KEPT, `${name}.png`) });
  }

  test('a browser steps through the lost link on both sides', async () => {
    await inspect('incident.tar.gz');
    expect(await page.locator('.lane a').allTextContents()).toEqual([
      'east-1.east',
      'east-2.east',
      'east-3.east',
      'west-1.west',
    ]);
    await picture('recording-all');
    await page
      .getByLabel('Time')
      .evaluate((slider: { value: string; dispatchEvent(event: unknown): void }, at) => {
        slider.value = String(at);
        slider.dispatchEvent(new Event('input'));
      }, cutAtMs);
    await page.getByRole('button', { name: 'Steps', exact: true }).click();
    await page.getByLabel('open each chart').check();
    const filter = page.getByLabel('Filter', { exact: true });

    // Each side notices the loss by itself, in either order.
    await filter.fill('link. down.probing');
    const unseen = new Set(['east-1.east', 'west-1.west']);
    while (unseen.size > 0) {
      await step('Forward', new RegExp([...unseen].join('|')));
      const node = await page.getByLabel('Process').inputValue();
      unseen.delete(node);
      await shows('link', /^down/);
      expect(await page.locator('.details').innerText()).toMatch(/\bto\s+(east|west)/);
      await picture(`recording-link-${node}`);
      expect((await legibilityOf(page)).flaws).toEqual([]);
    }

    await filter.fill('replication.failed');
    await step('Forward', /federation-replicator → gateway-locator/);
    await filter.fill('gateway-locator following.direct');
    await step('Forward', /west-1/).catch(() => step('Back', /west-1/));
    await shows('gateway-locator', /direct/);
    await picture('recording-locator');

    // The link is back, and its message wakes the replicator.
    await page.getByLabel('open each chart').uncheck();
    await page.getByLabel('Process').selectOption('');
    await filter.fill('primary.recovered →');
    await step('Forward', /links → config-replicator/);
    await page.getByRole('button', { name: 'Follow it to config-replicator' }).click();
    await shows('replicator', /backing off/);
    expect(await page.locator('.callout').innerText()).toContain('failed to retrieve');
    await picture('recording-message');
    await page.keyboard.press('f');
    await shows('replicator', /checking disk/);
    await filter.fill('');
    await step('Forward', /config-replicator: applying/);
    await step('Back', /config-replicator: fetching/);
    await shows('replicator', /fetching/);
    await picture('recording-replicator');
    expect(await flawsOf(page, 'recording')).toEqual([]);
    expect(faults).toEqual([]);
  });

  test('the directory of a node that no longer starts gives an archive', async () => {
    await killProgram(programs.get(second) as Program);
    const blocker = createServer().listen(8300, second.address);
    const failed = await second.host.run('start');
    blocker.close();
    expect(failed.code).not.toBe(0);
    expect((await second.host.run('debug -since=1h')).stderr).toContain('add -offline');
    expect(await second.host.output('debug -offline -output=dead')).toContain('of: east-2.east');
    const files = await filesOfArchive(readFileSync(join(second.host.folder, 'dead.tar.gz')));
    expect(String(files.get('nodes/1-east-2.east/log.txt'))).toMatch(/the agent ends.*8300/);
    expect(secretsIn(files, secrets)).toEqual([]);
    const { stderr } = await east.host.run('debug -since=1h -scope=datacenter -output=partial');
    expect(stderr).toContain('Missing: The recording of east-2');
  });
});
