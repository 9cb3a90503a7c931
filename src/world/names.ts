/**
 * Resolves host names so that one name does not wait for another.
 *
 * The system's resolver (`getaddrinfo`) knows every source of names, but each call blocks one of a
 * few threads, and cannot be cancelled. So callers of one name share a look-up, and look-ups wait in
 * a queue here, which they leave with their last caller. A look-up that gets no thread soon also
 * asks the hosts file and DNS directly, which needs none. The first answer counts.
 */

import { SECOND_MS } from '../base/time.ts';
import { Cache } from './cache.ts';
import { codeOf, systemError, systemErrorFrom } from './errors.ts';
import type { Clock, ConnectOptions, SystemError, TimerId } from './world.ts';

/** A resolver that works frees a thread within this time. */
const QUEUED_MS = 25;
/** A look-up that was handed to the system may still wait there, behind calls of a hung disk. */
const RUNNING_MS = SECOND_MS;
/** After this time without an answer, a caller that may use the last addresses gets them. */
const FRESH_MS = 250;
/** What an address takes in a list. */
const ADDRESS_BYTES = 80;

/** The codes of `getaddrinfo` for a resolver that is silent or reports a failure of its own. */
const RESOLVER_FAILURES: ReadonlySet<string | undefined> = new Set(['EAI_AGAIN', 'EAI_FAIL']);

export interface NameSources {
  /** How many calls of `system` can run at once. */
  readonly threads: number;
  system(name: string): Promise<readonly string[]>;
  /** Resolves with no address if the name surely has none, and with `undefined` if it cannot tell. */
  direct(name: string): Promise<readonly string[] | undefined>;
  /** The addresses of the DNS servers, for error texts. */
  servers(): readonly string[];
}

export interface NameQuestion extends Pick<ConnectOptions, 'timeoutMs' | 'ifResolverFails'> {
  /** The caller no longer waits. The promise need not settle then. */
  readonly signal?: AbortSignal;
}

type Outcome = readonly string[] | SystemError;

interface LookUp {
  readonly name: string;
  readonly sinceMs: number;
  readonly callers: Set<(outcome: Outcome) => void>;
  directTimer: TimerId | undefined;
}

export class Names {
  readonly #clock: Clock;
  readonly #sources: NameSources;
  /** The look-ups that have a caller. */
  readonly #open = new Map<string, LookUp>();
  /** Names that wait for a thread, in order: those that are expected to answer, and the others. */
  readonly #queues = { proven: new Set<string>(), doubtful: new Set<string>() };
  /** Names that hold a thread, with or without callers. */
  readonly #running = new Map<string, 'proven' | 'doubtful'>();
  /** Whether the last look-up of a name was answered. */
  readonly #wasAnswered = new Cache<string, boolean>('notes');
  /** Only of names that were asked with `ifResolverFails`, so that other names cannot evict them. */
  readonly #lastAddresses = new Cache<string, readonly string[]>('notes');

  constructor(clock: Clock, sources: NameSources) {
    this.#clock = clock;
    this.#sources = sources;
  }

  /** Rejects with `ENOTFOUND` for an unknown name, and with `EAI_AGAIN` if the resolver fails. */
  resolve(host: string, question: NameQuestion): Promise<readonly string[]> {
    const { timeoutMs, ifResolverFails, signal } = question;
    const name = host.toLowerCase();
    if (ifResolverFails === undefined) return this.#join(name, timeoutMs, signal);
    return this.#orLast(name, this.#join(name, timeoutMs), timeoutMs);
  }

  /** The look-up goes on after the last addresses were returned, and its answer replaces them. */
  #orLast(name: string, fresh: Promise<readonly string[]>, timeoutMs: number) {
    const last = this.#lastAddresses.get(name);
    const answer = fresh.then(
      (addresses) => this.#remember(name, addresses),
      (error: unknown) => {
        if (codeOf(error) === 'ENOTFOUND') this.#lastAddresses.delete(name);
        else if (last !== undefined) return last;
        throw error;
      },
    );
    if (last === undefined) return answer;
    const waitedMs = this.#clock.monotonic() - (this.#open.get(name)?.sinceMs ?? 0);
    const patienceMs = this.#wasAnswered.get(name) ? Math.min(FRESH_MS, timeoutMs / 2) : 0;
    return new Promise<readonly string[]>((resolve, reject) => {
      const timer = this.#clock.setTimeout(() => resolve(last), Math.max(0, patienceMs - waitedMs));
      void answer.then(resolve, reject).finally(() => this.#clock.clearTimeout(timer));
    });
  }

  #join(name: string, timeoutMs: number, signal?: AbortSignal): Promise<readonly string[]> {
    const lookUp = this.#open.get(name) ?? this.#begin(name);
    return new Promise((resolve, reject) => {
      const take = (outcome: Outcome): void => {
        this.#clock.clearTimeout(timer);
        if (outcome instanceof Error) reject(outcome);
        else resolve(outcome);
      };
      const leave = (): void => {
        this.#clock.clearTimeout(timer);
        lookUp.callers.delete(take);
        if (lookUp.callers.size === 0 && this.#open.get(name) === lookUp) this.#close(lookUp);
      };
      const timer = this.#clock.setTimeout(() => {
        leave();
        this.#wasAnswered.set(name, false, 0);
        reject(this.#resolverError(name, 'does not answer'));
      }, timeoutMs);
      lookUp.callers.add(take);
      signal?.addEventListener('abort', leave);
    });
  }

  #begin(name: string): LookUp {
    const sinceMs = this.#clock.monotonic();
    const lookUp: LookUp = { name, sinceMs, callers: new Set(), directTimer: undefined };
    this.#open.set(name, lookUp);
    // A call that its callers have given up may still run. Its answer then serves this look-up.
    const isLeftOver = this.#running.has(name);
    // Multicast DNS, which has the names in `.local`, does not depend on a DNS server.
    const isProven = this.#wasAnswered.get(name) ?? /\.local\.?$/.test(name);
    if (!isLeftOver) this.#queues[isProven ? 'proven' : 'doubtful'].add(name);
    this.#fillThreads();
    const afterMs = this.#running.has(name) && !isLeftOver ? RUNNING_MS : QUEUED_MS;
    lookUp.directTimer = this.#clock.setTimeout(() => void this.#askDirectly(lookUp), afterMs);
    return lookUp;
  }

  /** Doubtful names leave one thread to the proven ones, which only the system may know. */
  #fillThreads(): void {
    const { threads } = this.#sources;
    while (this.#running.size < threads) {
      const doubtful = [...this.#running.values()].filter((kind) => kind === 'doubtful').length;
      const kind = this.#queues.proven.size > 0 ? 'proven' : 'doubtful';
      if (kind === 'doubtful' && doubtful >= Math.max(1, threads - 1)) return;
      const [name] = this.#queues[kind];
      if (name === undefined) return;
      this.#queues[kind].delete(name);
      this.#running.set(name, kind);
      void this.#askSystem(name);
    }
  }

  async #askSystem(name: string): Promise<void> {
    const outcome = await this.#sources.system(name).catch((cause: unknown) => {
      if (!RESOLVER_FAILURES.has(codeOf(cause))) return systemErrorFrom(cause, `lookup ${name}`);
      return this.#resolverError(name, 'does not answer, or reports a failure');
    });
    this.#running.delete(name);
    this.#settle(name, outcome);
    this.#fillThreads();
  }

  async #askDirectly(lookUp: LookUp): Promise<void> {
    const { name } = lookUp;
    lookUp.directTimer = undefined;
    const found = await this.#sources.direct(name);
    if (this.#open.get(name) !== lookUp) return;
    if (found === undefined) {
      // New callers can keep a look-up open until the DNS server is back.
      lookUp.directTimer = this.#clock.setTimeout(() => void this.#askDirectly(lookUp), RUNNING_MS);
      return;
    }
    this.#settle(name, found.length > 0 ? found : systemError('ENOTFOUND', `lookup ${name}`));
  }

  #settle(name: string, outcome: Outcome): void {
    const isAnswered = !(outcome instanceof Error) || outcome.code === 'ENOTFOUND';
    this.#wasAnswered.set(name, isAnswered, 0);
    // An answer may come after all its callers have left.
    if (this.#lastAddresses.peek(name) !== undefined && isAnswered) {
      if (outcome instanceof Error) this.#lastAddresses.delete(name);
      else this.#remember(name, outcome);
    }
    const lookUp = this.#open.get(name);
    if (lookUp === undefined) return;
    this.#close(lookUp);
    for (const take of lookUp.callers) take(outcome);
  }

  #close({ name, directTimer }: LookUp): void {
    if (directTimer !== undefined) this.#clock.clearTimeout(directTimer);
    this.#open.delete(name);
    this.#queues.proven.delete(name);
    this.#queues.doubtful.delete(name);
  }

  #resolverError(name: string, predicate: string): SystemError {
    const servers = this.#sources.servers().join(', ');
    const text = `the DNS resolver ${servers === '' ? 'of this host' : `at ${servers}`} ${predicate}`;
    const cause = Object.assign(new Error(text), { code: 'EAI_AGAIN' });
    return systemErrorFrom(cause, `lookup ${name}`);
  }

  #remember(name: string, addresses: readonly string[]): readonly string[] {
    this.#lastAddresses.set(name, addresses, ADDRESS_BYTES * addresses.length);
    return addresses;
  }
}
