/** Goal: the operator commands have the same output as recorded from Consul 1.9.1. */

import { once } from 'node:events';
import { createServer } from 'node:http';
import type { AddressInfo } from 'node:net';
import { afterAll, beforeAll, expect, it } from 'vitest';
import { operatorCommands } from '../../src/cli/commands/operator.ts';
import { runCommandLine } from '../../src/cli/run.ts';
import { createMemoryDisk } from '../../src/world/memory-disk.ts';
import { type BoxedServer, startBoxedServer } from '../replay/in-process.ts';
import {
  createMemoryTerminal,
  readRecordedRun,
  withoutAdvice,
} from '../support/agents/terminal.ts';

let server: BoxedServer;
beforeAll(async () => {
  server = await startBoxedServer();
});
afterAll(() => server.close());

/** Replaces ports and log indexes, which differ in each run. */
function ofAnyRun(text: string): string {
  return text
    .replaceAll(/127\.0\.0\.1:\d{2,}/g, '127.0.0.1:<port>  ')
    .replaceAll(/127\.0\.0\.1:<port> +/g, '127.0.0.1:<port> ')
    .replaceAll(/(Address +)State/g, 'Address State')
    .replaceAll(/(Last ?(?:Term|Index)"?: +)\d+/g, '$1<n>')
    .replaceAll(/("StableSince": )"[^"]*"/g, '$1"<time>"');
}

it.each([
  'operator-raft-list-peers',
  'operator-raft-list-peers-stale',
  'operator-raft-remove-peer-missing',
  'operator-raft-remove-peer-no-args',
  'operator-autopilot-get-config',
  'operator-autopilot-set-config',
  'operator-autopilot-state',
  'operator-autopilot-state-json',
])('%s', async (name) => {
  const recorded = readRecordedRun(name);
  const terminal = createMemoryTerminal({ CONSUL_HTTP_ADDR: server.target.baseUrl });
  const args = recorded.command.split(' ').slice(1);
  const code = await runCommandLine('consul', operatorCommands(createMemoryDisk()), args, terminal);
  expect(code).toBe(recorded.exit);
  expect(ofAnyRun(terminal.stdout())).toBe(ofAnyRun(recorded.stdout));
  expect(withoutAdvice(terminal.stderr()).trimEnd()).toBe(recorded.stderr.trimEnd());
});

it('autopilot state says why a server cannot vote, also for an obstacle of a later release', async () => {
  const Servers = { a: { Obstacle: 'disk-failing' }, b: {}, c: { Obstacle: 'new-kind' } };
  const agent = createServer((_, answer) => answer.end(JSON.stringify({ Servers, Voters: [] })));
  await once(agent.listen(0, '127.0.0.1'), 'listening');
  const { port } = agent.address() as AddressInfo;
  const terminal = createMemoryTerminal({ CONSUL_HTTP_ADDR: `127.0.0.1:${port}` });
  const args = ['operator', 'autopilot', 'state'];
  await runCommandLine('mobius', operatorCommands(createMemoryDisk()), args, terminal);
  agent.close();
  expect(terminal.stdout().match(/Cannot Vote:.*/g)).toEqual([
    expect.stringMatching(/^Cannot Vote: +its disk refuses writes\. Free space/),
    'Cannot Vote:     new-kind',
  ]);
});
