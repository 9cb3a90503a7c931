// A guest and a person log in from a laptop, and call the hub and a site through the hub's public port. All are real processes.

import { createHash, randomBytes } from 'node:crypto';
import { readdirSync, readFileSync, statSync } from 'node:fs';
import { connect } from 'node:net';
import { join } from 'node:path';
import { expect, onTestFinished, test } from 'vitest';
import { startOidcProvider } from '../../support/protocols/oidc-provider.ts';
import {
  ACCOUNTS,
  admitByProvider,
  exchange,
  isEchoed,
  offerEcho,
  playBrowser,
} from '../laptop-steps.ts';
import { figure, NETWORK, type Program, until } from '../program.ts';
import { Hosts, READY_MS } from '../started-nodes.ts';

const [ECHO, WIKI, XRAY, ALL, TIMED] = [28_461, 28_462, 28_463, 28_464, 28_466];
const MEMORY_MIB_MAX = 80;
/** Of CPU time, since a busy machine stretches the real one. */
const START_MS_MAX = 1_000;

function residentMib({ child }: Program): number {
  const [, kib] = /VmRSS:\s+(\d+)/.exec(readFileSync(`/proc/${child.pid}/status`, 'utf8')) ?? [];
  return Number(kib) / 1024;
}

function cpuMs({ child }: Program): number {
  const fields = readFileSync(`/proc/${child.pid}/stat`, 'utf8').split(') ')[1]?.split(' ') ?? [];
  return (Number(fields[11]) + Number(fields[12])) * 10;
}

test('people call from a laptop until their sessions end', { timeout: 600_000 }, async () => {
  const hosts = new Hosts();
  const provider = await startOidcProvider(ACCOUNTS);
  onTestFinished(async () => {
    await Promise.all([hosts.close(), provider.close()]);
  });
  const [hub, clinic] = [hosts.host('hub'), hosts.host('clinic')];
  const laptop = hosts.host('laptop', ['env', 'MOBIUS_LOGIN_DIR=state', 'BROWSER=true']);
  await hub.start(`-datacenter=hq -address=${NETWORK}.92.1 -wan-address=${NETWORK}.92.1:8443`);
  await clinic.start(
    `-join=${await hub.output('federation invite -untrusted clinic')} -address=${NETWORK}.93.1`,
  );
  await offerEcho(hub, ECHO);
  await admitByProvider(hub, provider);
  const invitation = await hub.output('people invite -for=1h -allow=wiki bob');
  await clinic.output(`expose -allow=guest:bob@hq xray ${ECHO}`);
  const [login = ''] = /login \S+/.exec(invitation) ?? [];

  expect(await laptop.output(login)).toContain('Logged in at hq as bob');
  const state = join(laptop.folder, 'state');
  expect(readdirSync(state)).toEqual(['hubs.json', 'session.json']);
  for (const path of [state, ...readdirSync(state).map((name) => join(state, name))])
    expect(statSync(path).mode & 0o077, path).toBe(0);

  const ports = [`wiki ${WIKI}`, `xray.clinic ${XRAY}`, `-all ${ALL}`].map((words) =>
    laptop.background(`reach ${words}`),
  );
  for (const port of [WIKI, XRAY]) await until(`a call of ${port}`, READY_MS, () => isEchoed(port));
  const names = await fetch(`http://localhost:${ALL}/`);
  expect(await names.text()).toBe('xray.clinic\nwiki.hq\n');
  if (process.platform === 'linux') {
    const [beganMs, timed] = [performance.now(), laptop.background(`reach wiki ${TIMED}`)];
    await until('the first call', READY_MS, () => isEchoed(TIMED));
    const [tookMs, usedMs] = [Math.round(performance.now() - beganMs), cpuMs(timed)];
    ports.push(timed);
    const sizes = ports.map(residentMib);
    figure(
      `reach: a first call after ${tookMs} ms, ${usedMs} ms of CPU; ${sizes.map(Math.round).join(', ')} MiB`,
    );
    expect(usedMs).toBeLessThan(START_MS_MAX);
    // The garbage of the start is returned after some seconds.
    const largest = () => Math.max(...ports.map(residentMib));
    await expect.poll(largest).toBeLessThan(MEMORY_MIB_MAX);
    figure(`reach: at most ${largest().toFixed(1)} MiB once it has started`);
  }
  const large = randomBytes(8 * 1024 * 1024);
  const digestOf = (bytes: Buffer) => createHash('sha256').update(bytes).digest('hex');
  expect(digestOf(await exchange(XRAY, large))).toBe(digestOf(large));
  expect(await laptop.run('reach -stdio xray.clinic', 'ping')).toEqual({
    code: 0,
    stdout: 'ping',
    stderr: '',
  });
  expect(await laptop.output('catalog datacenters')).toBe('hq');
  expect(await hub.output('calls -service=wiki')).toContain('guest:bob');

  const open = connect(XRAY, '127.0.0.1').on('error', () => {});
  open.write('ping');
  await new Promise((resolve) => open.once('data', resolve));
  await hub.output('people remove bob');
  await until('the end of the call', 5_000, () => open.destroyed);
  await until('the end of the ports', READY_MS, () =>
    ports.every(({ child }) => child.exitCode === 1),
  );
  for (const { lines } of ports)
    expect(lines.join('\n')).toContain('The session of bob at hq has ended.');

  const atProvider = laptop.background(`login ${NETWORK}.92.1`);
  await playBrowser(() => atProvider.lines.join('\n'), 'ann');
  await until('the login', READY_MS, () => atProvider.child.exitCode !== null);
  expect(atProvider.lines.join('\n')).toContain('Logged in at hq as ann@example.com, in it, until');
  expect((await laptop.run('reach -stdio wiki', 'ping')).stdout).toBe('ping');
  const refused = await laptop.run('reach -stdio xray.clinic');
  expect(refused.stderr).toBe(
    'There is no service xray.clinic that person:ann@example.com may call.\n',
  );
  expect(await laptop.output('logout')).toContain('Logged ann@example.com out of hq.');
  expect(await hub.output('people')).not.toContain('ann');
  expect(readdirSync(state)).toEqual(['hubs.json']);
});
