/**
 * `StateChangeSubscription`, by which client agents since Consul 1.10 follow the health of
 * services. All subscribers of a service share one feed, which exists as long as there are any.
 */

import type { Authorizer } from '../../acl/authorizer.ts';
import type { Guard } from '../../rpc/guard.ts';
import { importRights } from '../../rpc/peer-reads.ts';
import { maxIndex } from '../../state/store/index-rows.ts';
import { nameKey } from '../../state/store/table.ts';
import { aclPoliciesTable, aclRolesTable, aclTokensTable } from '../../state/store/tables.ts';
import { WatchingReader } from '../../state/store/view.ts';
import { WatchSet } from '../../state/store/watch.ts';
import type { GrpcCall } from '../../wire/grpc/services.ts';
import { type FeedDeps, HealthFeed, type HealthSubject } from './health-feed.ts';
import type { SubscribeRequest } from './subscribe-request.ts';
import { Subscriber } from './subscriber.ts';

/**
 * Rights also end without a change of this store: a token expires while the primary, which removes
 * it, is out of reach, or it is deleted there and this datacenter has no copy of it.
 */
const RIGHTS_CHECK_MS = 1_000;

export interface SubscriptionDeps extends FeedDeps {
  /** `null`: ACLs are disabled. */
  readonly acls: Pick<Guard, 'resolve'> | null;
  /** Resolves when the store may be read. */
  restored(): Promise<void>;
}

interface SharedFeed {
  readonly feed: HealthFeed;
  users: number;
}

/** Subscriptions with the same token, and the rights that it gave them. */
interface TokenUse {
  readonly may: Authorizer;
  readonly subscribers: Set<Subscriber>;
}

export class Subscriptions {
  readonly #deps: SubscriptionDeps;
  readonly #feeds = new Map<string, SharedFeed>();
  readonly #tokens = new Map<string, TokenUse>();
  #watchingAcls = false;
  #checkIsArmed = false;

  constructor(deps: SubscriptionDeps) {
    this.#deps = deps;
  }

  /** The number of feeds that have subscribers. */
  get feedCount(): number {
    return this.#feeds.size;
  }

  /**
   * Starts a subscription, which lasts until the call ends. Rejects with the reason for a refusal.
   */
  async serve(call: GrpcCall, { subject, token, index }: SubscribeRequest): Promise<void> {
    await this.#deps.restored();
    const may = (await this.#deps.acls?.resolve(token)) ?? null;
    const shared = this.#shared(subject);
    const left = (): void => this.#leave(subject, shared);
    if (call.signal.aborted) return left();
    call.signal.addEventListener('abort', left, { once: true });
    await shared.feed.current();
    if (call.signal.aborted) return;
    const subscriber = new Subscriber(call, may && subject.peer ? importRights(may) : may);
    if (shared.feed.closed) {
      // The store was replaced meanwhile.
      call.begin();
      subscriber.reset();
      return;
    }
    subscriber.start(shared.feed, index);
    if (may !== null) this.#remember(call, subscriber, token, may);
  }

  #shared(subject: HealthSubject): SharedFeed {
    const key = keyOf(subject);
    const known = this.#feeds.get(key);
    if (known !== undefined && !known.feed.closed) {
      known.users += 1;
      return known;
    }
    const shared = { feed: new HealthFeed(this.#deps, subject), users: 1 };
    this.#feeds.set(key, shared);
    return shared;
  }

  #leave(subject: HealthSubject, shared: SharedFeed): void {
    shared.users -= 1;
    if (shared.users > 0) return;
    shared.feed.close();
    const key = keyOf(subject);
    if (this.#feeds.get(key) === shared) this.#feeds.delete(key);
  }

  // Rights.

  #remember(call: GrpcCall, subscriber: Subscriber, token: string, may: Authorizer): void {
    const known = this.#tokens.get(token);
    const use = known?.may === may ? known : { may, subscribers: new Set<Subscriber>() };
    // Subscribers that started with other rights must subscribe again.
    if (known !== undefined && known !== use) resetAll(known);
    this.#tokens.set(token, use);
    use.subscribers.add(subscriber);
    const left = (): void => {
      use.subscribers.delete(subscriber);
      if (use.subscribers.size === 0 && this.#tokens.get(token) === use) this.#tokens.delete(token);
    };
    if (call.signal.aborted) left();
    else call.signal.addEventListener('abort', left, { once: true });
    this.#watchAcls();
    this.#checkRepeatedly();
  }

  #checkRepeatedly(): void {
    if (this.#checkIsArmed || this.#tokens.size === 0) return;
    this.#checkIsArmed = true;
    this.#deps.clock.setTimeout(() => {
      this.#checkIsArmed = false;
      for (const [token, use] of this.#tokens) void this.#checkRights(token, use);
      this.#checkRepeatedly();
    }, RIGHTS_CHECK_MS);
  }

  /** Checks the rights of all tokens in use whenever a token, policy or role has changed. */
  #watchAcls(): void {
    if (this.#watchingAcls || this.#tokens.size === 0) return;
    const { store, clock } = this.#deps;
    const watches = new WatchSet();
    const reader = new WatchingReader(store.view(), watches);
    maxIndex(reader, aclTokensTable.name, aclPoliciesTable.name, aclRolesTable.name);
    store.watch(watches, () => void clock.setTimeout(() => this.#checkAll(), 0));
    this.#watchingAcls = true;
    // Rights may have changed between the first resolution of a token and the start of this watch.
    for (const [token, use] of this.#tokens) void this.#checkRights(token, use);
  }

  #checkAll(): void {
    this.#watchingAcls = false;
    try {
      this.#watchAcls();
    } catch {
      // There are too many watches. Changes of rights would be missed, so all must subscribe again.
      for (const use of [...this.#tokens.values()]) resetAll(use);
    }
  }

  async #checkRights(token: string, use: TokenUse): Promise<void> {
    const may = await Promise.resolve()
      .then(() => this.#deps.acls?.resolve(token))
      .catch(() => undefined);
    if (may !== use.may) resetAll(use);
  }
}

function resetAll({ subscribers }: TokenUse): void {
  for (const subscriber of [...subscribers]) subscriber.reset();
}

function keyOf({ service, connect, peer = '' }: HealthSubject): string {
  return JSON.stringify([connect, nameKey(peer), nameKey(service)]);
}
