/** Goal: without an agent, commands fail with the texts of Consul 1.9.1, which scripts look for. */

import { expect, it } from 'vitest';
import { clusterCommands } from '../../src/cli/commands/cluster.ts';
import { connectEnvoyCommand } from '../../src/cli/commands/connect-envoy.ts';
import { debugCommand } from '../../src/cli/commands/debug.ts';
import { intentionCommands } from '../../src/cli/commands/intention.ts';
import { kvCommands } from '../../src/cli/commands/kv.ts';
import { monitorCommand } from '../../src/cli/commands/monitor.ts';
import { serviceCommands } from '../../src/cli/commands/services.ts';
import { watchCommand } from '../../src/cli/commands/watch.ts';
import { createNodeWorld } from '../../src/world/node/node-world.ts';
import { runLine } from '../support/agents/terminal.ts';

const world = createNodeWorld();
const ignore = (): void => {};
const commands = [
  ...clusterCommands(world.disk),
  ...intentionCommands(world.disk),
  ...kvCommands(world.disk),
  ...serviceCommands(world, 'host1'),
  connectEnvoyCommand(world),
  debugCommand(world, ignore),
  monitorCommand(world.disk, ignore),
  watchCommand(world, ignore),
];
const run = (line: string) => runLine(commands, line, { CONSUL_HTTP_ADDR: '127.0.0.1:1' });

it.each([
  ['connect envoy -bootstrap -sidecar-for x', '==> Failed looking up sidecar proxy info for x'],
  ['debug', '==> Capture validation failed: error querying target agent'],
  ['event -name=x', 'Error querying Consul agent'],
  ['kv delete a', 'Error deleting key a'],
  ['kv delete -recurse a/', 'Error! Did not delete prefix a/'],
  ['maint', 'Error querying Consul agent'],
  ['monitor', 'Error starting monitor'],
  ['watch -type=nodes', 'Error querying Consul agent'],
])('%s', async (line, text) => {
  const { exit, stdout, stderr } = await run(line);
  expect([exit, stdout]).toEqual([1, '']);
  expect(stderr.startsWith(`${text}: `), stderr).toBe(true);
  expect(stderr).toMatch(/"http:\/\/127\.0\.0\.1:1\/v1\/.*": dial tcp .* connection refused$/m);
  expect(stderr).toMatch(/\nNo agent runs there\. Start one with "mobius start"/);
});

it('has a separate exit code for invalid flags where 1 has another meaning', async () => {
  expect((await run('intention check -x a b')).exit).toBe(2);
  expect((await run('intention get -x a b')).exit).toBe(1);
  expect((await run('connect envoy')).stderr).toMatch(/^==> No proxy ID specified/);
});
