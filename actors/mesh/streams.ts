/** The streams of proxies, each with its `proxy-stream` machine. */

import { type Actor, type AnyActorRef, createActor } from 'xstate';
import { withFastPath } from '../../machines/fast-path.ts';
import {
  type ProxyStreamEvent,
  proxyStreamFastPath,
  proxyStreamFastStart,
  proxyStreamMachine,
} from '../../machines/mesh/proxy-stream.ts';
import { textOf } from '../../src/base/errors/text.ts';
import { BALANCE_EVERY_MS } from '../../src/mesh/dataplane/balance.ts';
import type { ResourceSet } from '../../src/mesh/xds/encoded.ts';
import { LISTENER_TYPE } from '../../src/mesh/xds/envoy.ts';
import type { XdsStream } from '../../src/mesh/xds/grpc.ts';
import { Inbox } from '../../src/mesh/xds/inbox.ts';
import type { ProxyRequest } from '../../src/mesh/xds/protocol.ts';
import { type NamedProxy, proxyIn, requestIn } from '../../src/mesh/xds/request.ts';
import {
  LARGE_STREAM_BYTES,
  LARGE_STREAMS_PART_OF_HEAP,
  requestBytes,
  requestViolation,
  subscribedBytes,
  UNREGISTERED_BYTES_MAX,
  UnregisteredStreams,
} from '../../src/mesh/xds/stream-limits.ts';
import { UnfinishedMessages } from '../../src/wire/grpc/budget.ts';
import { GrpcError } from '../../src/wire/grpc/status.ts';
import { heapBytesMax } from '../../src/world/heap.ts';
import type { Log } from '../../src/world/log/log.ts';
import { limitedWarnings } from '../../src/world/log/repeats.ts';
import type { Clock, TimerId } from '../../src/world/world.ts';
import { refusalsText } from './proxy-problems.ts';
import type { StreamRefusal } from './proxy-rights.ts';

/** How often the token of each open stream is checked again, as in Consul. */
const CHECK_INTERVAL_MS = 300_000;
/** For a source that does not notice a change of rights. Nearly each check is answered from a cache. */
const POLL_INTERVAL_MS = 2_000;

const TOO_MANY_UNREGISTERED =
  'too much waits for proxies that are not registered with this agent: register the proxy first';

const TOO_MUCH_SUBSCRIBED =
  'the subscriptions of all proxies have reached their memory limit, and this stream has the most: give the agent a larger heap (--max-old-space-size)';

const SURPLUS = 'this server has more than its share of the proxies: connect to another one';

/** Where the configuration of one stream comes from: the agent's own services, or the catalog. */
export interface ProxySource {
  /** For the log and the inspector. */
  readonly name: string;
  /** Whether other servers can serve the proxy too. */
  readonly mayMove: boolean;
  isRegistered(): boolean;
  /**
   * `doubted` has the rights checked again, or ends the stream with the given refusal. Returns the
   * function that stops following.
   */
  follow(
    changed: (resources: ResourceSet) => void,
    doubted: (refusal?: StreamRefusal) => void,
  ): () => void;
  /** Absent: every stream is allowed. */
  readonly refusal?: (() => Promise<StreamRefusal | null>) | undefined;
  /** Whether `follow` never calls `doubted`, so that the rights must be checked often. */
  readonly needsPolling?: boolean;
  /** A mesh gateway keeps its listeners without a token: it has no key, and may be the only path to the primary. */
  isMeshGateway(): boolean;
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
  /** Whether a check of its rights has succeeded. One that fails later ends the stream. */
  isAllowed: boolean;
  /** Of the names in the requests since its subscriptions were last measured. */
  unmeasuredBytes: number;
  unfollow: () => void;
  /** Ends the stream because its subscriptions are the largest, and there is no room. */
  readonly end: () => void;
}

export class ProxyStreams {
  readonly #options: ProxyStreamsOptions;
  /** Shared by all streams: providing actions builds the whole chart again. */
  readonly #logic: typeof proxyStreamMachine;
  readonly #open = new Map<AnyActorRef, Open>();
  readonly #unregistered = new UnregisteredStreams<Open>();
  readonly #large = new UnfinishedMessages(heapBytesMax() * LARGE_STREAMS_PART_OF_HEAP);
  readonly #warn: ReturnType<typeof limitedWarnings>;
  #timer: TimerId | undefined;
  #balanceTimer: TimerId | undefined;
  #pollTimer: TimerId | undefined;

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
    const { parent, clock } = this.#options;
    const input = { form: stream.form };
    const actor = createActor(this.#logic, { input, parent, id: 'proxy-stream' });
    const open: Open = {
      stream,
      actor,
      isAllowed: false,
      unmeasuredBytes: 0,
      unfollow: () => {},
      end: () => this.#refuse(open, TOO_MUCH_SUBSCRIBED),
    };
    const inbox = new Inbox(clock, {
      handle: (message) => this.#receive(open, message),
      keeps: (bytes) => stream.keeps(bytes),
      failed: (error) =>
        error instanceof GrpcError
          ? this.#refuse(open, error.message)
          : stream.refuse('Internal', `the request cannot be read: ${textOf(error)}`),
    });
    this.#open.set(actor, open);
    actor.start();
    stream.listen({
      received: (message) => inbox.add(message),
      ended: () => {
        inbox.close();
        this.#send(open, { type: 'stream.ended' });
        this.#open.delete(actor);
        open.source?.noteProblem?.(open, '');
        this.#unregistered.forget(open);
        this.#large.hold(open, 0);
        open.unfollow();
      },
    });
  }

  /**
   * Of a request for a registered proxy, only the name is read until the token is known to allow it.
   * Returns a promise while that is checked.
   */
  #receive(open: Open, message: Uint8Array): Promise<unknown> | undefined {
    const { form, token } = open.stream;
    const proxy = open.source === undefined ? proxyIn(message, form) : undefined;
    if (proxy !== undefined) open.source = this.#options.sourceOf(proxy, token);
    const { source } = open;
    const isKnown = open.isAllowed || source?.isRegistered() === true;
    if (isKnown && !open.isAllowed && source?.refusal !== undefined) return this.#mayGoOn(open);
    if (!isKnown && message.length > UNREGISTERED_BYTES_MAX) {
      throw new GrpcError('ResourceExhausted', TOO_MANY_UNREGISTERED);
    }
    const request = requestIn(message, form, isKnown ? 'allowed' : 'unchecked');
    const isNamed = open.actor.getSnapshot().context.proxy !== '';
    const named = isNamed ? '' : (source?.name ?? '');
    this.#enforceLimits(open, request, named);
    this.#send(open, { type: 'request.received', request, proxy: named });
    this.#measure(open, requestBytes(request));
    const { type, nonce, refusal } = request;
    if (type === LISTENER_TYPE && nonce !== '' && refusal === '') source?.listening?.();
    return undefined;
  }

  /** Measuring walks over all names, so it waits until the stream has sent enough to matter. */
  #measure(open: Open, sentBytes: number): void {
    open.unmeasuredBytes += sentBytes;
    if (open.unmeasuredBytes < LARGE_STREAM_BYTES || !this.#open.has(open.actor)) return;
    open.unmeasuredBytes = 0;
    const bytes = subscribedBytes(open.actor.getSnapshot().context.exchange.types);
    this.#large.hold(open, bytes < LARGE_STREAM_BYTES ? 0 : bytes);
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
    open.unfollow = source.follow(take, (refusal) =>
      refusal === undefined ? void this.#mayGoOn(open) : this.#end(open, refusal),
    );
    if (source.mayMove) this.#balanceLater();
    if (source.needsPolling) this.#pollLater();
  }

  /** The proxies keep their configuration, and reconnect until this agent is available again. */
  close(): void {
    for (const timer of [this.#timer, this.#balanceTimer, this.#pollTimer]) {
      if (timer !== undefined) this.#options.clock.clearTimeout(timer);
    }
    for (const { stream } of [...this.#open.values()])
      stream.refuse('Unavailable', 'the agent is shutting down');
  }

  /** Ends a stream whose token does not allow it, or no longer does. */
  async #mayGoOn(open: Open): Promise<boolean> {
    const refusal = await open.source?.refusal?.();
    if (refusal != null) this.#end(open, refusal);
    else open.isAllowed = true;
    return refusal == null;
  }

  #end({ stream, actor, source }: Open, refusal: StreamRefusal): void {
    if (!this.#open.has(actor)) return;
    this.#options.log.warn('proxy refused', { proxy: source?.name, reason: refusal.text });
    if (refusal.isDefinite && !source?.isMeshGateway()) actor.send({ type: 'right.withdrawn' });
    stream.refuse(refusal.code, refusal.text);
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

  #pollLater(): void {
    this.#pollTimer ??= this.#options.clock.setTimeout(() => {
      this.#pollTimer = undefined;
      const polled = [...this.#open.values()].filter(({ source }) => source?.needsPolling);
      for (const open of polled.filter(({ isAllowed }) => isAllowed)) void this.#mayGoOn(open);
      if (polled.length > 0) this.#pollLater();
    }, POLL_INTERVAL_MS);
  }

  /** Checks the rights at intervals too, since a stream may go without changes for long. */
  #checkLater(): void {
    this.#timer = this.#options.clock.setTimeout(() => {
      for (const open of this.#open.values()) void this.#mayGoOn(open);
      this.#checkLater();
    }, CHECK_INTERVAL_MS);
  }
}
