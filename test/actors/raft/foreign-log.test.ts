import { expect, it } from 'vitest';
import { refuseLogOfConsul } from '../../../actors/raft/foreign-log.ts';
import { createMemoryLog } from '../../../src/world/log/log.ts';
import { createNodeWorld } from '../../../src/world/node/node-world.ts';
import { createSimulation } from '../../../src/world/simulated/simulation.ts';
import { startSimulatedAgent } from '../../support/agents/simulated-agent.ts';

function diskWith(...names: readonly string[]) {
  const exists = async (path: string) => names.some((name) => path === `raft/${name}`);
  return { ...createNodeWorld().disk, exists };
}

it.each(['raft.db', 'wal/wal-meta.db'])('refuses a folder with the %s of Consul', async (name) => {
  await expect(refuseLogOfConsul(diskWith(name), 'raft')).rejects.toThrow(
    `raft/${name} is the raft log of Consul`,
  );
});

it('accepts an empty folder, and one in which mobius has run beside the files of Consul', async () => {
  await expect(refuseLogOfConsul(diskWith(), 'raft')).resolves.toBeUndefined();
  await expect(refuseLogOfConsul(diskWith('raft.db', 'vote'), 'raft')).resolves.toBeUndefined();
});

it('a server refuses before it changes anything in the directory of Consul', async () => {
  const simulation = createSimulation({ seed: 1 });
  const { world } = simulation.host({ name: 'one', addresses: ['10.0.0.1'] });
  const leaveFiles = async (): Promise<void> => {
    for (const folder of ['raft', 'services']) await world.disk.makeDirectory(`/data/${folder}`);
    await world.disk.writeFileAtomic('/data/raft/raft.db', Buffer.from('bolt'));
    await world.disk.writeFileAtomic('/data/services/web', Buffer.from('{"Service":{"ID":"web"}}'));
  };
  await simulation.settle(leaveFiles());
  const config = 'server = true, data_dir = "/data", bind_addr = "10.0.0.1"';
  await expect(
    simulation.settle(startSimulatedAgent(world, createMemoryLog(), [config])),
  ).rejects.toThrow('is the raft log of Consul');
  expect(await simulation.settle(world.disk.list('/data'))).toEqual(['raft', 'services']);
  expect(await simulation.settle(world.disk.list('/data/services'))).toEqual(['web']);
});
