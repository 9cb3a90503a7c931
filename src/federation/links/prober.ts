/**
 * The pings and probes of one link. They are yamux pings of twelve bytes on connections of the RPC
 * pool, which every Consul answers too. A connection that a probe has opened serves the next calls.
 */

import type { RpcPool } from '../../rpc/client/pool.ts';
import type { RpcServerEntry } from '../../rpc/router-view.ts';
import type { YamuxSession } from '../../wire/yamux/session.ts';
import { endpointText } from '../../world/errors.ts';
import type { Clock } from '../../world/world.ts';
import type { Answer } from './view.ts';

/** A connection that stays silent for this long after a ping is closed, and its calls fail. */
const SILENCE_MAX_MS = 3_000;

export interface ProberDeps {
  readonly datacenter: string;
  readonly pool: RpcPool;
  readonly clock: Clock;
  answered(answer: Answer): void;
  /** The connection that answered last has ended, or calls go to a server without one. */
  lost(): void;
}

export class Prober {
  readonly #deps: ProberDeps;
  /** Counts the answers. A ping or probe that began before the latest one is outdated. */
  #round = 0;
  #watched: YamuxSession | undefined;
  #bytesAtPing = 0;

  constructor(deps: ProberDeps) {
    this.#deps = deps;
  }

  /** Whether bytes have arrived since the last ping. */
  get busy(): boolean {
    return this.#watched !== undefined && this.#watched.receivedBytes > this.#bytesAtPing;
  }

  /** Pings on the connection that calls to `server` use. */
  ping(server: RpcServerEntry | undefined): void {
    const session = server && this.#deps.pool.connectionTo(server);
    if (server === undefined || session === undefined) {
      this.#deps.lost();
      return;
    }
    this.#watch(session);
    this.#bytesAtPing = session.receivedBytes;
    const round = this.#round;
    this.#measure(server, session, 'in use').then(
      (answer) => this.#take(round, answer),
      // The end of the connection is reported by its watch.
      () => {},
    );
  }

  /** Pings on a new connection. Rejects if that fails before any other ping is answered. */
  async probe(server: RpcServerEntry): Promise<void> {
    const round = this.#round;
    try {
      await this.#deps.pool.renew(server, async (session) => {
        const answer = await this.#measure(server, session, 'new');
        if (round !== this.#round) return 'close';
        this.#watch(session);
        this.#take(round, answer);
        return 'use';
      });
    } catch (error) {
      if (round === this.#round) throw error;
    }
  }

  /** Pings on a new connection, and closes it. Rejects with the error of the dial or ping. */
  tryNew(server: RpcServerEntry): Promise<void> {
    return this.#deps.pool.renew(server, async (session) => {
      await session.ping();
      return 'close';
    });
  }

  /**
   * Blocking queries on a connection that a NAT has forgotten would wait for minutes. Connections
   * that were only slow stay, with their calls.
   */
  dropSilent(): void {
    const { pool, clock, datacenter } = this.#deps;
    for (const session of pool.connectionsTo(datacenter)) {
      const before = session.receivedBytes;
      session.ping().catch(() => {});
      clock.setTimeout(() => {
        if (session.receivedBytes === before) session.close(new Error('keepalive timeout'));
      }, SILENCE_MAX_MS);
    }
  }

  /** Nothing more is reported. */
  stop(): void {
    this.#round += 1;
    this.#watched = undefined;
  }

  async #measure(
    { node }: RpcServerEntry,
    session: YamuxSession,
    connection: Answer['connection'],
  ): Promise<Answer> {
    const { clock } = this.#deps;
    const beganAtMs = clock.monotonic();
    await session.ping();
    const roundTripMs = clock.monotonic() - beganAtMs;
    const via = endpointText(session.remote);
    return { server: node, via, connection, roundTripMs, atMs: clock.now() };
  }

  #take(round: number, answer: Answer): void {
    if (round !== this.#round) return;
    this.#round += 1;
    this.#deps.answered(answer);
  }

  #watch(session: YamuxSession): void {
    if (this.#watched === session) return;
    this.#watched = session;
    void session.ended.then(() => {
      if (this.#watched === session) this.#deps.lost();
    });
  }
}
