/** Goal: `keyring` has the same output as recorded from Consul 1.9.1, for the same responses. */

import http from 'node:http';
import type { AddressInfo } from 'node:net';
import { afterEach, beforeEach, expect, test } from 'vitest';
import { keyringCommand } from '../../src/cli/commands/keyring.ts';
import { runCommandLine } from '../../src/cli/run.ts';
import { createMemoryDisk } from '../../src/world/memory-disk.ts';
import { createMemoryTerminal, readRecordedRun } from '../support/agents/terminal.ts';

const KEY = 'pUqJrVyVRj5jsiYEkM/tFQYfWyJIv4s3XkvDwy7Cu5s=';
let server: http.Server;
let asked: string[];
let answer: { status: number; body: string };
/** The answer to a list, if it differs from that to a change. */
let listed: readonly object[] | undefined;

beforeEach(async () => {
  listed = undefined;
  asked = [];
  server = http.createServer(async (request, response) => {
    let body = '';
    for await (const chunk of request) body += chunk;
    asked.push(`${request.method} ${request.url} ${body}`.trim());
    if (listed && request.method === 'GET') return void response.end(JSON.stringify(listed));
    response.writeHead(answer.status);
    response.end(answer.body);
  });
  await new Promise<void>((resolve) => server.listen(0, '127.0.0.1', resolve));
});

afterEach(() => {
  server.closeAllConnections();
  server.close();
});

async function run(...args: string[]) {
  const { port } = server.address() as AddressInfo;
  const terminal = createMemoryTerminal({ CONSUL_HTTP_ADDR: `127.0.0.1:${port}` });
  const command = keyringCommand(createMemoryDisk());
  const exit = await runCommandLine('mobius', [command], ['keyring', ...args], terminal);
  return { exit, stdout: terminal.stdout(), stderr: terminal.stderr() };
}

const pool = (datacenter: string, wan: boolean, nodes: number) => ({
  WAN: wan,
  Datacenter: datacenter,
  Segment: '',
  Keys: { [KEY]: nodes },
  PrimaryKeys: { [KEY]: nodes },
  NumNodes: nodes,
});

test('lists the keys of all pools', async () => {
  const pools = [pool('dc1', true, 2), pool('dc1', false, 2), pool('dc2', false, 1)];
  answer = { status: 200, body: JSON.stringify(pools) };
  const { exit, stdout, stderr } = readRecordedRun('keyring-list');
  expect(await run('-list')).toEqual({ exit, stdout, stderr });
  expect(asked).toEqual(['GET /v1/operator/keyring']);
});

test('changes keys, and prints the responses of the members', async () => {
  answer = { status: 200, body: '' };
  const installed = readRecordedRun('keyring-install');
  expect(await run('-install', KEY, '-relay-factor=2')).toMatchObject({
    exit: installed.exit,
    stdout: installed.stdout,
  });
  const refused = readRecordedRun('keyring-remove-primary');
  const body = /500 \(([\s\S]*)\)\n$/.exec(refused.stderr)?.[1] ?? '';
  answer = { status: 500, body };
  listed = [pool('dc1', false, 2)];
  const { exit, stdout, stderr } = refused;
  expect(await run('-remove', KEY)).toEqual({ exit, stdout, stderr });
  expect(asked).toEqual([
    'GET /v1/operator/keyring?relay-factor=2',
    `POST /v1/operator/keyring?relay-factor=2 {"Key":"${KEY}"}`,
    'GET /v1/operator/keyring',
    `DELETE /v1/operator/keyring {"Key":"${KEY}"}`,
  ]);
});

test('reports that all members that answered have changed, though one did not', async () => {
  answer = {
    status: 500,
    body: '1 error occurred:\n\t* WAN error: 6/7 nodes reported success\n\n',
  };
  const { exit, stderr } = await run('-install', KEY);
  expect(exit).toBe(1);
  expect(stderr).toContain('6/7 nodes reported success');
  expect(stderr).toContain('The members that answered have made the change.');
  expect((await run('-list')).stderr).not.toContain('have made the change');
});

test.each([
  ['-use', { Keys: { [KEY]: 2 } }, '1 of 3 members of dc2 (LAN) lack this key'],
  ['-remove', { PrimaryKeys: { [KEY]: 1 } }, '1 of 3 members of dc2 (LAN) still encrypt with'],
  ['-use', undefined, 'Not checked: whether -install has reached all members'],
  ['-remove', undefined, 'Not checked: whether -use has reached all members'],
])('%s after an incomplete step (%j) needs -force', async (flag, keys, text) => {
  listed = keys && [{ ...pool('dc2', false, 3), ...keys }];
  answer = { status: 500, body: '2/3 nodes reported success' };
  const { exit, stderr } = await run(flag, KEY);
  expect([exit, asked]).toEqual([1, ['GET /v1/operator/keyring']]);
  expect(stderr).toContain(text);
  expect(stderr).not.toContain('have made the change');
  answer = { status: 200, body: '[]' };
  expect(await run('-force', flag, KEY)).toMatchObject({ exit: 0 });
  expect(asked.at(-1)).toContain(KEY);
});

test('rejects invalid operations before it sends a request', async () => {
  expect(await run()).toMatchObject({ exit: 1 });
  expect(await run('-list', '-use', KEY)).toMatchObject({
    exit: 1,
    stderr: 'Only a single action is allowed\n',
  });
  expect(await run('-use', KEY, '-local-only')).toMatchObject({
    stderr: 'Error validating local-only: local-only can only be set for list requests\n',
  });
  expect(await run('-list', '-relay-factor', '6')).toMatchObject({
    stderr: 'Error parsing relay factor: Relay factor must be in range: [0, 5]\n',
  });
  expect(asked).toEqual([]);
});
