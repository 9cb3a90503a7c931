/**
 * Settings that apply to all checks: which scripts may run, how much output is kept, which CAs are
 * trusted.
 */

import type { ProbeTls } from '../../src/agent/checks/probes/connect.ts';
import type { CheckSettings } from '../../src/agent/local/definitions.ts';
import { readSystemRoots } from '../../src/wire/tls/system-roots.ts';
import type { Foundation } from '../assembly/foundation.ts';

export function checkSettings({ plan: { checks } }: Pick<Foundation, 'plan'>): CheckSettings {
  return {
    scripts: { file: checks.localScripts, client: checks.remoteScripts },
    outputBytesMax: checks.outputMaxSize,
    outputs: checks.discardOutput ? 'discard' : 'keep',
    outputWaitMs: checks.updateIntervalMs,
  };
}

/**
 * Checks trust the CAs of the host and those of the agent. With `enable_agent_tls_for_checks` they
 * trust only the agent's, present its certificate, and expect the node's name in the server's, as
 * in Consul.
 */
export function probeTls({ plan, tls, world }: Foundation): () => Promise<ProbeTls> {
  let roots: Promise<readonly string[]> | undefined;
  return async () => {
    const { caPem, identity } = tls.configured();
    if (plan.checks.agentTls) {
      const serverName = plan.node.name;
      return { caPem, serverName, ...(identity === undefined ? {} : { identity }) };
    }
    roots ??= readSystemRoots(world.disk);
    return { caPem: [...(await roots), ...caPem] };
  };
}
