/** Goal: with `-format=json`, standard output is only JSON, and a silent datacenter is never empty. */

import { createServer } from 'node:http';
import type { AddressInfo } from 'node:net';
import { afterAll, beforeAll, expect, it } from 'vitest';
import { federationChangeCommands } from '../../src/cli/commands/federation-change.ts';
import { intentionCommands } from '../../src/cli/commands/intention.ts';
import { kvCommands } from '../../src/cli/commands/kv.ts';
import { topCommand } from '../../src/cli/commands/top.ts';
import { runCommandLine } from '../../src/cli/run.ts';
import { Load, LoadRow } from '../../src/model/cluster/load.ts';
import { ChangePlan } from '../../src/model/federation/federation-change.ts';
import { createMemoryDisk } from '../../src/world/memory-disk.ts';
import { nodeClock } from '../../src/world/node/clock.ts';
import type { World } from '../../src/world/world.ts';
import { createMemoryTerminal } from '../support/agents/terminal.ts';

/** By path: the status and the body. */
let answers: Record<string, readonly [number, unknown]> = {};
let asked = 0;
const server = createServer((request, response) => {
  asked += 1;
  const [status, body] = answers[request.url?.split('?')[0] ?? ''] ?? [404, ''];
  response.writeHead(status).end(typeof body === 'string' ? body : JSON.stringify(body));
});

beforeAll(() => new Promise<void>((resolve) => server.listen(0, '127.0.0.1', resolve)));
afterAll(() => void server.close());

async function run(line: string) {
  const world = { disk: createMemoryDisk(), clock: nodeClock };
  const CONSUL_HTTP_ADDR = `127.0.0.1:${(server.address() as AddressInfo).port}`;
  const terminal = createMemoryTerminal({ CONSUL_HTTP_ADDR });
  const commands = [
    ...[...kvCommands(world.disk), ...intentionCommands(world.disk), topCommand(world)],
    ...federationChangeCommands(world as unknown as World),
  ];
  const exit = await runCommandLine('mobius', commands, line.split(' '), terminal);
  return { exit, out: terminal.stdout(), err: terminal.stderr() };
}

it('tells a datacenter without the key from one that does not answer, and keeps 64 bits', async () => {
  const pair = '{"Key":"a","Value":"MQ==","Flags":18446744073709551615,"ModifyIndex":7}';
  const failed = (name: string, Status: number): string =>
    JSON.stringify({ Datacenter: name, Error: { Status, Message: 'why' } });
  const all = `[{"Datacenter":"east","Value":[${pair}]},${failed('north', 504)},${failed('west', 404)}]`;
  answers = { '/v1/federation/all/kv/a': [200, all] };
  const { exit, out, err } = await run('kv get -datacenter=* -format=json a');
  expect(JSON.parse(out)).toMatchObject([
    { Datacenter: 'east', Value: [{ Key: 'a', Flags: '18446744073709551615', ModifyIndex: 7 }] },
    { Datacenter: 'north', Error: { Status: 504 } },
    { Datacenter: 'west', Value: [] },
  ]);
  expect([exit, err]).toEqual([2, 'No answer from north: why\n']);
  expect((await run('kv get -datacenter=* a')).out).toBe('==> east\na:1\n==> west\n');
});

it('prints only the documented fields, and [] for an empty list', async () => {
  answers = {
    '/v1/connect/intentions': [200, [{ SourceName: 'web', DestinationName: 'db', Hash: 'x' }]],
  };
  const [one] = JSON.parse((await run('intention list -format=json')).out);
  expect(one).toMatchObject({ SourceName: 'web', ID: null });
  expect(one).not.toHaveProperty('Hash');
  answers = { '/v1/connect/intentions': [200, []] };
  expect((await run('intention list -format=json')).out).toBe('[]\n');
});

it('refuses an unknown format before it asks, and not with the code that means "denied"', async () => {
  asked = 0;
  expect(await run('federation remove -yes -format=yaml west')).toMatchObject({ exit: 1, out: '' });
  expect(await run('intention check -format=yaml a b')).toMatchObject({ exit: 2, out: '' });
  expect(asked).toBe(0);
});

it('a change that is refused still prints its outcome, and its text goes to standard error', async () => {
  const plan = ChangePlan.of({ Refusals: ['west is the primary.'] });
  answers = { '/v1/operator/federation/remove': [409, plan] };
  const { exit, out, err } = await run('federation remove -yes -format=json west');
  expect(JSON.parse(out)).toMatchObject({ Done: false, Refusals: ['west is the primary.'] });
  expect([exit, err]).toEqual([1, expect.stringContaining('Nothing was changed')]);
});

it('top shows the largest row by each measure, and names a server that has not answered', async () => {
  const row = (Name: string, RequestsPerSecond: number, BytesPerSecond: number) =>
    LoadRow.of({ Name, RequestsPerSecond, BytesPerSecond });
  const Servers = [
    { Node: 'e1', Seconds: 40, Error: '' },
    { Node: 'e2', Seconds: 0, Error: 'no answer within 3 s' },
  ];
  const Nodes = [row('often', 900, 9), row('second', 800, 8), row('large', 0.1, 5e6)];
  answers = { '/v1/operator/load': [200, Load.of({ Datacenter: 'east', Servers, Nodes })] };
  const { exit, out, err } = await run('top -rows=2');
  expect(out).toMatch(/^east, 1 of 2 servers, last 40 s:.*\noften +900 .*\nlarge +0.10 +5.0 MB/s);
  expect(out).not.toContain('second');
  expect([exit, err]).toEqual([
    2,
    'The load of the server e2 is not known: no answer within 3 s\n',
  ]);
  answers = {};
  expect((await run('top')).err).toContain('runs Consul');
});
