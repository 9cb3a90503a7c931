/** Goal: the first token is created once, and again only with access to the disk of the leader. */

import { expect, test } from 'vitest';
import { createMemoryLog } from '../../src/world/log/log.ts';
import { createSimulation } from '../../src/world/simulated/simulation.ts';
import { answerOf } from '../support/acl/acl-agent.ts';
import { startSimulatedAgent } from '../support/agents/simulated-agent.ts';

const CHOSEN = '5ec2e700-0000-4000-8000-000000000001';
const OTHER = '5ec2e700-0000-4000-8000-000000000002';
const RESET_FILE = '/data/acl-bootstrap-reset';
const CONFIG = `
  server = true
  bootstrap = true
  node_name = "one"
  data_dir = "/data"
  bind_addr = "10.0.0.1"
  ports { http = -1, dns = -1 }
  acl { enabled = true, default_policy = "deny" }
`;

test('the first token may have a chosen secret', async () => {
  const simulation = createSimulation({ seed: 1 });
  const { world } = simulation.host({ name: 'one', addresses: ['10.0.0.1'] });
  const agent = await simulation.settle(startSimulatedAgent(world, createMemoryLog(), [CONFIG]));
  await simulation.run(5_000);
  const bootstrap = async (BootstrapSecret?: string): Promise<string> => {
    const asked = BootstrapSecret === undefined ? {} : { body: { BootstrapSecret } };
    const answer = answerOf(agent, 'PUT', '/v1/acl/bootstrap', asked);
    const { status, text } = await simulation.settle(answer);
    return `${status} ${status === 200 ? JSON.parse(text).SecretID : text}`;
  };
  const permit = (index: string) =>
    simulation.settle(world.disk.writeFileAtomic(RESET_FILE, Buffer.from(index)));

  expect(await bootstrap(CHOSEN)).toBe(`200 ${CHOSEN}`);
  const refused = await bootstrap(OTHER);
  expect(refused).toMatch(
    /^403 Permission denied: ACL bootstrap no longer allowed \(reset index: /,
  );
  await permit('1');
  expect(await bootstrap(OTHER)).toMatch(/^500 Invalid bootstrap reset index \(specified 1, /);
  await permit(/index: (\d+)/.exec(refused)?.[1] ?? '');
  expect(await bootstrap('short')).toBe('500 uuid string is wrong length');
  expect(await bootstrap(CHOSEN)).toMatch(/^500 Provided token cannot be used because/);
  expect(await bootstrap()).toMatch(/^200 [\da-f-]{36}$/);
  expect(await bootstrap()).toMatch(/^403 /);
  await simulation.settle(agent.root.shutdown());
});
