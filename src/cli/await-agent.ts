/** Proxies and gateways are often started together with their agent, and wait until it is up. */

import { textOf } from '../base/errors/text.ts';
import { UnexpectedStatusError } from '../wire/http/client.ts';
import { pause } from '../world/pause.ts';
import type { Clock } from '../world/world.ts';
import type { Terminal } from './command.ts';

const FIRST_PAUSE_MS = 100;
const PAUSE_MS_MAX = 1_000;
const REMINDER_MS = 60_000;

/** A unix socket and the name of a container exist only once the agent does. */
const NOT_THERE: ReadonlySet<unknown> = new Set([
  ...['ECONNREFUSED', 'ECONNRESET', 'EPIPE', 'EHOSTUNREACH', 'ENETUNREACH', 'ETIMEDOUT'],
  ...['ENOENT', 'ENOTFOUND', 'EAI_AGAIN'],
]);
/** An agent without servers cannot resolve the token. */
const WITHOUT_SERVERS = /No cluster leader|No known Consul servers|rpc error getting client/;
/** The answers of a load balancer in front of the agent. */
const UNAVAILABLE = [502, 503, 504];

export interface Waiting {
  readonly clock: Clock;
  readonly terminal: Pick<Terminal, 'err'>;
  /** No limit when absent. */
  readonly limitMs?: number;
}

/** Repeats `ask` while the agent is not up. Any other error is passed on at once. */
export async function whenAgentAnswers<T>(
  { clock, terminal, limitMs = Number.POSITIVE_INFINITY }: Waiting,
  ask: () => Promise<T>,
): Promise<T> {
  const startMs = clock.monotonic();
  let remindAtMs = startMs;
  for (let pauseMs = FIRST_PAUSE_MS; ; pauseMs = Math.min(pauseMs * 2, PAUSE_MS_MAX)) {
    try {
      return await ask();
    } catch (error) {
      const nowMs = clock.monotonic();
      if (!isNotUp(error) || nowMs - startMs >= limitMs) throw error;
      if (nowMs >= remindAtMs) {
        terminal.err(`Waiting for the agent (-http-addr sets its address): ${textOf(error)}\n`);
        remindAtMs = nowMs + REMINDER_MS;
      }
      await pause(clock, pauseMs);
    }
  }
}

function isNotUp(error: unknown): boolean {
  if (error instanceof UnexpectedStatusError) {
    return UNAVAILABLE.includes(error.status) || WITHOUT_SERVERS.test(error.message);
  }
  if (!(error instanceof Error)) return false;
  return ('code' in error && NOT_THERE.has(error.code)) || isNotUp(error.cause);
}
