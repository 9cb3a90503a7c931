/** Goal: a script can give `-yes` to each command that changes the federation. */

import { expect, test } from 'vitest';
import { federationChangeCommands } from '../../src/cli/commands/federation-change.ts';
import { createSimulation } from '../../src/world/simulated/simulation.ts';
import { runLine } from '../support/agents/terminal.ts';

test.each(['promote', 'remove', 'admit'])('federation %s takes -yes', async (verb) => {
  const { world } = createSimulation({ seed: 1 }).host({ name: 'operator', addresses: [] });
  const { stderr } = await runLine(federationChangeCommands(world), `federation ${verb} -yes`, {});
  expect(stderr).toContain('Name one datacenter.');
});
