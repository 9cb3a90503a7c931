/** The one place where tests start a whole agent in a simulated world. */

import {
  type RunningAgent,
  type StartRequest,
  startAgent,
} from '../../../actors/assembly/start.ts';
import type { Fragment } from '../../../src/config/fragment.ts';
import { loadPlan } from '../../../src/config/load.ts';
import { readAgain } from '../../../src/config/reload.ts';
import type { Log } from '../../../src/world/log/log.ts';
import type { World } from '../../../src/world/world.ts';

/** Settings that a test has loaded or built itself, for example with simulated certificates. */
type Loaded = Pick<StartRequest, 'plan' | 'material'>;

export interface AgentOptions extends Omit<StartRequest, keyof Loaded | 'world' | 'log'> {
  /** A directory of configuration files on its disk, which is read with the pieces and by a reload. */
  readonly directory?: string;
}

/** Pieces of configuration are HCL or JSON. Without a `node_name` among them, it is called `one`. */
export function startSimulatedAgent(
  world: World,
  log: Log,
  settings: readonly string[] | Loaded,
  options: AgentOptions = {},
): Promise<RunningAgent> {
  if (!('plan' in settings)) return loadAndStart(world, log, settings, options);
  return startAgent({ plan: settings.plan, material: settings.material, world, log, ...options });
}

async function loadAndStart(
  world: World,
  log: Log,
  pieces: readonly string[],
  { directory, ...more }: AgentOptions,
): Promise<RunningAgent> {
  const paths = directory === undefined ? [] : [directory];
  const given = { paths, pieces, format: undefined, lists: new Map(), others: new Map() };
  const load = (sent?: Fragment) => loadPlan({ mode: 'normal', ...given, sent }, world, 'one');
  const loaded = await load();
  if (!loaded.ok) throw new Error(loaded.text);
  const reload = directory !== undefined && { readAgain: () => readAgain(load, loaded.settings) };
  const readWith = async (sent?: Fragment): Promise<Loaded> => {
    const completed = await load(sent);
    if (!completed.ok) throw new Error(completed.text);
    return { plan: completed.plan, material: completed.tls };
  };
  const { plan, tls: material } = loaded;
  return startAgent({ plan, material, world, log, readWith, ...reload, ...more });
}
