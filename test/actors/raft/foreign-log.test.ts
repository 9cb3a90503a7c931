import { expect, it } from 'vitest';
import { refuseLogOfConsul } from '../../../actors/raft/foreign-log.ts';
import { createNodeWorld } from '../../../src/world/node/node-world.ts';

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
