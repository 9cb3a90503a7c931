/** Runs the programs that `exec` sends to this agent, unless `disable_remote_exec` forbids it. */

import type { RpcCaller } from '../../src/rpc/method.ts';
import type { Foundation } from '../assembly/foundation.ts';

export function jobRunner(
  { plan, world, log, tokens }: Foundation,
  rpc: RpcCaller,
): ((event: Uint8Array | null) => Promise<void>) | undefined {
  if (!plan.remoteExec) return undefined;
  const deps = {
    world,
    rpc,
    log: log.child('exec'),
    datacenter: plan.datacenter,
    node: plan.node.name,
    token: () => tokens.secret('agent') || tokens.secret('default'),
    shell: process.env['SHELL'] || '/bin/sh',
  };
  return async (event) => {
    // Loaded for the first job: most agents never get one.
    const { runJob } = await import('../../src/agent/exec/run-job.ts');
    await runJob(event, deps);
  };
}
