/**
 * A lane is a further TLS connection beside a tunnel, so that another core can encrypt a part of the
 * traffic. It has the frames of a tunnel, but only resumable connections and no paths or admission of
 * its own. Its owner has proven that each of its connections leads to the tunnel's other end.
 */

import { discard } from '../../world/join.ts';
import type { Lane, LaneListener } from '../../world/worker-types.ts';
import type { ByteStream, Clock } from '../../world/world.ts';
import type { ResumableStreams, ResumeLimits } from './resumable.ts';
import { TunnelSession } from './session.ts';

const MIB = 1024 * 1024;

/** A quarter of a tunnel's, because the other end can ask for seven lanes. */
export const LANE_RESUMPTION: ResumeLimits = {
  waitMs: 40_000,
  connections: 5_000,
  keptBytes: 8 * MIB,
  heldBytes: 64 * MIB,
};

export interface TunnelLaneOptions {
  readonly clock: Clock;
  /** One for all lanes of a process, with `LANE_RESUMPTION`. */
  readonly streams: ResumableStreams;
  /** The name of this lane among those of `streams`. */
  readonly name: string;
  readonly listener: LaneListener;
}

export class TunnelLane implements Lane {
  readonly #options: TunnelLaneOptions;
  #session: TunnelSession | undefined;

  constructor(options: TunnelLaneOptions) {
    this.#options = options;
  }

  attach(connection: ByteStream, side: 'dialer' | 'acceptor'): void {
    const { clock, streams, name, listener } = this.#options;
    this.#drop('a new connection replaces it');
    // In TLS 1.3, a dialer's handshake succeeds before the other end has checked its certificate.
    let isReady = false;
    const changed = (): void => {
      if (session !== this.#session) return;
      const works = isReady && !session.isSilent && !session.isOver;
      if (works) streams.resume(name, session);
      listener.changed(works ? 'heard' : 'lost');
    };
    const session: TunnelSession = new TunnelSession({
      ...{ connection, side, clock },
      listener: {
        message: ({ type }) => {
          if (type !== 'ready' || isReady) return;
          isReady = true;
          changed();
        },
        opened: (carrier, visited, use) => {
          if (use !== 'resumable') discard(carrier);
          else streams.accept(name, session, carrier, (one) => listener.opened(one, visited));
        },
        silenceChanged: changed,
        closed: changed,
      },
    });
    this.#session = session;
    session.send({ type: 'ready' });
  }

  detach(): void {
    this.#drop('its tunnel was closed');
  }

  open(visited: readonly string[]): ByteStream | Error {
    const { streams, name } = this.#options;
    if (this.#session === undefined) return new Error('the lane has no connection');
    return streams.open(name, this.#session, visited);
  }

  askIdle(): void {
    const { streams, name, listener } = this.#options;
    if (!streams.has(name)) listener.changed('idle');
  }

  close(reason: string): void {
    const { streams, name } = this.#options;
    streams.abort(reason, (_, peer) => peer === name);
    this.#drop(reason);
  }

  #drop(reason: string): void {
    const session = this.#session;
    this.#session = undefined;
    session?.close(new Error(reason));
  }
}
