/** The streams of proxies, each with its `proxy-stream` machine. */

import { type Actor, type AnyActorRef, createActor } from 'xstate';
import { withFastPath } from '../../machines/fast-path.ts';
import {
  type ProxyStreamEvent,
  proxyStreamFastPath,
  proxyStreamMachine,
} from '../../machines/mesh/proxy-stream.ts';
import { LISTENER_TYPE } from '../../src/mesh/xds/envoy.ts';
import type { XdsStream } from '../../src/mesh/xds/grpc.ts';
import type { ProxyRequest } from '../../src/mesh/xds/protocol.ts';
import { requestViolation, UnregisteredStreams } from '../../src/mesh/xds/stream-limits.ts';
import type { Log } from '../../src/world/log/log.ts';
import { limitedWarnings } from '../../src/world/log/repeats.ts';
import type { Clock, TimerId } from '../../src/world/world.ts';
import type { Proxies } from './proxies.ts';
import { type NoteProblem, refusalsText } from './proxy-problems.ts';
import type { StreamRights } from './proxy-rights.ts';

/** Consul's interval. */
const CHECK_INTERVAL_MS = 300_000;

const TOO_MANY_UNREGISTERED =
  'too much waits for proxies that are not registered with this agent: register the proxy first';

export interface ProxyStreamsOptions {
  readonly proxies: Proxies;
  readonly clock: Clock;
  readonly log: Log;
  /** `null`: ACLs are disabled. */
  readonly rights: StreamRights | null;
  readonly isRegistered: (proxy: string) => boolean;
  /** Called when a proxy has accepted its listeners. */
  readonly listening: (proxy: string) => void;
  readonly noteProblem: NoteProblem;
  /** The actor that the streams' machines are children of. */
  readonly parent: AnyActorRef;
}

interface Open {
  readonly stream: XdsStream;
  readonly actor: Actor<typeof proxyStreamMachine>;
  unfollow: () => void;
}

export class ProxyStreams {
  readonly #options: ProxyStreamsOptions;
  /** Shared by all streams: providing actions builds the whole chart again. */
  readonly #logic: typeof proxyStreamMachine;
  readonly #open = new Map<AnyActorRef, Open>();
  readonly #unregistered = new UnregisteredStreams<Open>();
  readonly #warn: ReturnType<typeof limitedWarnings>;
  #timer: TimerId | undefined;

  constructor(options: ProxyStreamsOptions) {
    this.#options = options;
    this.#warn = limitedWarnings(options.log, options.clock);
    this.#logic = withFastPath(proxyStreamMachine, proxyStreamFastPath).provide({
      actions: {
        follow: ({ self }, { proxy }) => {
          // XState does not expect an actor to be created inside an action.
          queueMicrotask(() => {
            const open = this.#open.get(self);
            if (open !== undefined) this.#follow(open, proxy);
          });
        },
        send: ({ self }, { responses }) => {
          for (const response of responses) this.#open.get(self)?.stream.send(response);
        },
        announceRefusal: (_, { proxy, refusal }) =>
          options.log.error('proxy refuses its configuration', { proxy, ...refusal }),
        refuse: ({ self }, { reason }) =>
          this.#open.get(self)?.stream.refuse('InvalidArgument', reason),
      },
    });
    if (options.rights !== null) this.#checkLater();
  }

  accept(stream: XdsStream): void {
    const { listening, parent } = this.#options;
    const input = { form: stream.form };
    const actor = createActor(this.#logic, { input, parent, id: 'proxy-stream' });
    const open: Open = { stream, actor, unfollow: () => {} };
    this.#open.set(actor, open);
    actor.start();
    stream.listen({
      request: (request, proxy) => {
        this.#enforceLimits(open, request, proxy?.id ?? '');
        this.#send(open, { type: 'request.received', request, proxy: proxy?.id ?? '' });
        const { type, nonce, refusal } = request;
        const taken = type === LISTENER_TYPE && nonce !== '' && refusal === '';
        if (taken) listening(actor.getSnapshot().context.proxy);
      },
      ended: () => {
        this.#send(open, { type: 'stream.ended' });
        this.#open.delete(actor);
        this.#options.noteProblem(actor.getSnapshot().context.proxy, open, '');
        this.#unregistered.forget(open);
        open.unfollow();
      },
    });
  }

  #enforceLimits(open: Open, request: ProxyRequest, named: string): void {
    const { context } = open.actor.getSnapshot();
    const proxy = context.proxy || named;
    const violation = requestViolation(context.exchange.types, request, named);
    if (violation !== null) this.#refuse(open, violation);
    else if (context.resources.size > 0 || this.#options.isRegistered(proxy)) {
      this.#unregistered.forget(open);
    } else {
      for (const oldest of this.#unregistered.count(open, request, named)) {
        this.#refuse(oldest, TOO_MANY_UNREGISTERED);
      }
    }
  }

  #refuse({ stream, actor }: Open, reason: string): void {
    this.#warn('proxy refused', reason, { proxy: actor.getSnapshot().context.proxy, reason });
    stream.refuse('ResourceExhausted', reason);
  }

  #send(open: Open, event: ProxyStreamEvent): void {
    const { actor } = open;
    if (!this.#open.has(actor)) return;
    const before = actor.getSnapshot().context.refusals;
    actor.send(event);
    const { proxy, refusals } = actor.getSnapshot().context;
    // Also if it is unchanged: the check is gone if the proxy was deregistered in the meantime.
    if (before.length + refusals.length > 0 && this.#open.has(actor)) {
      this.#options.noteProblem(proxy, open, refusalsText(refusals));
    }
  }

  #follow(open: Open, proxy: string): void {
    const { proxies, log, rights } = this.#options;
    log.info('proxy connected', { proxy });
    let permitted = Promise.resolve();
    open.unfollow = proxies.follow(proxy, (resources) => {
      this.#unregistered.forget(open);
      const changed = { type: 'resources.changed', resources } as const;
      if (rights === null) this.#send(open, changed);
      // In sequence, so that an older configuration never follows a newer one.
      else {
        permitted = permitted.then(async () => {
          if (await this.#mayGoOn(open)) this.#send(open, changed);
        });
      }
    });
  }

  /** The proxies keep their configuration, and reconnect until this agent is available again. */
  close(): void {
    if (this.#timer !== undefined) this.#options.clock.clearTimeout(this.#timer);
    for (const { stream } of [...this.#open.values()])
      stream.refuse('Unavailable', 'the agent is shutting down');
  }

  /** Ends a stream whose token does not allow it, or no longer does. */
  async #mayGoOn({ stream, actor }: Open): Promise<boolean> {
    const { proxy } = actor.getSnapshot().context;
    const refusal = proxy === '' ? null : await this.#options.rights?.(stream.token, proxy);
    if (refusal == null) return true;
    if (this.#open.has(actor)) {
      this.#options.log.warn('proxy refused', { proxy, reason: refusal.text });
      stream.refuse(refusal.code, refusal.text);
    }
    return false;
  }

  /** Checks the rights at intervals too, since a stream may go without changes for long. */
  #checkLater(): void {
    this.#timer = this.#options.clock.setTimeout(() => {
      for (const open of this.#open.values()) void this.#mayGoOn(open);
      this.#checkLater();
    }, CHECK_INTERVAL_MS);
  }
}
