/** Decides how many cores a gateway or a sidecar may use for its traffic, and logs their use. */

import type { JoinCores } from './join-types.ts';
import type { Log } from './log/log.ts';
import type { World } from './world.ts';

export const CORES_MAX = 256;
const DEFAULT_CORES_MAX = 8;

/** The other half is left to the system, which does most of the work for a packet, and to the agent. */
function defaultCores(available: number): number {
  return Math.min(Math.ceil(available / 2), DEFAULT_CORES_MAX);
}

/** `given` is the value of a flag, which comes before the environment. */
export function trafficCores(world: Pick<World, 'hostCores'>, log: Log, given?: number): JoinCores {
  const count = given ?? countOf(world, log);
  return {
    count,
    changed: (workers, error) => {
      if (error === undefined) log.info('cores in use', { cores: workers + 1, most: count });
      else log.error('a forwarding worker has failed, and its connections are closed', { error });
    },
  };
}

function countOf({ hostCores }: Pick<World, 'hostCores'>, log: Log): number {
  const { available = 1, wanted = '' } = hostCores?.() ?? {};
  const [usual, count] = [defaultCores(available), Number(wanted)];
  if (wanted === '') return usual;
  if (Number.isInteger(count) && count >= 1 && count <= CORES_MAX) return count;
  log.warn(`MOBIUS_TRAFFIC_CORES must be a number from 1 to ${CORES_MAX}, and is not used`, {
    value: wanted,
    cores: usual,
  });
  return usual;
}
