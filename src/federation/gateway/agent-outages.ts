/**
 * Logs outages of the agent. Several watches read the same agent, so an outage is logged once, and
 * again when all of them have recovered. Before the first response, the agent is still starting,
 * which is not worth a warning.
 */

import type { Log } from '../../world/log/log.ts';

export class AgentOutages {
  readonly #log: Log;
  readonly #failing = new Set<string>();
  /** Paths that the agent has served before. */
  readonly #served = new Set<string>();
  #outage: 'start' | 'failure' = 'start';

  constructor(log: Log) {
    this.#log = log;
  }

  failed(path: string, error: unknown): void {
    const first = this.#failing.size === 0;
    this.#failing.add(path);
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
