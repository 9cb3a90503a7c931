/**
 * The one place where tests configure and start an agent as a process, of mobius or of Consul. By
 * default it is a client agent on one address, with the usual ports. A test names only what differs.
 */

import { mkdirSync, writeFileSync } from 'node:fs';
import { BUNDLE, type Program, startCommand } from './program.ts';

export type Command = readonly [program: string, ...args: string[]];

export const MOBIUS: Command = [process.execPath, BUNDLE];

/** The settings of a server that is alone in its datacenter. */
export const LONE_SERVER = { server: true, bootstrap_expect: 1 } as const;

export interface AgentSetup {
  /** Path of Consul. Absent or `null`: mobius. */
  readonly consul?: string | null;
  /** The program of another build of mobius. */
  readonly build?: string | undefined;
  readonly node: string;
  readonly address: string;
  /** Is created. The configuration is written beside it, with the ending `.json`. */
  readonly dataDir: string;
  readonly settings?: object;
}

/** Writes the configuration. Returns the command that starts the agent, also after a stop. */
export function agentCommand(setup: AgentSetup): Command {
  const { consul = null, build = BUNDLE, node, address, dataDir, settings } = setup;
  const config = {
    node_name: node,
    data_dir: dataDir,
    bind_addr: address,
    client_addr: address,
    disable_update_check: true,
    ...settings,
  };
  mkdirSync(dataDir, { recursive: true });
  writeFileSync(`${dataDir}.json`, JSON.stringify(config));
  const args = ['agent', `-config-file=${dataDir}.json`];
  return consul === null ? [process.execPath, build, ...args] : [consul, ...args];
}

/** Does not wait for the agent to answer. */
export function realAgent(
  setup: AgentSetup,
  flags: readonly string[] = [],
  env: NodeJS.ProcessEnv = process.env,
): Program {
  const [program, ...args] = agentCommand(setup);
  return startCommand(program, [...args, ...flags], env);
}
