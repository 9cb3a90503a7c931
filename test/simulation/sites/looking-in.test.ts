/** Goal: an operator of the hub looks into a site, and every command says so if it cannot. */

import { describe, expect, test } from 'vitest';
import { SECOND_MS } from '../../../src/base/time.ts';
import { monitorCommand } from '../../../src/cli/commands/monitor.ts';
import { allFlagsOf } from '../../../src/cli/derived.ts';
import { runCommandLine } from '../../../src/cli/run.ts';
import { SITE_AGENT_PATH } from '../../../src/model/federation/site-agent.ts';
import { createNodeWorld } from '../../../src/world/node/node-world.ts';
import { allCommands, nameOf, wordsOf } from '../../support/agents/all-commands.ts';
import { createMemoryTerminal } from '../../support/agents/terminal.ts';
import type { InvitedHost } from '../../support/federation/invited-hosts.ts';
import { useSynchronousZlib } from '../../support/world/repeatable.ts';
import { CASES, FILES } from '../commands/cases.ts';
import { commandClient } from '../everything/simulated/commands.ts';
import { declarePorts } from './fleet-scene.ts';
import { SiteScene } from './scene.ts';

useSynchronousZlib();

const LINES = [
  ...['members', 'reload', 'troubleshoot call', 'monitor'],
  ...['operator restart -plan', 'debug -output=/data/out'],
].map((line) => `${line} -datacenter=shop`);

async function openShop(seed: number, settings = {}) {
  const scene = await SiteScene.of(seed, settings);
  const host = declarePorts(scene.host('shop-1', 'dials out'), '');
  host.records = true;
  const shop = await scene.site('shop', host);
  await scene.serve(scene.hub, 5432);
  await scene.connectBothWays(shop, 'shop', 16_310);
  return { scene, hub: scene.hub, shop };
}

/** Begins any command at a host. `stop` is Ctrl-C for `monitor`. */
function begin(scene: SiteScene, at: InvitedHost, line: string, token = scene.token) {
  const terminal = { ...createMemoryTerminal(), connect: () => commandClient(at.client(token)) };
  const { world } = at.host;
  const command = { stop: () => {}, text: () => terminal.stdout() + terminal.stderr() };
  const monitor = monitorCommand(world.disk, (stop) => Object.assign(command, { stop }));
  const exit = runCommandLine('mobius', [monitor, ...allCommands(world)], wordsOf(line), terminal);
  const end = async () => ({
    exit: await scene.simulation.settle(exit, 300_000),
    text: command.text(),
  });
  return Object.assign(command, { end });
}

test('a name of a site without its flag is pointed out first, and restarts nothing', async () => {
  const { scene, hub } = await openShop(1);
  const warning = /^Warning: .* ignores "shop"\. Did you mean: -datacenter=shop$/m;
  expect((await scene.run(hub, 'members shop')).text).toMatch(warning);
  for (const name of ['reload', 'backup now']) {
    expect(await scene.run(hub, `${name} shop`)).toEqual({
      exit: 1,
      text: expect.stringMatching(/Nothing was changed.*\n.* -datacenter=shop .*# in shop\n/),
    });
  }
  const monitor = begin(scene, hub, 'monitor shop');
  await scene.simulation.run(SECOND_MS);
  expect(monitor.text()).toMatch(warning);
  monitor.stop();
  await monitor.end();
  for (const line of ['operator restart -yes shop', 'operator restart -yes shop -plan']) {
    const { exit, text } = await scene.run(hub, line);
    expect([exit, text]).toEqual([1, expect.stringContaining('Name a site with -datacenter')]);
    expect(text).not.toContain('leader');
  }
});

test('members, troubleshoot call, reload and debug act in the site, and not at the hub', async () => {
  const { scene, hub, shop } = await openShop(1);
  const members = await scene.run(hub, 'members -datacenter=Shop');
  expect(members).toEqual({
    exit: 0,
    text: expect.stringMatching(/^Node .*\nshop-1 .* shop .*\n$/),
  });
  expect(await scene.run(hub, 'troubleshoot call -datacenter=shop')).toEqual({
    exit: 0,
    text: expect.stringContaining('The call from till on shop-1 to stock.hub works.'),
  });
  const failing = await scene.run(hub, 'troubleshoot call -datacenter=shop -as=till none.hub');
  expect(failing).toEqual({
    exit: 2,
    text: expect.stringContaining('The untrusted site shop suggests'),
  });

  declarePorts(shop, 'reach "stock.hub" { as = "till", port = 15433 }');
  expect(await scene.run(hub, 'reload -datacenter=shop')).toEqual({
    exit: 0,
    text: 'Configuration reload triggered on shop-1\n',
  });
  await scene.reaches(shop, 15_433, hub);
  shop.settings.set('log_level', 'loud');
  expect(await scene.run(hub, 'reload -datacenter=shop')).toEqual({
    exit: 1,
    text: expect.stringMatching(/^Error reloading shop-1: .*the site shop answers: .*loud/is),
  });

  const debug = await scene.run(hub, 'debug -datacenter=shop -archive=false -output=/data/out');
  expect(debug.text).toContain('Collected the recordings of: shop-1.shop\n');
  expect(debug.text).not.toMatch(/Missing|failed/);
  const read = async (name: string) =>
    `${Buffer.from(await scene.simulation.settle(hub.host.world.disk.readFile(`/data/out/${name}`)))}`;
  expect(JSON.parse(await read('agent.json')).Config.NodeName).toBe('shop-1');
  expect(await read('nodes/1-shop-1.shop/log.txt')).toContain('configuration read again');
  expect(JSON.parse(await read('past.json')).History).not.toEqual([]);
  const watched = await scene.run(
    hub,
    'debug -datacenter=shop -duration=10s -interval=10s -output=/data/more',
  );
  expect(watched.text).toContain('Capture successful');
  expect(watched.text).not.toMatch(/Missing|fail/);
});

test('monitor follows the log over quiet times, and ends with an error when the site is gone', async () => {
  const { scene, hub, shop } = await openShop(2);
  const monitor = begin(scene, hub, 'monitor -datacenter=shop');
  for (const count of [1, 2]) {
    await scene.simulation.run(100 * SECOND_MS);
    await scene.own(shop, 'PUT', '/v1/agent/reload');
    await scene.simulation.run(2 * SECOND_MS);
    expect(monitor.text().match(/configuration read again/g)).toHaveLength(count);
  }
  // Commands that were interrupted must give their places back.
  for (let count = 0; count < 10; count += 1) {
    const other = begin(scene, hub, 'monitor -datacenter=shop');
    await scene.simulation.run(10 * SECOND_MS);
    other.stop();
    expect(await other.end()).toEqual({ exit: 0, text: '' });
  }
  shop.crash();
  expect(await monitor.end()).toEqual({
    exit: 1,
    text: expect.stringMatching(/Error following the log: .*the site shop /),
  });
});

test('in a site of three servers, each is asked by its name, and reload reaches all', async () => {
  const { scene, hub } = await openShop(3);
  const two = await scene.add(
    declarePorts(scene.host('two', 'dials out'), ''),
    'kind=server&name=two&dc=shop',
  );
  await scene.add(scene.host('three', 'dials out'), 'kind=server&name=three&dc=shop');
  await scene.add(scene.host('till', 'none'), 'kind=client&name=till&dc=shop');
  await scene.simulation.run(20 * SECOND_MS);
  const monitor = begin(scene, hub, 'monitor -datacenter=shop -node=two');
  await scene.simulation.run(SECOND_MS);
  declarePorts(two, 'reach "stock.hub" { as = "till", port = 15433 }');
  const reload = await scene.run(hub, 'reload -datacenter=shop');
  expect(reload.text.match(/(?<=triggered on ).*/g)).toEqual(['shop-1', 'three', 'two']);
  expect(reload).toEqual({ exit: 2, text: expect.stringContaining('Not reloaded: till.') });
  await scene.reaches(two, 15_433, hub);
  await scene.simulation.run(2 * SECOND_MS);
  expect(monitor.text().match(/configuration read again/g)).toHaveLength(1);
  const tried = await scene.run(hub, 'troubleshoot call -datacenter=shop');
  expect(tried.text.match(/(?<= on )\S+(?= to stock.hub works)/g)).toEqual(['shop-1', 'two']);
  expect(await scene.run(hub, 'members -datacenter=shop -node=till')).toEqual({
    exit: 1,
    text: expect.stringContaining('till is no running server of shop'),
  });
});

test('they need the rights of any call into a site, and the audit stream has them', async () => {
  const { scene, hub } = await openShop(4, {
    'audit.enabled': true,
    'audit.path': '/data/audit.log',
  });
  const Rules = 'operator = "write"\nacl = "read"\nagent_prefix "" { policy = "write" }';
  await scene.json(hub, 'PUT', '/v1/acl/policy', { Name: 'ops', Rules });
  const made = await scene.json(hub, 'PUT', '/v1/acl/token', { Policies: [{ Name: 'ops' }] });
  // These hosts have no HTTP listener. The leader records what another server passes on.
  const other = await scene.add(scene.host('hub-2', 'gateway'), 'kind=server&name=hub-2');
  for (const line of LINES) {
    const refused = { exit: 1, text: expect.stringContaining('Permission denied') };
    expect(await begin(scene, other, line, made.SecretID).end(), line).toEqual(refused);
    const running = begin(scene, other, line);
    await scene.simulation.run(5 * SECOND_MS);
    running.stop();
    expect((await running.end()).exit, line).toBe(0);
  }
  const audit = await scene.simulation.settle(hub.host.world.disk.readFile('/data/audit.log'));
  const lines = `${Buffer.from(audit)}`
    .trim()
    .split('\n')
    .map((line) => JSON.parse(line));
  const done = lines.filter(({ Outcome }) => Outcome === 'done').map(({ Name }) => Name);
  for (const asked of [
    ...['GET /v1/agent/members', 'PUT /v1/agent/reload on shop-1', 'GET /v1/agent/monitor'],
    ...['GET /v1/agent/troubleshoot/stock on shop-1', 'GET /v1/agent/self'],
  ])
    expect(done).toContain(`shop: Site.AskAgent ${asked}`);
  const filtered = await scene.run(hub, `members -datacenter=shop -filter=Name=="${scene.token}"`);
  expect(filtered.text).toContain('contains your token, which is never sent');
  for (const target of [
    '/v1/acl/tokens',
    '/v1/agent/leave',
    '/v1/agent/troubleshoot/..',
    '/v1/health/node/..%2F..%2Facl%2Ftokens',
  ]) {
    const query = new URLSearchParams({ dc: 'shop', verb: 'GET', target });
    const { text } = await hub.ask(scene.token, 'PUT', `${SITE_AGENT_PATH}?${query}`);
    expect(text, target).toMatch(/name no request|the site shop answers|^\[\]$/);
  }
  expect((await scene.run(hub, 'reload -datacenter=hub')).text).toContain(
    'hub is not an untrusted site',
  );
  expect((await scene.run(hub, 'reload -datacenter=shpo')).text).toContain(
    'Did you mean: -datacenter=shop',
  );
});

test('the audit streams tell a failed reload from a good restart', async () => {
  const audit = { 'audit.enabled': true, 'audit.path': '/data/audit.log' };
  const scene = await SiteScene.of(6, audit);
  const shop = declarePorts(scene.host('shop-1', 'dials out'), '');
  shop.installed = 'sound';
  for (const [key, value] of Object.entries(audit)) shop.settings.set(key, value);
  await scene.site('shop', shop);
  // These hosts have no HTTP listener. The leader records what another server passes on.
  const other = await scene.add(scene.host('hub-2', 'gateway'), 'kind=server&name=hub-2');
  const outcomes = async ({ host }: InvitedHost, request: string) => {
    await scene.simulation.run(2 * SECOND_MS);
    const stream = await scene.simulation.settle(host.world.disk.readFile('/data/audit.log'));
    const lines = `${Buffer.from(stream)}`.split('\n').filter((line) => line.includes(request));
    return lines.map((line) => JSON.parse(line).Outcome);
  };

  shop.settings.set('log_level', 'loud');
  expect((await scene.run(other, 'reload -datacenter=shop')).exit).toBe(1);
  shop.settings.set('log_level', 'info');
  expect((await scene.run(other, 'reload -datacenter=shop')).exit).toBe(0);
  expect.soft(await outcomes(shop, 'PUT /v1/agent/reload')).toEqual(['failed', 'done']);

  expect((await scene.run(other, 'operator restart -datacenter=shop -yes')).exit).toBe(0);
  for (const at of [scene.hub, shop])
    expect(await outcomes(at, 'PUT /v1/operator/restart')).toEqual(['done']);
});

describe('a command with the name of a site', () => {
  /** These use the name for what they make or start, or ask no agent. */
  const ASKS_NO_SITE = /^(start|agent|service install|tls |connect proxy|backup site-key)/;
  const OWN_LINES: Readonly<Record<string, string>> = {
    'snapshot restore': '/data/api.hcl',
    login: '-method=ci -bearer-token-file=/data/api.hcl -token-sink-file=/data/job.token',
  };
  const lines = allCommands(createNodeWorld()).flatMap((command) => {
    const name = nameOf(command);
    const flag = allFlagsOf(command).find((one) => one.name === 'datacenter');
    if (flag === undefined || flag.isIgnored || ASKS_NO_SITE.test(name)) return [];
    const line = OWN_LINES[name] ?? (CASES[name]?.lines ?? command.examples)[0] ?? '';
    const rest = line
      .replace(/-datacenter=\S+/, '')
      .replace('$ID', '5ec2e700-0000-4000-8000-000000000000');
    return `${name} -datacenter=shop ${rest}`.trim();
  });

  test('fails while the site is offline, and names it', async () => {
    const { scene, hub, shop } = await openShop(5);
    for (const [path, text] of Object.entries(FILES))
      await scene.simulation.settle(hub.host.world.disk.writeFileAtomic(path, Buffer.from(text)));
    expect(await begin(scene, hub, 'exec -datacenter=shop uptime').end()).toEqual({
      exit: 1,
      text: expect.stringContaining('No node of the site shop has taken the job'),
    });
    await shop.stop();
    await scene.eventually(async () =>
      expect((await scene.statusOf('shop'))?.State).toBe('offline'),
    );
    const silent: string[] = [];
    // It goes on until it is interrupted.
    const watch = begin(scene, hub, 'watch -datacenter=shop -type=nodes');
    await scene.simulation.run(SECOND_MS);
    expect(watch.text()).toContain('the site shop is offline');
    for (const line of lines.filter((one) => !one.startsWith('watch'))) {
      const { exit, text } = await begin(scene, hub, line)
        .end()
        .catch((error) => ({ exit: 0, text: `${error}` }));
      if (exit === 0 || !/\bshop\b/.test(text))
        silent.push(`${line}: ${exit} ${text.slice(0, 250)}`);
    }
    expect(lines.length).toBeGreaterThan(80);
    expect(silent).toEqual([]);
  });
});

test('a log and a blocking query deliver nothing after their token is deleted', async () => {
  const { scene, hub, shop } = await openShop(5);
  const rights = { Policies: [{ Name: 'global-management' }] };
  const { SecretID, AccessorID } = await scene.json(hub, 'PUT', '/v1/acl/token', rights);
  const monitor = begin(scene, hub, 'monitor -datacenter=shop -log-level=debug', SecretID);
  await scene.own(shop, 'PUT', '/v1/kv/price', '1');
  const [{ ModifyIndex }] = await scene.own(shop, 'GET', '/v1/kv/price');
  const query = hub.request(SecretID, 'GET', `/v1/kv/price?dc=shop&index=${ModifyIndex}`);
  await scene.simulation.run(5 * SECOND_MS);
  await scene.json(hub, 'DELETE', `/v1/acl/token/${AccessorID}`);
  const seen = monitor.text();
  await scene.own(shop, 'PUT', '/v1/kv/price', '2');
  await scene.own(shop, 'PUT', '/v1/agent/service/register', { Name: 'later' });
  expect(await scene.simulation.settle(query)).toMatchObject({ status: 403 });
  const { exit, text } = await monitor.end();
  expect([exit, text.slice(seen.length)]).toEqual([1, expect.stringMatching(/^.*ACL not found/)]);
});
