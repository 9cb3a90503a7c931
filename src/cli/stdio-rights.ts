/**
 * Ends the call of `reach -stdio` with the right that has begun it. The command is its own sidecar, so it
 * follows the withdrawn certificates as any sidecar does. If the call uses a permit of the host, its
 * certificate outlasts the token of the command, which is therefore followed too.
 */

import * as z from 'zod/mini';
import { isRefusal, type ProxyAgentClient } from '../mesh/proxy/agent-client.ts';
import { createEndedCallsReport } from '../mesh/proxy/ended-calls.ts';
import { OpenCalls, type Owner } from '../mesh/proxy/open-calls.ts';
import { watchRights } from '../mesh/proxy/rights.ts';
import { purposeOf } from '../model/acl/token-purpose.ts';
import { api } from '../wire/http/api.ts';
import type { Clock } from '../world/world.ts';

const tokenAnswer = z.object({ Description: z.string(), Type: z.exactOptional(z.string()) });

export interface CallGrounds {
  readonly owner: Owner;
  /** The agent, asked with the token of the call. */
  readonly agent: ProxyAgentClient;
  /** Set if the command has another token: the agent asked with that, and the question that has begun the call. */
  readonly command?: {
    readonly agent: ProxyAgentClient;
    readonly askAccess: () => Promise<unknown>;
  };
}

/** Calls `cut` when a right of the call is withdrawn, until the returned function is called. */
export function followGrounds(
  clock: Clock,
  { owner, agent, command }: CallGrounds,
  cut: (error: Error) => void,
): () => void {
  const calls = new OpenCalls({ agent, clock, ended: createEndedCallsReport(agent) });
  calls.add({ destroy: (error) => error && cut(error) }, owner, calls.version);
  const endRights = watchRights(agent, undefined, (rights) => calls.useRights(rights));
  const endToken = command && followToken(command, cut);
  return () => {
    endRights();
    endToken?.();
  };
}

function followToken(
  { agent, askAccess }: NonNullable<CallGrounds['command']>,
  cut: (error: Error) => void,
): () => void {
  let isFirst = true;
  // Any other failure is no denial, and the call goes on.
  const askAgain = (): void =>
    void askAccess().catch((cause: unknown) => {
      if (isRefusal(cause)) cut(new Error('its token has lost the right to it', { cause }));
    });
  const failed = (_path: string, error: unknown): void => void (isRefusal(error) && askAgain());
  const path = api('GET /v1/acl/token/self', { stale: true });
  const end = agent.watch(path, { read: () => {}, failed }, (body) => {
    // A token of `start` is deleted only when a rotation replaces it, or with its node and its permits.
    if (purposeOf(tokenAnswer.parse(body)) !== '') end();
    else if (!isFirst) askAgain();
    isFirst = false;
  });
  return end;
}
