/** Goal: an Envoy whose token is deleted during its stream loses its listeners, and gets nothing more. */

import { expect, it } from 'vitest';
import { LISTENER_TYPE } from '../../../src/mesh/xds/envoy.ts';
import { createSimulation } from '../../../src/world/simulated/simulation.ts';
import { startMeshAgent } from '../../support/agents/mesh-agents.ts';
import { SimulatedEnvoy } from '../../support/mesh/simulated-envoy.ts';

const ACLS = `acl {
  enabled = true
  default_policy = "deny"
  tokens { initial_management = "root", default = "root" }
}`;

it.each(['changes', 'whole state'] as const)('ends a stream of the form "%s"', async (form) => {
  const simulation = createSimulation({ seed: 1 });
  const agent = await startMeshAgent(simulation, 1, ACLS);
  const register = async (Upstreams: readonly object[]): Promise<void> => {
    const Connect = { SidecarService: { Proxy: { Upstreams } } };
    await agent.write('agent/service/register', { Name: 'web', Port: 80, Connect });
    await simulation.run(3_000);
  };
  const start = async () => {
    const rights = { ServiceIdentities: [{ ServiceName: 'web' }] };
    const { SecretID, AccessorID } = JSON.parse((await agent.ask('PUT', 'acl/token', rights)).text);
    const envoy = new SimulatedEnvoy(await agent.connect(), 'web-sidecar-proxy', form, SecretID);
    return { envoy, AccessorID };
  };
  const [deleted, kept] = [await start(), await start()];
  await register([]);
  await agent.write(`acl/token/${deleted.AccessorID}`, undefined, 'DELETE');
  await simulation.run(3_000);
  expect(deleted.envoy.has.get(LISTENER_TYPE)?.size).toBe(0);
  await register([{ DestinationName: 'api', LocalBindPort: 9191 }]);
  const seen = [deleted, kept].map(({ envoy }) => [
    envoy.has.get(LISTENER_TYPE)?.size,
    envoy.status?.code,
  ]);
  expect(seen).toEqual([
    [0, 'Unauthenticated'],
    [2, undefined],
  ]);
});
