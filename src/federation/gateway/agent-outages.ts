/**
 * Logs outages of the agent. Several watches read the same agent, so an outage is logged once, and
 * again when all of them have recovered. Before the first response, the agent is still starting,
 * which is not worth a warning.
 */

import { namesUnknownToken } from '../../acl/errors.ts';
import { UnexpectedStatusError } from '../../wire/http/client.ts';
import type { GatewayTrouble } from '../../wire/wanfed/inquiry.ts';
import type { Log } from '../../world/log/log.ts';

/** The agent has answered, but its list of servers is empty. */
export class NoServersError extends Error {
  override readonly name = 'NoServersError';
}

/**
 * The troubles, the most exact first. An unknown token also hides the servers, and should be named
 * as the cause.
 */
const BY_PRECISION = ['token-unknown', 'token-denied', 'no-servers', 'agent-away'] as const;

function troubleOf(error: unknown): GatewayTrouble {
  if (error instanceof NoServersError) return 'no-servers';
  if (!(error instanceof UnexpectedStatusError) || error.status !== 403) return 'agent-away';
  return namesUnknownToken(error.body) ? 'token-unknown' : 'token-denied';
}

export class AgentOutages {
  readonly #log: Log;
  readonly #failing = new Map<string, GatewayTrouble>();
  /** The HTTP paths for which the agent has answered at least once. */
  readonly #served = new Set<string>();
  #outage: 'start' | 'failure' = 'start';

  constructor(log: Log) {
    this.#log = log;
  }

  /** Why the agent cannot be read now. */
  get trouble(): GatewayTrouble {
    const all = [...this.#failing.values()];
    return BY_PRECISION.find((trouble) => all.includes(trouble)) ?? 'none';
  }

  failed(path: string, error: unknown): void {
    const first = this.#failing.size === 0;
    this.#failing.set(path, troubleOf(error));
    if (!first) return;
    this.#outage = this.#served.has(path) ? 'failure' : 'start';
    if (this.#outage === 'failure') this.#log.warn('cannot read the agent', { path, error });
    else this.#log.info('waits for the agent', { path, error });
  }

  read(path: string): void {
    this.#served.add(path);
    if (!this.#failing.delete(path)) return;
    if (this.#failing.size > 0) return;
    this.#log.info(this.#outage === 'failure' ? 'reads the agent again' : 'the agent answers');
  }
}
