/** Goal: the commands of the Connect CA have the same output as recorded from Consul 1.9.1. */

import http from 'node:http';
import type { AddressInfo } from 'node:net';
import { afterAll, beforeAll, expect, it } from 'vitest';
import { connectCaCommands } from '../../src/cli/commands/connect-ca.ts';
import { runCommandLine } from '../../src/cli/run.ts';
import { createMemoryDisk } from '../../src/world/memory-disk.ts';
import { asRecorded, createMemoryTerminal, readRecordedRun } from '../support/agents/terminal.ts';

const CONFIG = { IntermediateCertTTL: '8760h', LeafCertTTL: '72h', RotationPeriod: '2160h' };
const ANSWER = {
  Provider: 'consul',
  Config: CONFIG,
  State: null,
  ForceWithoutCrossSigning: false,
  CreateIndex: 5,
  ModifyIndex: 5,
};
const FILE = JSON.stringify({ Provider: 'consul', Config: { LeafCertTTL: '71h' } });

const sent: string[] = [];
const agent = http.createServer(async (request, response) => {
  let body = '';
  for await (const chunk of request) body += chunk;
  sent.push(`${request.method} ${request.url} ${body}`.trim());
  response.end(request.method === 'GET' ? JSON.stringify(ANSWER) : '');
});
beforeAll(() => new Promise<void>((resolve) => agent.listen(0, '127.0.0.1', resolve)));
afterAll(() => {
  agent.closeAllConnections();
  agent.close();
});

async function run(args: readonly string[]) {
  const disk = createMemoryDisk();
  await disk.writeFileAtomic('ca.json', Buffer.from(`\uFEFF${FILE}`));
  await disk.writeFileAtomic('cut.json', Buffer.from(FILE.slice(0, 20)));
  const { port } = agent.address() as AddressInfo;
  const terminal = createMemoryTerminal({ CONSUL_HTTP_ADDR: `127.0.0.1:${port}` });
  const exit = await runCommandLine('consul', connectCaCommands(disk), args, terminal);
  return { exit, stdout: terminal.stdout(), stderr: terminal.stderr().trimEnd() };
}

it.each([
  'connect-ca-get-config',
  'connect-ca-set-config',
  'connect-ca-set-config-no-args',
  'connect-ca-set-config-missing-file',
])('%s', async (name) => {
  const { command, exit, stdout, stderr } = readRecordedRun(name);
  const result = await run(command.split(' ').slice(1));
  expect(asRecorded(result)).toEqual({ exit, stdout, stderr: stderr.trimEnd() });
});

it('sends the file, and rejects invalid JSON', async () => {
  sent.length = 0;
  const cut = await run(['connect', 'ca', 'set-config', '-config-file', 'cut.json']);
  expect(cut.stderr).toMatch(/^Error parsing config file: /);
  expect(sent).toEqual([]);
  await run(['connect', 'ca', 'set-config', '-config-file', 'ca.json']);
  expect(sent.filter((one) => !one.startsWith('GET'))).toEqual([
    `PUT /v1/connect/ca/configuration ${FILE}`,
  ]);
});
