/**
 * Blocking queries of many clients that wait for the same change. They share one query, so that a
 * waiting client costs little memory, and a change reaches thousands of them sooner.
 *
 * Only the client that began the query gets its reply. The others read again after the change: a
 * client must find everything that was written before its request, and the reply may be older than
 * the latest of these requests.
 */

import type { Authorizer } from '../../acl/authorizer.ts';
import { ObjectNumbers } from '../../base/object-numbers.ts';
import { NS_PER_MS } from '../../base/time.ts';
import type { QueryMeta, QueryOptions } from '../../model/blocks.ts';
import { askBy, type RpcCaller, type RpcMethod } from '../../rpc/method.ts';
import { after, caught } from '../../world/maybe-promise.ts';
import { findFairQueue } from '../../world/queue/fair-queue.ts';
import type { Job } from '../../world/queue/job.ts';
import { WaitController } from '../../world/signals.ts';
import type { Clock, TimerId } from '../../world/world.ts';
import type { HttpRequest } from './message.ts';
import { onClosing, onDisconnect } from './wait.ts';

/** A query has timed out if it took this part of its time: timers may fire a little early. */
const TIMED_OUT_PART = 0.99;

interface WaitDeps {
  readonly rpc: RpcCaller;
  readonly clock: Clock;
  /** How long the servers let a query block (`max_query_time`). */
  readonly timeMsMax: number;
}

interface Question<Request, Reply> {
  readonly method: RpcMethod<Request, Reply>;
  readonly request: Request;
  /** The current rights of the request's token; `null` without ACLs. */
  readonly rights: Authorizer | null;
}

export class SharedWaits {
  readonly #deps: WaitDeps;
  readonly #numbers = new ObjectNumbers();
  readonly #waits = new Map<string, SharedWait<QueryOptions, QueryMeta>>();

  constructor(deps: WaitDeps) {
    this.#deps = deps;
  }

  /** Number of different queries that wait. */
  get size(): number {
    return this.#waits.size;
  }

  /**
   * Resolves with the reply after a change, after `timeMs`, or when the server is about to close.
   * Rejects when the client disconnects.
   *
   * A client joins only a query of the same listener, which closes for both, and of the same
   * rights: with fewer rights than the query began with, it must be refused now.
   */
  ask<Request extends QueryOptions, Reply extends QueryMeta>(
    http: HttpRequest,
    question: Question<Request, Reply>,
    timeMs: number,
  ): Promise<Reply> {
    const { method, request, rights } = question;
    const key = [
      this.#numbers.of(http.closing),
      rights === null ? 0 : this.#numbers.of(rights),
      method.name,
      fieldsText(request),
    ].join(' ');
    const found = this.#waits.get(key) as unknown as SharedWait<Request, Reply> | undefined;
    if (found !== undefined) return found.join(http, timeMs);
    const wait = new SharedWait(this.#deps, question, () => this.#waits.delete(key));
    this.#waits.set(key, wait as unknown as SharedWait<QueryOptions, QueryMeta>);
    const reply = wait.join(http, timeMs);
    void wait.run(http.closing);
    return reply;
  }
}

/** Identifies a request, except for its time. Most fields are empty, and are left out for speed. */
function fieldsText(request: QueryOptions): string {
  const fields: unknown[] = [];
  for (const name in request) {
    const value = request[name as keyof QueryOptions];
    if ((value || value === null) && name !== 'MaxQueryTime') fields.push(name, value);
  }
  return JSON.stringify(fields);
}

/** A client that waits. */
class Member<Reply> {
  readonly job: Job;
  readonly resolve: (reply: Reply) => void;
  readonly reject: (error: unknown) => void;
  timer: TimerId | undefined;
  stopWatching = (): void => {};

  constructor(job: Job, resolve: Member<Reply>['resolve'], reject: Member<Reply>['reject']) {
    this.job = job;
    this.resolve = resolve;
    this.reject = reject;
  }
}

/** One query with the clients that wait for it. */
class SharedWait<Request extends QueryOptions, Reply extends QueryMeta> {
  readonly #deps: WaitDeps;
  readonly #question: Question<Request, Reply>;
  readonly #ended: () => void;
  readonly #members = new Set<Member<Reply>>();
  readonly #over = new WaitController();
  #isOver = false;

  /** `ended` is called before the first member is answered: later requests must not join. */
  constructor(deps: WaitDeps, question: Question<Request, Reply>, ended: () => void) {
    this.#deps = deps;
    this.#question = question;
    this.#ended = ended;
  }

  join(http: HttpRequest, timeMs: number): Promise<Reply> {
    return new Promise((resolve, reject) => {
      const member = new Member(findFairQueue(this.#deps.clock).current, resolve, reject);
      this.#members.add(member);
      member.timer = this.#deps.clock.setTimeout(() => {
        if (!this.#remove(member)) return;
        findFairQueue(this.#deps.clock).resume(member.job, () => this.#readAgain(resolve, reject));
      }, timeMs);
      member.stopWatching = onDisconnect(http, () => {
        this.#remove(member);
        reject(new Error('client disconnected'));
      });
    });
  }

  /** Sends the query, and answers all members after a change. */
  async run(closing: AbortSignal): Promise<void> {
    const [first] = this.#members;
    const stopWatching = onClosing(closing, () => this.#over.abort());
    try {
      const reply = await this.#changed();
      this.#end();
      if (first !== undefined && this.#remove(first)) first.resolve(reply);
    } catch (error) {
      this.#end();
      // The others get the error of their own read, if it fails, too.
      if (!closing.aborted && first !== undefined && this.#remove(first)) first.reject(error);
    }
    stopWatching();
    if (this.#members.size > 0) this.#answerAll();
  }

  /**
   * Asks again when the time of the query is over: members that came later still have time. An
   * index that is lower than the client's is reported, because the store may have been replaced.
   */
  async #changed(): Promise<Reply> {
    const { rpc, clock, timeMsMax } = this.#deps;
    const { method, request } = this.#question;
    const asked = { ...request, MaxQueryTime: timeMsMax * NS_PER_MS };
    for (;;) {
      const beganAt = clock.monotonic();
      const reply = await rpc.call(method, asked, this.#over.signal);
      const tookMs = clock.monotonic() - beganAt;
      const hasTimedOut = tookMs >= timeMsMax * TIMED_OUT_PART;
      if (reply.Index !== request.MinQueryIndex || !hasTimedOut) return reply;
    }
  }

  /** All members share one read. Each gets its reply in a turn of its own, in which it is encoded. */
  #answerAll(): void {
    const queue = findFairQueue(this.#deps.clock);
    const settleAll = (settle: (member: Member<Reply>) => void): void => {
      for (const member of [...this.#members]) {
        queue.resume(member.job, () => {
          if (this.#remove(member)) settle(member);
        });
      }
    };
    this.#readAgain(
      (reply) => settleAll((member) => member.resolve(reply)),
      (error) => settleAll((member) => member.reject(error)),
    );
  }

  #readAgain(resolve: Member<Reply>['resolve'], reject: Member<Reply>['reject']): void {
    const { method, request } = this.#question;
    const current = { ...request, MinQueryIndex: 0 };
    void caught(() => after(askBy(this.#deps.rpc, method, current), resolve), reject);
  }

  /** Returns false if the member was removed before. */
  #remove(member: Member<Reply>): boolean {
    if (!this.#members.delete(member)) return false;
    this.#release(member);
    if (this.#members.size === 0 && !this.#isOver) {
      this.#end();
      this.#over.abort();
    }
    return true;
  }

  #release(member: Member<Reply>): void {
    this.#deps.clock.clearTimeout(member.timer as TimerId);
    member.stopWatching();
  }

  #end(): void {
    if (this.#isOver) return;
    this.#isOver = true;
    this.#ended();
  }
}
