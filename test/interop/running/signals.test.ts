// SIGUSR1 ends no command and opens no debugger. An agent prints its metrics, Envoy gets the signal.

import { afterAll, beforeAll, expect, test } from 'vitest';
import {
  endAll,
  leads,
  removeFolder,
  serverConfig,
  start,
  url,
  withConfig,
} from '../lone-server.ts';
import { envoyPeer, pathOr } from '../peers/find.ts';
import { NETWORK, type Program, pause, until } from '../program.ts';

const envoy = pathOr('SIGUSR1 for Envoy', envoyPeer());
const ADDRESS = `${NETWORK}.9.1`;
const API = `-http-addr=${ADDRESS}:8500`;
const LIMIT_MS = 30_000;

let agent: Program;

beforeAll(async () => {
  agent = start(withConfig(serverConfig(1, { connect: { enabled: true }, ports: { grpc: 8502 } })));
  await leads(1);
  const web = { Name: 'web', Port: 8080, Connect: { SidecarService: { Address: ADDRESS } } };
  await fetch(url(1, '/v1/agent/service/register'), { method: 'PUT', body: JSON.stringify(web) });
}, LIMIT_MS);

afterAll(async () => {
  await endAll();
  removeFolder();
});

function prints({ lines }: Program, pattern: RegExp): Promise<void> {
  return until(`a line ${pattern}`, LIMIT_MS, () => lines.some((line) => pattern.test(line)));
}

async function survivesSignal({ child, lines }: Program): Promise<void> {
  child.kill('SIGUSR1');
  // The program must neither end nor open a debugger in this time.
  await pause(500);
  expect(lines.filter((line) => /Debugger listening|Starting inspector/.test(line))).toEqual([]);
  expect([child.exitCode, child.signalCode]).toEqual([null, null]);
}

test('an agent prints its metrics', async () => {
  await survivesSignal(agent);
  await prints(agent, /^\[.* UTC\]\[G\] 'consul\..*': \d+\.\d{3}$/);
});

test.each([
  ['watch', [API, '-type=nodes', 'echo', 'started']],
  ['lock', [API, 'held', 'echo started; while kill -0 $PPID; do sleep 1; done']],
  ['connect', ['proxy', API, '-service=web', `-listen=${ADDRESS}:9999`, '-service-addr=:8080']],
])('%s goes on', async (word, args) => {
  const program = start([word, ...args]);
  await prints(program, /started|listen/i);
  await survivesSignal(program);
});

test.skipIf(envoy === null)('Envoy opens its logs again', async () => {
  const places = [`-grpc-addr=${ADDRESS}:8502`, `-admin-bind=${ADDRESS}:19000`];
  const args = ['connect', 'envoy', API, '-sidecar-for=web', `-envoy-binary=${envoy}`, ...places];
  const program = start(args);
  await prints(program, /starting main dispatch loop/);
  await survivesSignal(program);
  await prints(program, /caught SIGUSR1/);
});
