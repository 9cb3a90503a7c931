// `operator restart` upgrades a datacenter of three servers and two client agents under a steady
// writer and caller. A loop of the shell stands for each host's service manager, and a link for the
// installed release. The later release is this build with another version in it.

import { rmSync, symlinkSync, writeFileSync } from 'node:fs';
import { createServer } from 'node:http';
import { dirname, join } from 'node:path';
import { afterAll, beforeAll, expect, test } from 'vitest';
import { KeyWriter } from '../key-writer.ts';
import { BUNDLE, figure, NETWORK, pause, until } from '../program.ts';
import { type Host, Hosts, READY_MS } from '../started-nodes.ts';
import { copyAsRelease, SUPERVISOR_LOOP } from './supervised.ts';

const LATER = '9.9.9';
const [SERVICE_PORT, REACH_PORT] = [20_000 + (process.pid % 5_000), 25_000 + (process.pid % 5_000)];
const SERVERS = ['east-1', 'east-2', 'east-3'];
const NAMES = [...SERVERS, 'app-1', 'app-2', 'west-1'];

const hosts = new Hosts();
const first = hosts.host('east-1');
const later = join(hosts.host('later').folder, 'dist');
const service = createServer((_, reply) => reply.end('42'));
const addressOf = (name: string): string => `${NETWORK}.84.${NAMES.indexOf(name) + 1}`;

function install(host: Host, dist: string): void {
  rmSync(join(host.folder, 'installed'), { force: true });
  symlinkSync(dist, join(host.folder, 'installed'));
}

async function start(name: string, how: 'supervised' | string, ...more: readonly string[]) {
  const host = hosts.host(name);
  const gateway = /^(east|west)/.test(name) ? [`-wan-address=${addressOf(name)}`] : [];
  const flags = [`-node=${name}`, `-address=${addressOf(name)}`, ...gateway, ...more];
  install(host, dirname(BUNDLE));
  const { lines } = host.launch(
    how === 'supervised'
      ? ['sh', '-c', SUPERVISOR_LOOP, process.execPath, ...flags]
      : [process.execPath, how, 'start', ...flags],
  );
  await until(`the start of ${name}`, READY_MS, () =>
    lines.some((line) => line.includes('"ready"')),
  );
}

const invited = async (what: string) => `-join=${await first.output(`federation invite ${what}`)}`;

async function restart(flags: string) {
  const words = ['operator', 'restart', ...flags.split(' ')];
  const { lines, ended } = first.launch([process.execPath, join(later, 'main.js'), ...words]);
  const outcome = { code: (await ended).code, text: lines.join('\n') };
  figure(`operator restart ${flags}\n${outcome.text}`);
  return outcome;
}

const asked = (url: string, options: RequestInit = {}): Promise<string> =>
  fetch(url, {
    ...options,
    headers: { 'X-Consul-Token': first.managementToken(), Connection: 'close' },
  }).then(
    (answer) => answer.text(),
    (error: Error) => `${error.cause}`,
  );

beforeAll(async () => {
  copyAsRelease(later, LATER);
  await new Promise<void>((resolve) => service.listen(SERVICE_PORT, '127.0.0.1', resolve));
  await start('east-1', 'supervised', '-datacenter=east');
  for (const name of SERVERS.slice(1))
    await start(name, 'supervised', await invited(`-server ${name}`));
  await start('app-1', 'supervised', await invited('-client app-1'));
  await start('app-2', BUNDLE, await invited('-client app-2'));
  await start('west-1', BUNDLE, await invited('-trusted west'));
  await first.output('permit -allow=till app-2 stock');
  await hosts.host('app-2').output(`expose stock ${SERVICE_PORT}`);
  await hosts.host('west-1').output(`reach -as=till stock.east ${REACH_PORT}`);
  await until('three voters, and a call', READY_MS, async () => {
    await pause(1_000);
    const isSafe = (await first.run('operator restart -plan')).code === 0;
    return isSafe && (await asked(`http://127.0.0.1:${REACH_PORT}`)) === '42';
  });
}, 900_000);

afterAll(async () => {
  service.close();
  await hosts.close();
});

test('it upgrades the nodes that can restart, the leader last, and no write fails', async () => {
  for (const name of [...SERVERS, 'app-1']) install(hosts.host(name), later);
  const api = `http://${addressOf('app-2')}:8500/v1/kv`;
  const failures = { writes: [] as string[], calls: [] as string[] };
  const steady = (
    kind: keyof typeof failures,
    wanted: string,
    ask: (key: string, value: string) => Promise<string>,
  ) =>
    new KeyWriter({
      prefix: 'steady',
      write: async (key, value) => {
        await pause(20);
        const text = (await ask(key, value)).trim();
        if (text !== wanted) failures[kind].push(text);
        return text === wanted;
      },
    });
  const writer = steady('writes', 'true', (key, body) =>
    asked(`${api}/${key}`, { method: 'PUT', body }),
  );
  const caller = steady('calls', '42', () => asked(`http://127.0.0.1:${REACH_PORT}`));
  for (const one of [writer, caller]) one.begin();
  const { code, text } = await restart('-yes').finally(() =>
    Promise.all([writer.end(), caller.end()]),
  );
  figure(
    `${writer.acknowledged.size} writes, longest gap ${Math.round(writer.longestGapMs)} ms; ` +
      `${caller.acknowledged.size} calls; failed: ${JSON.stringify(failures)}`,
  );
  const plan = [...text.matchAll(/^(\S+) +(\w+) .* restart \d/gm)];
  expect(plan.map(([, , role]) => role)).toEqual(['server', 'server', 'client', 'leader']);
  expect(text.match(new RegExp(`is healthy, and runs ${LATER}`, 'g'))).toHaveLength(4);
  expect(text).toMatch(/^app-2 .* by hand: no service manager/m);
  expect(code).toBe(2);
  expect(failures.writes).toEqual([]);
  expect(writer.lost(JSON.parse(await asked(`${api}/steady?recurse`)))).toEqual([]);
  expect(await asked(`http://127.0.0.1:${REACH_PORT}`)).toBe('42');
  expect((await restart('-yes -outdated')).text).toContain('No node was restarted');
});

test('it stops at a node that does not come back, and does not begin again', async () => {
  const plan = (await restart('-plan')).text;
  const broken = /^(east-[23]) +server/m.exec(plan)?.[1] ?? '';
  const leader = /^(\S+) +leader/m.exec(plan)?.[1] ?? '';
  // This program passes the trial before the restart, and then fails to start.
  const failing = hosts.host('failing').folder;
  const script = `process.argv.includes('-plan') ? import(${JSON.stringify(BUNDLE)}) : process.exit(1)`;
  writeFileSync(join(failing, 'main.js'), script);
  install(hosts.host(broken), failing);
  const { code, text } = await restart(`-yes -timeout=30s -node=${broken} -node=${leader}`);
  expect(text).toContain(`Stopped: ${broken} has not come back healthy`);
  expect(text).toContain(`Left as they were: ${leader}.`);
  expect(code).toBe(1);
  expect(await restart('-yes')).toEqual({
    code: 1,
    text: expect.stringContaining('Nothing was changed'),
  });
});
