// The last release without limits stores the records that have frozen, ended and blinded its servers.
// This release opens its data directory with a heap of 256 MB: all records are whole, their states
// still change, and no request takes the server a second of CPU time.

import { expect, onTestFinished, test } from 'vitest';
import { cpuNs } from '../../bench/gossip/usage.ts';
import { programOf } from '../earlier-builds.ts';
import { figure, NETWORK, until } from '../program.ts';
import { Hosts, READY_MS } from '../started-nodes.ts';

const ADDRESS = `${NETWORK}.90.1`;
const PLACE = `-datacenter=hub -node=hub-1 -address=${ADDRESS} -wan-address=${ADDRESS}:8443`;
const SMALL_HEAP = ['env', 'NODE_OPTIONS=--max-old-space-size=256'];

const WORD = 'w'.repeat(400_000);
const ESCAPED = '<'.repeat(400_000);
const KEY = `kv/${'k'.repeat(100_000)}`;
const deep = (item: number): object =>
  JSON.parse(`{"a":${'['.repeat(400)}${Array(100_000).fill(item)}${']'.repeat(400)}}`);

const STORED = [
  'agent/services',
  'catalog/node-services/far',
  'health/node/far',
  'health/checks/web',
  'config/proxy-defaults/global',
  'acl/policy/name/long',
  KEY,
];
const REPORTS = [
  'overview',
  'federation/status',
  'federation/changes',
  'federation/metrics',
  'history?limit=10000&all',
  'history?kind=service&values',
  'catalog/connect/deep?pretty',
];

test('a data directory with records beyond the limits', async () => {
  const hosts = new Hosts();
  onTestFinished(() => hosts.close());
  const earlier = hosts.host('hub', [], [process.execPath, programOf('dff5078a')]);
  const before = await earlier.start(PLACE);
  const headers = { 'X-Consul-Token': earlier.managementToken() };
  const ask = async (method: string, path: string, body?: object) => {
    const request = { method, headers, ...(body && { body: JSON.stringify(body) }) };
    const answer = await fetch(`http://${ADDRESS}:8500/v1/${path}`, request);
    return { status: answer.status, text: await answer.text() };
  };
  const call = async (method: string, path: string, body?: object): Promise<string> => {
    const { status, text } = await ask(method, path, body);
    expect(status, `${path.slice(0, 60)}: ${text.slice(0, 200)}`).toBe(200);
    return text;
  };
  const put = (path: string, body?: object) => call('PUT', path, body);
  const untilCheckIs = (status: string) =>
    until(`the check is ${status}`, READY_MS, async () =>
      (await call('GET', 'health/checks/web')).includes(`"Status":"${status}"`),
    );

  const far = { Node: 'far', Address: '127.0.0.9' };
  for (let at = 0; at < 34; at++) {
    for (const Status of ['passing', 'critical', 'passing']) {
      await put('catalog/register', {
        ...far,
        Check: { CheckID: `c${at}`, Name: ESCAPED, Status },
      });
    }
    await put('catalog/deregister', { Node: 'far', CheckID: `c${at}` });
  }
  for (let at = 0; at < 50; at++) {
    const Service = { ID: `s${at}`, Service: at === 0 ? WORD : `s${at}` };
    const Check = { CheckID: `s${at}`, ServiceID: `s${at}`, Name: WORD, Status: 'critical' };
    await put('catalog/register', { ...far, Service, Check });
  }
  for (const item of [1, 2, 3]) {
    const sidecar = { Proxy: { Config: deep(item) } };
    await put('agent/service/register', {
      Name: 'deep',
      Port: 81,
      Connect: { SidecarService: sidecar },
    });
  }
  const web = { Name: 'web', Check: { CheckID: 'word', Name: WORD, TTL: '1h' } };
  await put('agent/service/register', web);
  await put('config', { Kind: 'proxy-defaults', Name: 'global', Config: { [WORD]: 1 } });
  await put('acl/policy', { Name: 'long', Description: ESCAPED });
  await put(KEY, {});
  await untilCheckIs('critical');
  await until('the sidecar has the defaults', READY_MS, async () =>
    (await call('GET', 'catalog/connect/deep')).includes(WORD),
  );
  const stored: string[] = [];
  for (const path of STORED) stored.push(await call('GET', path));
  before.child.kill('SIGTERM');
  await before.ended;

  const present = hosts.host('hub', SMALL_HEAP);
  const { child } = await present.start('');
  let slowestMs = 0;
  const timed = async <T>(what: string, work: () => Promise<T>): Promise<T> => {
    const beganNs = cpuNs(child.pid ?? 0);
    const result = await work();
    const ms = Math.round((cpuNs(child.pid ?? 0) - beganNs) / 1e6);
    slowestMs = Math.max(slowestMs, ms);
    expect.soft(ms, `the CPU time of ${what.slice(0, 60)}`).toBeLessThan(1_000);
    return result;
  };
  const read = (path: string) => timed(path, () => call('GET', path));
  await untilCheckIs('critical');
  // The agent writes its own checks again after a start, which changes their indexes. Its upgraded
  // gateway announces one more ability.
  const plain = (text = '') =>
    text.replaceAll(/"(Create|Modify)Index":\d+|"mobius-site-tunnels":"1",/g, '');
  for (const [at, path] of STORED.entries()) {
    expect.soft(plain(await read(path)) === plain(stored[at]), path.slice(0, 60)).toBe(true);
  }

  await put('agent/check/pass/word');
  await untilCheckIs('passing');
  await until('the change is listed', READY_MS, async () =>
    (await read('federation/changes')).includes('of web on hub-1 is passing.'),
  );
  for (const path of REPORTS) await read(path);
  const status = await present.run('status -data-dir=mobius-data');
  expect(status.stdout).toContain('… (400000 characters)');
  expect(status.stdout).not.toContain('does not report');
  expect(status.stdout.length).toBeLessThan(200_000);
  const history = await present.output('history -data-dir=mobius-data');
  // Its lines are wrapped.
  expect(history.replace(/\s+/g, ' ')).toContain('… (400000 characters)');

  expect(await ask('PUT', 'agent/service/register', web)).toEqual({
    status: 400,
    text: 'Check.Name is too long: it has 400000 characters, and may have at most 1024',
  });
  await put('agent/service/deregister/web');
  await put('catalog/deregister', { Node: 'far' });
  await call('DELETE', KEY);
  expect((await ask('GET', KEY)).status).toBe(404);
  expect(child.exitCode).toBeNull();
  figure(`the slowest read of oversize records took ${slowestMs} ms of CPU time`);
});
