/** Finds out whether an event that tells this node to restart comes from an operator, and can be obeyed. */

import type { tryInstalledProgram } from '../../src/agent/installed-program.ts';
import { textOf } from '../../src/base/errors/text.ts';
import { REFUSAL_LENGTH_MAX, RestartRequest } from '../../src/model/cluster/restart.ts';
import type { RpcCaller } from '../../src/rpc/method.ts';
import { RESTART_IS_ORDERED, RESTART_REFUSE } from '../../src/rpc/methods/restart.ts';
import type { Foundation } from '../assembly/foundation.ts';
import type { ReloadDeps } from './reload.ts';

export interface NextStart extends Pick<ReloadDeps, 'readAgain'> {
  readonly tryInstalled: () => ReturnType<typeof tryInstalledProgram>;
}

/** Never rejects: without an answer the node goes on, and the command repeats its order. */
export async function isRestartOrdered(
  { plan, run, log, tokens }: Pick<Foundation, 'plan' | 'run' | 'log' | 'tokens'>,
  rpc: RpcCaller,
  { readAgain, tryInstalled }: NextStart,
): Promise<boolean> {
  const request = RestartRequest.of({
    Datacenter: plan.datacenter,
    Node: plan.node.name,
    Run: run,
  });
  const isOrdered = async (): Promise<boolean> => {
    try {
      if (await rpc.call(RESTART_IS_ORDERED, request)) return true;
      log.warn('ignoring an event to restart: the leader has no such order');
    } catch (error) {
      log.warn('ignoring an event to restart: the leader cannot confirm it', { error });
    }
    return false;
  };
  if (!(await isOrdered())) return false;
  try {
    if ((await tryInstalled()) === 'untried') await readAgain?.();
  } catch (error) {
    log.error('refusing to restart: the next start would fail; mend the program or its files', {
      error,
    });
    const Reason = textOf(error).slice(0, REFUSAL_LENGTH_MAX);
    await rpc
      .call(RESTART_REFUSE, { ...request, Reason, Token: tokens.own() })
      .catch((cause: unknown) => log.warn('cannot report the refusal', { error: cause }));
    return false;
  }
  // The trial may have taken long, and the command may have ended meanwhile.
  if (!(await isOrdered())) return false;
  log.info('restarting, as an operator has ordered');
  return true;
}
