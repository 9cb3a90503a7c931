/** One subscription: sends the events of its feed as fast as the peer reads them. */

import type { Authorizer } from '../../acl/authorizer.ts';
import { textOf } from '../../base/errors/text.ts';
import { seesInstance } from '../../rpc/visible.ts';
import type { GrpcCall } from '../../wire/grpc/services.ts';
import { endOfSnapshot, type HealthUpdate, NEW_SNAPSHOT, updateFrame } from './health-events.ts';
import type { FeedFollower, HealthChange, HealthFeed } from './health-feed.ts';

/** Messages are joined into writes of about this size, instead of being written one by one. */
const WRITE_BYTES = 16_384;
/**
 * Changes that may be queued for a slow peer. Beyond this limit its subscription is reset: the peer
 * subscribes again, and its own blocking queries do not notice.
 */
export const BEHIND_BYTES_MAX = 4 * 1024 * 1024;

/** Consul's error text for a subscription that has to start again with a new snapshot. */
const RESET = 'subscription closed by server, client must reset state and resubscribe';

export class Subscriber implements FeedFollower {
  readonly #call: GrpcCall;
  /** `null`: ACLs are disabled. */
  readonly #may: Authorizer | null;
  #snapshot: Iterator<Uint8Array> | undefined;
  #waiting: Uint8Array[] = [];
  #waitingBytes = 0;
  #ready = true;

  constructor(call: GrpcCall, may: Authorizer | null) {
    this.#call = call;
    this.#may = may;
  }

  /** Sends the current instances, unless the subscriber has them already, and then every change. */
  start(feed: HealthFeed, knownIndex: number): void {
    this.#call.begin();
    const unfollow = feed.follow(this);
    this.#call.signal.addEventListener('abort', unfollow, { once: true });
    this.#call.drained = () => {
      this.#ready = true;
      this.#send();
    };
    if (knownIndex === feed.index) return;
    this.#snapshot = this.#snapshotOf([...feed.instances], feed.index, knownIndex);
    this.#send();
  }

  changed(change: HealthChange): void {
    const frame = this.#frameOf(change);
    if (frame === null) return;
    this.#waiting.push(frame);
    this.#waitingBytes += frame.length;
    if (this.#waitingBytes > BEHIND_BYTES_MAX) this.reset();
    else this.#send();
  }

  lost(error?: Error): void {
    if (error === undefined) this.reset();
    else this.#call.end('ResourceExhausted', textOf(error));
  }

  /** Ends the subscription so that the peer subscribes again. */
  reset(): void {
    this.#waiting = [];
    this.#snapshot = undefined;
    this.#call.end('Aborted', RESET);
  }

  *#snapshotOf(
    instances: readonly HealthUpdate[],
    index: number,
    knownIndex: number,
  ): Generator<Uint8Array> {
    if (knownIndex > 0) yield NEW_SNAPSHOT;
    for (const update of instances) {
      if (this.#sees(update)) yield updateFrame(index, [update]);
    }
    yield endOfSnapshot(index);
  }

  #frameOf(change: HealthChange): Uint8Array | null {
    if (this.#may === null) return change.frame;
    const seen = change.updates.filter((update) => this.#sees(update));
    if (seen.length === 0) return null;
    return seen.length === change.updates.length ? change.frame : updateFrame(change.index, seen);
  }

  #sees({ instance }: HealthUpdate): boolean {
    return this.#may === null || seesInstance(this.#may, instance);
  }

  #send(): void {
    while (this.#ready) {
      const frames = this.#next();
      if (frames.length === 0) return;
      const [first] = frames;
      const chunk = frames.length === 1 && first !== undefined ? first : Buffer.concat(frames);
      this.#ready = this.#call.send(chunk);
    }
  }

  /** The frames of the next write: first the rest of the snapshot, then changes. */
  #next(): readonly Uint8Array[] {
    const frames: Uint8Array[] = [];
    let bytes = 0;
    while (bytes < WRITE_BYTES) {
      const frame = this.#ofSnapshot() ?? this.#ofChanges();
      if (frame === undefined) break;
      frames.push(frame);
      bytes += frame.length;
    }
    return frames;
  }

  #ofSnapshot(): Uint8Array | undefined {
    const next = this.#snapshot?.next();
    if (next?.done === false) return next.value;
    this.#snapshot = undefined;
    return undefined;
  }

  #ofChanges(): Uint8Array | undefined {
    const frame = this.#waiting.shift();
    this.#waitingBytes -= frame?.length ?? 0;
    return frame;
  }
}
