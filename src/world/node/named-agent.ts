/** Makes an HTTP agent of Node connect to a host name in the way of every other dial. */

import type { Agent, RequestOptions } from 'node:http';
import type { Socket } from 'node:net';
import { toError } from '../../base/errors/text.ts';
import type { Attempt } from '../dial-name.ts';
import { dialHost, dialSocket } from './dial.ts';

/** As Go's HTTP client. */
const CONNECT_MS = 30_000;

export interface DialLimits {
  readonly signal?: AbortSignal;
  readonly timeoutMs?: number;
}

/** The agent passes the options of a request on to the dial that it makes for it. */
export interface NamedOptions extends RequestOptions {
  readonly dial?: DialLimits;
}

export class NamedAgent {
  readonly #dials = new Map<Attempt<Socket>, (reason: unknown) => void>();
  readonly #waiting = new Set<() => void>();
  #free: number;

  constructor(agent: Agent, scheme: 'http' | 'https') {
    this.#free = agent.maxSockets;
    const startTls = agent.createConnection.bind(agent);
    const secured = (socket: Socket, options: NamedOptions) => {
      try {
        return startTls({ ...options, ...{ socket } });
      } catch (error) {
        socket.destroy();
        throw error;
      }
    };
    const createConnection = (
      options: NamedOptions,
      done: (error: Error | null, stream?: unknown) => void,
    ): void => {
      this.#dial(options)
        .then((socket) => (scheme === 'https' ? secured(socket, options) : socket))
        .then(
          (stream) => done(null, stream),
          (error: unknown) => done(toError(error)),
        );
    };
    Object.assign(agent, { createConnection });
  }

  /** Keeps the agent's limit of connections: it does not count one that is still being dialed. */
  async inTurn<T>(signal: AbortSignal | undefined, exchange: () => Promise<T>): Promise<T> {
    if (this.#free > 0) this.#free -= 1;
    else await this.#turn(signal);
    try {
      return await exchange();
    } finally {
      const [next] = this.#waiting;
      if (next === undefined) this.#free += 1;
      else next();
    }
  }

  /** Ends the dials that are under way; their requests fail. */
  close(): void {
    for (const end of this.#dials.values()) end(new Error('the client was closed'));
  }

  #turn(signal: AbortSignal | undefined): Promise<void> {
    return new Promise((resolve, reject) => {
      signal?.throwIfAborted();
      const leave = (): void => {
        this.#waiting.delete(leave);
        signal?.removeEventListener('abort', leave);
        if (signal?.aborted) reject(signal.reason);
        else resolve();
      };
      this.#waiting.add(leave);
      signal?.addEventListener('abort', leave);
    });
  }

  async #dial({ host, port, dial: { signal, timeoutMs } = {} }: NamedOptions): Promise<Socket> {
    signal?.throwIfAborted();
    const to = {
      host: host ?? '',
      port: Number(port),
      timeoutMs: Math.min(timeoutMs || CONNECT_MS, CONNECT_MS),
    };
    const dial = dialHost(to, (one) => dialSocket(one, { noDelay: true }, (socket) => socket));
    const aborted = (): void => this.#dials.get(dial)?.(signal?.reason);
    signal?.addEventListener('abort', aborted);
    try {
      return await new Promise((resolve, reject) => {
        this.#dials.set(dial, reject);
        // With the fields of Node's own errors, from which commands make their texts.
        dial.opened.then(resolve, (error: Error) =>
          reject(Object.assign(error, { address: to.host, port: to.port })),
        );
      });
    } finally {
      dial.cancel();
      this.#dials.delete(dial);
      signal?.removeEventListener('abort', aborted);
    }
  }
}
