/**
 * The parts of chains that were found valid. One write can make a server check hundreds of chains
 * that all lead to one large splitter or failover rule, and each such part is checked only once.
 */

/** A splitter, a name that is resolved, or a failover rule, each with what tells it from others. */
export type Part = readonly ['splitter' | 'name' | 'failover', ...string[]];

/** It holds only as long as the config entries do not change. */
export class ValidParts {
  /** The protocol that all services behind a part have. */
  readonly #protocols = new Map<string, string>();
  /** The parts of the chain that is being checked. They are valid only if all of it is. */
  readonly #met = new Set<string>();

  /**
   * Whether the part can be left out of the chain, which then takes its protocol. If not, the caller
   * must check the part.
   */
  covers(chain: { protocol: string }, part: Part): boolean {
    const key = JSON.stringify(part);
    const protocol = this.#protocols.get(key);
    if (protocol !== undefined && chain.protocol === '') chain.protocol = protocol;
    if (protocol === chain.protocol || this.#met.has(key)) return true;
    this.#met.add(key);
    return false;
  }

  /** Ends the check of a valid chain. */
  keep(protocol: string): void {
    for (const key of this.#met) this.#protocols.set(key, protocol);
    this.#met.clear();
  }

  /** Ends the check of a broken chain. */
  drop(): void {
    this.#met.clear();
  }
}
