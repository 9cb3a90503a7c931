/**
 * Runs one blocking query for each distinct request, however many followers it has. All followers
 * get the same answer object, so that whatever is derived from it is computed once. Other values
 * that change and that several proxies need can be shared in the same way.
 */

import { textOf } from '../../base/errors/text.ts';
import { NS_PER_MS } from '../../base/time.ts';
import type { QueryMeta, QueryOptions } from '../../model/blocks.ts';
import { isUnknownMethod } from '../../rpc/errors.ts';
import { FetchLimit } from '../../rpc/fetch-limit.ts';
import type { RpcCaller, RpcMethod } from '../../rpc/method.ts';
import { CONFIG_ENTRY_RESOLVE_SERVICE_CONFIG } from '../../rpc/methods/config-entry.ts';
import { isLinkDown } from '../../rpc/router-view.ts';
import { followQuery, paced } from '../../world/follow-query.ts';
import type { Log } from '../../world/log/log.ts';
import { pause } from '../../world/pause.ts';
import { findFairQueue } from '../../world/queue/fair-queue.ts';
import { createProxyJob } from '../../world/queue/job.ts';
import type { Clock } from '../../world/world.ts';
import { DefaultsRoom } from './defaults-room.ts';

const WAIT_MS = 600_000;
const WITHOUT_PEERS_MS = 60_000;
/**
 * Pause after the first failure. It doubles with each further failure, up to the limit. The limit
 * is low, because a recovered gateway is used only after the servers behind it have answered.
 */
const RETRY_FIRST_MS = 250;
const RETRY_MAX_MS = 1_000;
/** Servers are often unavailable for a moment. Failures are logged after about 2 s. */
const LOGGED_FROM_FAILURE = 5;

interface Followed {
  /** The one copy that is kept: each follower brings a text of its own. */
  readonly key: string;
  latest: { readonly answer: unknown } | undefined;
  readonly followers: Set<(answer: never) => void>;
  readonly stop: AbortController;
}

/** Publishes answers until the signal is aborted. Never rejects. */
export type Keep<Answer> = (
  publish: (answer: Answer) => void,
  signal: AbortSignal,
) => Promise<void>;

/** The last answer of a datacenter, and whether its link is down now. */
export interface OverLink<Reply> {
  readonly answer: Reply | undefined;
  readonly isCutOff: boolean;
}

export class SharedReads {
  readonly #rpc: RpcCaller;
  readonly #clock: Clock;
  readonly #log: Log;
  readonly #limit: FetchLimit;
  readonly #room: DefaultsRoom;
  readonly #followed = new Map<string, Followed>();

  /** `limit` applies to each distinct request. */
  constructor(
    rpc: RpcCaller,
    clock: Clock,
    log: Log,
    limit = new FetchLimit(clock, null),
    room = new DefaultsRoom(),
  ) {
    this.#room = room;
    this.#rpc = rpc;
    this.#clock = clock;
    this.#log = log;
    this.#limit = limit;
  }

  /**
   * Calls `changed` at once with the cached answer, if there is one, and with each new answer.
   * Returns the function that ends this.
   */
  follow<Request extends QueryOptions, Reply extends QueryMeta>(
    method: RpcMethod<Request, Reply>,
    request: Request,
    changed: (answer: Reply) => void,
  ): () => void {
    let latest: Reply | undefined;
    return this.followWithLink(method, request, ({ answer }) => {
      if (answer === undefined || answer === latest) return;
      latest = answer;
      changed(answer);
    });
  }

  /** The same, but `changed` is also called when the link to the datacenter goes down or up. */
  followWithLink<Request extends QueryOptions, Reply extends QueryMeta>(
    method: RpcMethod<Request, Reply>,
    request: Request,
    changed: (state: OverLink<Reply>) => void,
  ): () => void {
    return this.share<OverLink<Reply>>(keyOf(method, request), changed, (publish, signal) =>
      this.#wait(method, request, publish, signal),
    );
  }

  /** The last answer to a request that is followed now, if there is one. */
  latest<Request extends QueryOptions, Reply extends QueryMeta>(
    method: RpcMethod<Request, Reply>,
    request: Request,
  ): Reply | undefined {
    const text = TEXTS.get(request) ?? JSON.stringify(request);
    TEXTS.set(request, text);
    const state = this.#followed.get(keyOf(method, request, text))?.latest?.answer;
    return (state as OverLink<Reply> | undefined)?.answer;
  }

  /** Like `follow`, for a request that cannot block: it is repeated every `everyMs` milliseconds. */
  poll<Request extends object, Reply>(
    method: RpcMethod<Request, Reply>,
    request: Request,
    everyMs: number,
    changed: (answer: Reply) => void,
  ): () => void {
    return this.share<Reply>(keyOf(method, request), changed, (publish, signal) =>
      this.#ask(method, request, everyMs, publish, signal),
    );
  }

  /** The same for anything that `keep` publishes. `keep` runs once for all followers of the key. */
  share<Answer>(key: string, changed: (answer: Answer) => void, keep: Keep<Answer>): () => void {
    const known = this.#followed.get(key);
    const followed = known ?? {
      key,
      latest: undefined,
      followers: new Set(),
      stop: new AbortController(),
    };
    if (known === undefined) {
      this.#followed.set(key, followed);
      void keep((answer) => publish(followed, answer), followed.stop.signal);
    }
    // A new function for each follower, because the same `changed` may follow twice.
    const follower = (answer: Answer): void => changed(answer);
    followed.followers.add(follower);
    if (followed.latest !== undefined) changed(followed.latest.answer as Answer);
    return () => {
      followed.followers.delete(follower);
      if (followed.followers.size > 0 || this.#followed.get(followed.key) !== followed) return;
      this.#followed.delete(followed.key);
      followed.stop.abort(new Error('no proxy needs this read any more'));
    };
  }

  #wait<Request extends QueryOptions, Reply extends QueryMeta>(
    method: RpcMethod<Request, Reply>,
    request: Request,
    publish: (state: OverLink<Reply>) => void,
    signal: AbortSignal,
  ): Promise<void> {
    let logged = '';
    let state: OverLink<Reply> = { answer: undefined, isCutOff: false };
    const note = (next: OverLink<Reply>): void => {
      state = next;
      publish(next);
    };
    const turn = this.#limit.turns();
    const job = createProxyJob();
    const room = method.name === CONFIG_ENTRY_RESOLVE_SERVICE_CONFIG.name ? this.#room : null;
    if (room !== null) signal.addEventListener('abort', () => room.release(signal));
    let lacksRoom = false;
    // An answer that has no room is dropped, and tried again when the query next returns.
    const offer = (answer: Reply): void => {
      const error = room?.take(signal, answer) ?? null;
      if (error === null) note({ answer, isCutOff: false });
      else if (state.isCutOff) note({ ...state, isCutOff: false });
      if (error !== null && !lacksRoom) warn(error);
      lacksRoom = error !== null;
    };
    const warn = (error: unknown): void =>
      this.#log.warn('proxies go on without an answer', { ...subjectOf(method, request), error });
    return followQuery<number>(this.#clock, signal, {
      retryMs: [RETRY_FIRST_MS, RETRY_MAX_MS],
      ask: async (last) => {
        // A query that blocks would hide the return of the link.
        const index = state.isCutOff ? 0 : last;
        const wait = turn();
        if (wait !== undefined) await wait;
        // A proxy may begin hundreds of reads at once, and a server answers them in this process.
        const queued = findFairQueue(this.#clock).awaitTurn(job);
        if (queued !== undefined) await queued.then(() => signal.throwIfAborted());
        const waiting = { MinQueryIndex: index, MaxQueryTime: WAIT_MS * NS_PER_MS };
        const answer = await this.#rpc
          .call(method, { ...request, ...waiting }, signal)
          .catch((error) => this.#withoutPeers(method, index, error));
        logged = '';
        if (!signal.aborted && (index === 0 || answer.Index !== index || lacksRoom)) offer(answer);
        return answer.Index;
      },
      answered: paced(this.#clock, signal),
      // Followers keep the last answer.
      failed: (error, failures) => {
        if (!state.isCutOff && isLinkDown(textOf(error))) note({ ...state, isCutOff: true });
        if (failures < LOGGED_FROM_FAILURE || textOf(error) === logged) return;
        logged = textOf(error);
        warn(error);
      },
    });
  }

  /** Servers of Consul may have no peers, or have them disabled, and they withdraw no certificates. */
  async #withoutPeers<Request, Reply>(
    method: RpcMethod<Request, Reply>,
    index: number,
    error: unknown,
  ): Promise<Reply> {
    const lacksPeers =
      isUnknownMethod(textOf(error)) || /peering must be enabled/.test(textOf(error));
    if (!/^(Peering|Withdrawal)\./.test(method.name) || !lacksPeers) throw error;
    if (index > 0) await pause(this.#clock, WITHOUT_PEERS_MS);
    return { ...method.reply.zero(), Index: 1 };
  }

  async #ask<Request, Reply>(
    method: RpcMethod<Request, Reply>,
    request: Request,
    everyMs: number,
    publish: (answer: Reply) => void,
    signal: AbortSignal,
  ): Promise<void> {
    let latest = '';
    while (!signal.aborted) {
      const answer = await this.#rpc.call(method, request, signal).catch(() => undefined);
      if (signal.aborted) return;
      const text = JSON.stringify(answer);
      if (answer !== undefined && text !== latest) {
        latest = text;
        publish(answer);
      }
      await pause(this.#clock, answer === undefined ? RETRY_FIRST_MS : everyMs);
    }
  }
}

/** Identifies the request in a log line. */
function subjectOf(method: { readonly name: string }, request: object): object {
  const { Datacenter, Name, ServiceName } = request as Readonly<Record<string, unknown>>;
  return { question: method.name, datacenter: Datacenter, of: ServiceName ?? Name };
}

/** Of the requests that `latest` is asked for again and again. They are immutable. */
const TEXTS = new WeakMap<object, string>();

function keyOf(
  method: { readonly name: string },
  request: object,
  text = JSON.stringify(request),
): string {
  return `${method.name} ${text}`;
}

function publish(followed: Followed, answer: unknown): void {
  followed.latest = { answer };
  for (const follower of [...followed.followers]) follower(answer as never);
}
