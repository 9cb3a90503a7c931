/** Decides how many cores a gateway or a sidecar may use for its traffic, and logs their use. */

import type { JoinCores } from './join-types.ts';
import type { Log } from './log/log.ts';
import { WORKER_BYTES } from './memory-budget.ts';
import type { World } from './world.ts';

export const CORES_MAX = 256;
const DEFAULT_CORES_MAX = 8;
/**
 * The share of all memory for the workers of the gateway, and again for those of the sidecars. Each
 * core but the first is a worker. In a container, `memory-budget.ts` may allow fewer.
 */
const WORKERS_SHARE = 1 / 16;

/** Half of the cores are left to the system, which does most of the work for a packet, and to the agent. */
function defaultCores(available: number, memoryBytes: number): number {
  const workers = Math.floor((WORKERS_SHARE * memoryBytes) / WORKER_BYTES);
  return Math.min(Math.ceil(available / 2), 1 + workers, DEFAULT_CORES_MAX);
}

/** `given` is the value of a flag, which comes before the environment. */
export function trafficCores(world: Pick<World, 'hostCores'>, log: Log, given?: number): JoinCores {
  const count = given ?? countOf(world, log);
  return {
    count,
    lacksMemory: () =>
      log.warn('no further core is used for traffic: give the container more memory', {
        most: count,
      }),
    changed: (workers, error) => {
      if (error === undefined) log.info('cores in use', { cores: workers + 1, most: count });
      else log.error('a forwarding worker has failed, and its connections are closed', { error });
    },
  };
}

function countOf({ hostCores }: Pick<World, 'hostCores'>, log: Log): number {
  const { available = 1, memoryBytes = 0, wanted = '' } = hostCores?.() ?? {};
  const [usual, count] = [defaultCores(available, memoryBytes), Number(wanted)];
  if (wanted === '') return usual;
  if (Number.isInteger(count) && count >= 1 && count <= CORES_MAX) return count;
  log.warn(`MOBIUS_TRAFFIC_CORES must be a number from 1 to ${CORES_MAX}, and is not used`, {
    value: wanted,
    cores: usual,
  });
  return usual;
}
