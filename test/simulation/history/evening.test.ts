/** Goal: after the steps of the tutorial, `mobius history` retells them, each in one line. */

import { expect, test } from 'vitest';
import { SECOND_MS } from '../../../src/base/time.ts';
import { runCommandLine } from '../../../src/cli/run.ts';
import { tokenDescription } from '../../../src/federation/joining/access.ts';
import type { ACLToken } from '../../../src/model/acl/acl.ts';
import type { History } from '../../../src/model/history/entry.ts';
import { createMemoryTerminal } from '../../support/agents/terminal.ts';
import type { InvitedHost } from '../../support/federation/invited-hosts.ts';
import { useRepeatableSignatures, useSynchronousZlib } from '../../support/world/repeatable.ts';
import { commandClient, commandsIn } from '../everything/simulated/commands.ts';
import { SiteScene } from '../sites/scene.ts';

useRepeatableSignatures();
useSynchronousZlib();

test('each command is one line, with its author and a count of its writes', {
  timeout: 600_000,
}, async () => {
  const scene = await SiteScene.of(1);
  const { hub, simulation, token } = scene;
  const run = async (at: InvitedHost, line: string, code = 0, secret = token) => {
    const terminal = { ...createMemoryTerminal(), connect: () => commandClient(at.client(secret)) };
    const running = runCommandLine('mobius', commandsIn(at.host.world), line.split(' '), terminal);
    const exit = await simulation.settle(running, 300 * SECOND_MS);
    expect([line, exit], terminal.stderr()).toEqual([line, code]);
    await simulation.run(3 * SECOND_MS);
    return terminal.stdout();
  };
  const west = await scene.add(scene.host('west-1', 'gateway'), 'name=west');
  await hub.until(token, '/v1/federation/status', (text) => {
    const { Healthy, Datacenters } = JSON.parse(text);
    return Healthy && Datacenters.length === 2;
  });
  await scene.serve(west, 9090);
  // As in the tutorial, west has no management token, so the command takes that of its data directory.
  const tokens = await scene.json<ACLToken[]>(hub, 'GET', '/v1/acl/tokens');
  const own = tokens.find(
    ({ Description }) => Description === tokenDescription('west', 'replication'),
  );
  await run(
    west,
    'expose -allow=web api 9090',
    0,
    own?.SecretID ?? expect.fail('west has no token'),
  );
  await run(hub, 'reach -as=web api 9191');
  await run(hub, 'kv put greeting hello');
  await run(hub, 'kv put farewell bye');
  await run(hub, 'kv delete -recurse -all');
  await run(hub, 'kv put farewell later');
  const deletion = /greeting: deleted.* (\d+)\.\d$/m.exec(await run(hub, 'history -kind=key'))?.[1];
  await run(hub, `history undo -yes ${deletion}`, 2);
  await run(hub, 'reach -remove 9191');

  const story = await run(hub, 'history -limit=0');
  const lines = story.split('\n');
  expect(lines.filter((line) => line.length > 120 || line.includes('#'))).toEqual([]);
  const said = lines.flatMap(
    (line) => /^\S+ \S+ +\w+ +(command .*?|key .*?)(?: {2}|$)/.exec(line)?.[1] ?? [],
  );
  expect(said).toEqual([
    'command federation invite west',
    'command start -join (on west-1, invited as west)',
    'command expose -allow=web api 9090 (on west-1)',
    'command reach -as=web api 9191 (on hub-1)',
    ...['key greeting: created', 'key farewell: created'],
    ...['key farewell: deleted', 'key greeting: deleted', 'key farewell: created'],
    `command history undo ${deletion}`,
    'command reach -remove 9191 (on hub-1)',
  ]);
  expect(story).toMatch(
    / expose .*a user on a server of west\n +changed 1 intention \(\d+\), 2 ACL objects, 2 services/,
  );
  expect(story).not.toMatch(/(service|check) \S*(api|reach)|intention web|ACL (token|policy)\//);
  expect(await run(hub, 'history -all -limit=0')).toContain('service west-1/api: created');
  expect(await run(hub, 'history -datacenter=west -kind=intention')).toMatch(
    /intention web -> api: created \(allow\) +a user on a server of west, copied from hub +\d+@west\n/,
  );
  const { Entries } = await scene.json<History>(hub, 'GET', '/v1/history?all&limit=1000');
  const copied = Entries.filter(({ By }) => By === 'replication').map(({ Kind }) => Kind);
  expect(Entries.map(({ Name }) => Name)).toContain('west-1/acl-replication');
  expect(new Set(copied)).toEqual(new Set(['acl', 'intention']));
});
