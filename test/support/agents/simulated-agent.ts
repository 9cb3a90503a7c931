/** The one place where tests start a whole agent in a simulated world from its configuration. */

import {
  type RunningAgent,
  type StartRequest,
  startAgent,
} from '../../../actors/assembly/start.ts';
import { loadPlan } from '../../../src/config/load.ts';
import { readAgain } from '../../../src/config/reload.ts';
import type { Log } from '../../../src/world/log/log.ts';
import type { World } from '../../../src/world/world.ts';

export interface AgentOptions extends Pick<StartRequest, 'inspectAt'> {
  /** A directory of configuration files on its disk, which a reload reads again. */
  readonly directory?: string;
}

/** `pieces` are fragments of configuration, as HCL or JSON. Without a `node_name` it is called `one`. */
export async function startSimulatedAgent(
  world: World,
  log: Log,
  pieces: readonly string[],
  { directory, ...more }: AgentOptions = {},
): Promise<RunningAgent> {
  const paths = directory === undefined ? [] : [directory];
  const given = { paths, pieces, format: undefined, lists: new Map(), others: new Map() };
  const load = () => loadPlan({ mode: 'normal', ...given }, world, 'one');
  const loaded = await load();
  if (!loaded.ok) throw new Error(loaded.text);
  const reload = directory !== undefined && { readAgain: () => readAgain(load, loaded.settings) };
  return startAgent({ plan: loaded.plan, material: loaded.tls, world, log, ...reload, ...more });
}
