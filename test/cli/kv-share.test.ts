/** What `kv shares` says about the answers of an agent. */

import { expect, test } from 'vitest';
import type { CommandClient } from '../../src/cli/command.ts';
import { kvShareCommands } from '../../src/cli/commands/kv-share.ts';
import { runCommandLine } from '../../src/cli/run.ts';
import type { KeyShareStatus } from '../../src/model/kv/key-share.ts';
import { createSimulation } from '../../src/world/simulated/simulation.ts';
import { createMemoryTerminal } from '../support/agents/terminal.ts';

async function run(line: string, Shared: readonly KeyShareStatus[], Allow = true) {
  const request: CommandClient['request'] = async ({ path }) => {
    const answer = path.includes('authorize')
      ? [{ Allow }]
      : { Datacenter: 'hub', Shared, Received: [] };
    return { status: 200, headers: {}, body: Buffer.from(JSON.stringify(answer)) };
  };
  const terminal = {
    ...createMemoryTerminal({ CONSUL_HTTP_ADDR: '10.0.0.1:8500', CONSUL_HTTP_TOKEN: 'token' }),
    connect: () => ({ request, close: () => {} }) as CommandClient,
  };
  const simulation = createSimulation({ seed: 1 });
  const { world } = simulation.host({ name: 'host', addresses: ['10.0.0.1'] });
  const running = runCommandLine('mobius', kvShareCommands(world), line.split(' '), terminal);
  expect(await simulation.settle(running)).toBe(0);
  return [terminal.stdout(), terminal.stderr()];
}

test('only a token that may read all keys is told that nothing is shared', async () => {
  expect(await run('kv shares', [])).toEqual(['hub shares no keys, and gets none.\n', '']);
  expect(await run('kv shares', [], false)).toEqual([
    '',
    expect.stringContaining('ACLs may have emptied this list: the token may not read all keys.'),
  ]);
});
