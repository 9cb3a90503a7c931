/**
 * The probes that a link has made since its last answer. It spreads them over the servers of the
 * other datacenter, because the probe of a dead server hangs until its time is over. If such probes
 * followed each other, the link would be down although the other servers answer.
 */

interface Server {
  readonly node: string;
}

export class ProbeRound {
  /** The node of each probe in progress; `undefined` stands for any server. */
  readonly #running: (string | undefined)[] = [];
  /** The nodes that were probed, the latest last. */
  #probed: readonly string[] = [];

  get runningCount(): number {
    return this.#running.length;
  }

  /** Whether one of these servers has no probe in progress. */
  hasIdleServer(servers: readonly Server[]): boolean {
    return servers.some((server) => this.#isIdle(server));
  }

  /** Chooses the server that has waited longest for a probe, and if possible an idle one. */
  chooseServer<Entry extends Server>(servers: readonly Entry[]): Entry | undefined {
    const rank = ({ node }: Server) => this.#probed.indexOf(node);
    const inTurn = servers.toSorted((a, b) => rank(a) - rank(b));
    return inTurn.find((server) => this.#isIdle(server)) ?? inTurn[0];
  }

  begin(node: string | undefined): void {
    this.#running.push(node);
    if (node !== undefined) this.#probed = [...this.#probed.filter((one) => one !== node), node];
  }

  end(node: string | undefined): void {
    this.#running.splice(this.#running.indexOf(node), 1);
  }

  #isIdle({ node }: Server): boolean {
    return !this.#running.includes(node);
  }
}
