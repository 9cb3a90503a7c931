/** The streams of proxies, each with its `proxy-stream` machine. */

import { type AnyActorRef, createActor } from 'xstate';
import { type ProxyStreamEvent, proxyStreamMachine } from '../../machines/mesh/proxy-stream.ts';
import type { Proxies } from '../../src/mesh/watch/proxies.ts';
import { LISTENER_TYPE } from '../../src/mesh/xds/envoy.ts';
import type { XdsStream } from '../../src/mesh/xds/grpc.ts';
import type { Log } from '../../src/world/log/log.ts';
import type { Clock, TimerId } from '../../src/world/world.ts';
import type { StreamRights } from './proxy-rights.ts';

/** Consul's interval. */
const CHECK_INTERVAL_MS = 300_000;

export interface ProxyStreamsOptions {
  readonly proxies: Proxies;
  readonly clock: Clock;
  readonly log: Log;
  /** `null`: ACLs are disabled. */
  readonly rights: StreamRights | null;
  /** Called when a proxy has accepted its listeners. */
  readonly listening: (proxy: string) => void;
  /** The actor that the streams' machines are children of. */
  readonly parent: AnyActorRef;
}

export class ProxyStreams {
  readonly #options: ProxyStreamsOptions;
  /** Open streams with the names of their proxies; `''` = not known yet. */
  readonly #open = new Map<XdsStream, string>();
  #timer: TimerId | undefined;

  constructor(options: ProxyStreamsOptions) {
    this.#options = options;
    if (options.rights !== null) this.#checkLater();
  }

  accept(stream: XdsStream): void {
    const { proxies, log, listening, parent, rights } = this.#options;
    let unfollow = (): void => {};
    let permitted = Promise.resolve();
    const machine = proxyStreamMachine.provide({
      actions: {
        follow: (_, { proxy }) => {
          log.info('proxy connected', { proxy });
          this.#open.set(stream, proxy);
          unfollow = proxies.follow(proxy, (resources) => {
            const changed = { type: 'resources.changed', resources } as const;
            if (rights === null) send(changed);
            // In sequence, so that an older configuration never follows a newer one.
            else {
              permitted = permitted.then(async () => {
                if (await this.#mayGoOn(stream)) send(changed);
              });
            }
          });
        },
        send: (_, { responses }) => {
          for (const response of responses) stream.send(response);
        },
        announceRefusal: (_, { proxy, refusal }) =>
          log.error('proxy refuses its configuration', { proxy, ...refusal }),
        refuse: (_, { reason }) => stream.refuse('InvalidArgument', reason),
      },
    });
    const actor = createActor(machine, {
      input: { form: stream.form },
      parent,
      id: 'proxy-stream',
    });
    const send = (event: ProxyStreamEvent): void => {
      if (this.#open.has(stream)) actor.send(event);
    };
    this.#open.set(stream, '');
    actor.start();
    stream.listen({
      request: (request, proxy) => {
        send({ type: 'request.received', request, proxy: proxy?.id ?? '' });
        const { type, nonce, refusal } = request;
        const taken = type === LISTENER_TYPE && nonce !== '' && refusal === '';
        if (taken) listening(actor.getSnapshot().context.proxy);
      },
      ended: () => {
        send({ type: 'stream.ended' });
        this.#open.delete(stream);
        unfollow();
      },
    });
  }

  /** The proxies keep their configuration, and reconnect until this agent is available again. */
  close(): void {
    if (this.#timer !== undefined) this.#options.clock.clearTimeout(this.#timer);
    for (const stream of [...this.#open.keys()])
      stream.refuse('Unavailable', 'the agent is shutting down');
  }

  /** Ends a stream whose token does not allow it, or no longer does. */
  async #mayGoOn(stream: XdsStream): Promise<boolean> {
    const proxy = this.#open.get(stream) ?? '';
    const refusal = proxy === '' ? null : await this.#options.rights?.(stream.token, proxy);
    if (refusal == null) return true;
    if (this.#open.has(stream)) {
      this.#options.log.warn('proxy refused', { proxy, reason: refusal.text });
      stream.refuse(refusal.code, refusal.text);
    }
    return false;
  }

  /** Checks the rights at intervals too, since a stream may go without changes for long. */
  #checkLater(): void {
    this.#timer = this.#options.clock.setTimeout(() => {
      for (const stream of this.#open.keys()) void this.#mayGoOn(stream);
      this.#checkLater();
    }, CHECK_INTERVAL_MS);
  }
}
