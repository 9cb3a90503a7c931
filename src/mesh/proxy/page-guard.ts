/**
 * Keeps web pages away from a port of `reach`. Any page can make a browser on this host send requests
 * to the port, and they would arrive under the caller's name. The guard stands between the caller and
 * its call, and delays nothing. Once it has seen that the caller is no browser, it joins the two directly.
 */

import { cutError } from '../../world/cuts.ts';
import { resetAfterWrites } from '../../world/join.ts';
import type { JoinCores, Joined, JoinListener } from '../../world/join-types.ts';
import { soon } from '../../world/microtask.ts';
import type { ByteStream, StreamListener, World } from '../../world/world.ts';
import { BrowserRequests, type PortPages } from './browser-requests.ts';

/** How long a refused browser has to read the answer. */
const REFUSAL_MS = 5_000;
/** A call that has sent so much without an answer is joined directly without waiting for one. */
const UNANSWERED_BYTES_MAX = 64 * 1024;

/** To the join, it stands for the caller's stream. */
export class PageGuard implements ByteStream {
  readonly #world: Pick<World, 'network' | 'clock'>;
  readonly #near: ByteStream;
  readonly #requests: BrowserRequests;
  #listener: StreamListener | undefined;
  /** The end of the caller's stream, if it has come before the join. */
  readonly #missed: ((listener: StreamListener) => void)[] = [];
  #caller: 'unknown' | 'other' | 'refused' = 'unknown';
  #unansweredBytes = 0;
  /** Joins the two streams directly. Absent once that is under way, or a direction has ended. */
  #leave: (() => void) | undefined;
  #hasEnded = false;

  /** Reads the first bytes while the call is being dialed, since an unread stream is joined faster. */
  constructor(world: Pick<World, 'network' | 'clock'>, near: ByteStream, pages: PortPages) {
    this.#world = world;
    this.#near = near;
    this.#requests = new BrowserRequests(pages);
    near.listen({
      data: (chunk) => {
        near.pause();
        near.unshift(chunk);
        if (new BrowserRequests(pages).read(chunk) === 'other') this.#caller = 'other';
      },
      end: () => this.#missed.push((listener) => listener.end?.()),
      broken: () => this.#missed.push((listener) => listener.broken?.()),
      closed: (error) => this.#missed.push((listener) => listener.closed?.(error)),
    });
  }

  /** In place of `Network.join`. */
  join(far: ByteStream, listener: JoinListener, cores: JoinCores): Joined {
    const join = (near: ByteStream) => this.#world.network.join(near, far, listener, cores);
    if (this.#caller === 'other' && this.#missed.length === 0) return join(this.#near);
    // Only the join that has seen a break can finish it.
    const watching = { ...listener, broken: () => this.#noteEnd() };
    let joined = this.#world.network.join(this, far, watching, cores);
    this.#leave = () => {
      this.#leave = undefined;
      // A stream in a worker can be handed over only while no read of it is under way.
      far.pause();
      soon(() => {
        if (this.#hasEnded) far.resume();
        else joined = join(this.#near);
      });
    };
    return {
      destroy: (error) => {
        this.#noteEnd();
        joined.destroy(error);
      },
    };
  }

  listen(listener: StreamListener): void {
    this.#listener = listener;
    const watching: StreamListener = {
      data: (chunk) => this.#pass(chunk),
      drain: () => listener.drain?.(),
      broken: () => listener.broken?.(),
      end: () => {
        this.#noteEnd();
        listener.end?.();
      },
      closed: (error) => {
        this.#noteEnd();
        listener.closed?.(error);
      },
    };
    this.#near.listen(watching);
    for (const report of this.#missed) soon(() => report(watching));
  }

  #pass(chunk: Uint8Array): void {
    const reading = this.#caller === 'other' ? 'other' : this.#requests.read(chunk);
    if (typeof reading === 'object') {
      this.#refuse(reading.refusal);
      return;
    }
    this.#listener?.data(chunk);
    if (reading !== 'other') return;
    this.#caller = 'other';
    this.#unansweredBytes += chunk.length;
    if (this.#unansweredBytes > UNANSWERED_BYTES_MAX) this.#leave?.();
  }

  /** Resets the call, and tells the person at the browser why. */
  #refuse(reason: string): void {
    const [near, { clock }] = [this.#near, this.#world];
    this.#caller = 'refused';
    const timer = clock.setTimeout(() => near.destroy(), REFUSAL_MS);
    near.listen({ data: () => {}, closed: () => clock.clearTimeout(timer) });
    const body = `${reason}\n`;
    const head = `HTTP/1.1 403 Forbidden\r\nContent-Type: text/plain\r\nX-Content-Type-Options: nosniff\r\nConnection: close\r\nContent-Length: ${Buffer.byteLength(body)}`;
    near.write(Buffer.from(`${head}\r\n\r\n${body}`));
    near.end();
    this.#listener?.closed?.(cutError(reason));
  }

  #noteEnd(): void {
    this.#hasEnded = true;
    this.#leave = undefined;
  }

  /** The caller's stream, unless the guard has answered it. */
  get #open(): ByteStream | undefined {
    return this.#caller === 'refused' ? undefined : this.#near;
  }

  get local() {
    return this.#near.local;
  }

  get remote() {
    return this.#near.remote;
  }

  get bufferedBytes(): number {
    return this.#near.bufferedBytes;
  }

  write(chunk: Uint8Array): boolean {
    const hasRoom = this.#open?.write(chunk) ?? true;
    if (this.#caller === 'other') this.#leave?.();
    return hasRoom;
  }

  end(): void {
    this.#noteEnd();
    this.#open?.end();
  }

  destroy(error?: Error): void {
    this.#noteEnd();
    this.#open?.destroy(error);
  }

  reset(error?: Error): void {
    this.#noteEnd();
    this.#open?.reset(error);
  }

  resetAfterWrites(error?: Error): void {
    this.#noteEnd();
    if (this.#open) resetAfterWrites(this.#open, error);
  }

  unshift(chunk: Uint8Array): void {
    this.#open?.unshift(chunk);
  }

  pause(): void {
    this.#open?.pause();
  }

  resume(): void {
    this.#open?.resume();
  }

  isPeerGone(): boolean {
    return this.#near.isPeerGone?.() ?? false;
  }
}
