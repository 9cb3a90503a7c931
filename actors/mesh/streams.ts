/** The streams of proxies, each with its `proxy-stream` machine. */

import { type Actor, type AnyActorRef, createActor } from 'xstate';
import { withFastPath } from '../../machines/fast-path.ts';
import {
  type ProxyStreamEvent,
  proxyStreamFastPath,
  proxyStreamFastStart,
  proxyStreamMachine,
} from '../../machines/mesh/proxy-stream.ts';
import { BALANCE_EVERY_MS } from '../../src/mesh/dataplane/balance.ts';
import type { ResourceSet } from '../../src/mesh/xds/encoded.ts';
import { LISTENER_TYPE } from '../../src/mesh/xds/envoy.ts';
import type { NamedProxy, XdsStream } from '../../src/mesh/xds/grpc.ts';
import type { ProxyRequest } from '../../src/mesh/xds/protocol.ts';
import { requestViolation, UnregisteredStreams } from '../../src/mesh/xds/stream-limits.ts';
import type { Log } from '../../src/world/log/log.ts';
import { limitedWarnings } from '../../src/world/log/repeats.ts';
import type { Clock, TimerId } from '../../src/world/world.ts';
import { refusalsText } from './proxy-problems.ts';
import type { StreamRefusal } from './proxy-rights.ts';

/** Consul's interval. */
const CHECK_INTERVAL_MS = 300_000;

const TOO_MANY_UNREGISTERED =
  'too much waits for proxies that are not registered with this agent: register the proxy first';

const SURPLUS = 'this server has more than its share of the proxies: connect to another one';

/** Where the configuration of one stream comes from: the agent's own services, or the catalog. */
export interface ProxySource {
  /** For the log and the inspector. */
  readonly name: string;
  /** Whether other servers can serve the proxy too. */
  readonly mayMove: boolean;
  isRegistered(): boolean;
  /** `doubted` has the rights checked again. Returns the function that ends this. */
  follow(changed: (resources: ResourceSet) => void, doubted: () => void): () => void;
  /** Absent: every stream is allowed. */
  readonly refusal?: (() => Promise<StreamRefusal | null>) | undefined;
  /** Called when the proxy has accepted its listeners. */
  listening?(): void;
  /** '' ends the problem of this stream. */
  noteProblem?(stream: object, problem: string): void;
}

export interface ProxyStreamsOptions {
  readonly sourceOf: (proxy: NamedProxy, token: string) => ProxySource;
  /** How many of so many streams should move to other servers now. Absent: a client agent. */
  readonly surplus?: ((streams: number) => number) | undefined;
  readonly clock: Clock;
  readonly log: Log;
  /** The actor that the streams' machines are children of. */
  readonly parent: AnyActorRef;
}

interface Open {
  readonly stream: XdsStream;
  readonly actor: Actor<typeof proxyStreamMachine>;
  /** Set by the first request that names a proxy. */
  source?: ProxySource;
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
  #balanceTimer: TimerId | undefined;

  constructor(options: ProxyStreamsOptions) {
    this.#options = options;
    this.#warn = limitedWarnings(options.log, options.clock);
    this.#logic = withFastPath(
      proxyStreamMachine,
      proxyStreamFastPath,
      proxyStreamFastStart,
    ).provide({
      actions: {
        follow: ({ self }) => {
          // XState does not expect an actor to be created inside an action.
          queueMicrotask(() => {
            const open = this.#open.get(self);
            if (open?.source !== undefined) this.#follow(open, open.source);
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
    this.#checkLater();
  }

  accept(stream: XdsStream): void {
    const { sourceOf, parent } = this.#options;
    const input = { form: stream.form };
    const actor = createActor(this.#logic, { input, parent, id: 'proxy-stream' });
    const open: Open = { stream, actor, unfollow: () => {} };
    this.#open.set(actor, open);
    actor.start();
    stream.listen({
      request: (request, proxy) => {
        if (proxy !== undefined) open.source ??= sourceOf(proxy, stream.token);
        const named = (proxy && open.source?.name) ?? '';
        this.#enforceLimits(open, request, named);
        this.#send(open, { type: 'request.received', request, proxy: named });
        const { type, nonce, refusal } = request;
        const taken = type === LISTENER_TYPE && nonce !== '' && refusal === '';
        if (taken) open.source?.listening?.();
      },
      ended: () => {
        this.#send(open, { type: 'stream.ended' });
        this.#open.delete(actor);
        open.source?.noteProblem?.(open, '');
        this.#unregistered.forget(open);
        open.unfollow();
      },
    });
  }

  #enforceLimits(open: Open, request: ProxyRequest, named: string): void {
    const { context } = open.actor.getSnapshot();
    const violation = requestViolation(context.exchange.types, request, named);
    if (violation !== null) this.#refuse(open, violation);
    else if (context.resources.size > 0 || open.source?.isRegistered()) {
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
    const { refusals } = actor.getSnapshot().context;
    // Also if it is unchanged: the check is gone if the proxy was deregistered in the meantime.
    if (before.length + refusals.length > 0 && this.#open.has(actor)) {
      open.source?.noteProblem?.(open, refusalsText(refusals));
    }
  }

  #follow(open: Open, source: ProxySource): void {
    this.#options.log.info('proxy connected', { proxy: source.name });
    let permitted = Promise.resolve();
    const take = (resources: ResourceSet): void => {
      this.#unregistered.forget(open);
      const changed = { type: 'resources.changed', resources } as const;
      if (source.refusal === undefined) this.#send(open, changed);
      // In sequence, so that an older configuration never follows a newer one.
      else {
        permitted = permitted.then(async () => {
          if (await this.#mayGoOn(open)) this.#send(open, changed);
        });
      }
    };
    open.unfollow = source.follow(take, () => void this.#mayGoOn(open));
    if (source.mayMove) this.#balanceLater();
  }

  /** The proxies keep their configuration, and reconnect until this agent is available again. */
  close(): void {
    for (const timer of [this.#timer, this.#balanceTimer]) {
      if (timer !== undefined) this.#options.clock.clearTimeout(timer);
    }
    for (const { stream } of [...this.#open.values()])
      stream.refuse('Unavailable', 'the agent is shutting down');
  }

  /** Ends a stream whose token does not allow it, or no longer does. */
  async #mayGoOn({ stream, actor, source }: Open): Promise<boolean> {
    const refusal = await source?.refusal?.();
    if (refusal == null) return true;
    if (this.#open.has(actor)) {
      this.#options.log.warn('proxy refused', { proxy: source?.name, reason: refusal.text });
      stream.refuse(refusal.code, refusal.text);
    }
    return false;
  }

  /** The oldest streams move: one that has just arrived may have come from a server that is full. */
  #balanceLater(): void {
    const { clock, log, surplus } = this.#options;
    this.#balanceTimer ??= clock.setTimeout(() => {
      this.#balanceTimer = undefined;
      const movable = [...this.#open.values()].filter(({ source }) => source?.mayMove);
      const moved = movable.slice(0, surplus?.(movable.length) ?? 0);
      if (moved.length > 0) log.info('proxies are sent to other servers', { count: moved.length });
      for (const { stream } of moved) stream.refuse('ResourceExhausted', SURPLUS);
      if (movable.length > 0) this.#balanceLater();
    }, BALANCE_EVERY_MS);
  }

  /** Checks the rights at intervals too, since a stream may go without changes for long. */
  #checkLater(): void {
    this.#timer = this.#options.clock.setTimeout(() => {
      for (const open of this.#open.values()) void this.#mayGoOn(open);
      this.#checkLater();
    }, CHECK_INTERVAL_MS);
  }
}
