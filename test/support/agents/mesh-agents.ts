/** Whole servers with a mesh and a port for proxies, one in each datacenter, in a simulated world. */

// Agents load these when they need them; simulated time would not wait for that.
import '../../../actors/mesh/proxy-streams.ts';
import '../../../actors/mesh/served-proxies.ts';
import { expect } from 'vitest';
import type { RunningAgent } from '../../../actors/assembly/start.ts';
import { createMemoryLog } from '../../../src/world/log/log.ts';
import type { Simulation } from '../../../src/world/simulated/simulation.ts';
import { answerOf } from '../acl/acl-agent.ts';
import { startSimulatedAgent } from './simulated-agent.ts';

export type MeshAgent = Awaited<ReturnType<typeof startMeshAgent>>;

/** The server of `dc<number>`; dc1 is the primary, and must be started first. */
export async function startMeshAgent(
  simulation: Simulation,
  number = 1,
  settings = '',
  files: Readonly<Record<string, string>> = {},
) {
  const address = `10.0.0.${number}`;
  const { world } = simulation.host({ name: `s${number}`, addresses: [address] });
  for (const [path, text] of Object.entries(files)) {
    await simulation.settle(world.disk.writeFileAtomic(path, Buffer.from(text)));
  }
  const log = createMemoryLog();
  const config = `
    server = true
    bootstrap = true
    node_name = "s${number}"
    datacenter = "dc${number}"
    primary_datacenter = "dc1"
    data_dir = "/data"
    bind_addr = "${address}"
    client_addr = "${address}"
    retry_join_wan = [${number === 1 ? '' : '"10.0.0.1"'}]
    ports { http = -1, dns = -1, grpc = 8502 }
    connect { enabled = true }
  `;
  const running: RunningAgent = await simulation.settle(
    startSimulatedAgent(world, log, [config, settings]),
  );
  await simulation.run(10_000);
  const ask = (method: string, path: string, body?: unknown) =>
    simulation.settle(answerOf(running, method, `/v1/${path}`, { body }));
  return {
    running,
    world,
    log,
    ask,
    async write(path: string, body?: unknown, method = 'PUT'): Promise<void> {
      const { status, text } = await ask(method, path, body);
      expect(status, `${path}: ${text}`).toBe(200);
    },
    /** A connection to the port for proxies. */
    async connect() {
      const { network } = world;
      const to = { host: address, port: 8502, timeoutMs: 1_000 };
      return simulation.settle(network.connectTcp(to).then((one) => network.http2Client(one)));
    },
  };
}
