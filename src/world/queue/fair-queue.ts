/**
 * The one queue for the work of callers, which shares its thread with raft and gossip.
 *
 * Work runs in pieces: a request up to its first wait, what follows a wait, or one turn of a long list.
 * A piece lasts until its microtasks have run, and its measured time is charged to its caller. While
 * there is room, a piece runs at once. When the pieces of one round of the event loop have taken
 * `ROUND_MS`, the others wait: sockets and timers are served, and then the caller that has used the least
 * time goes next. Raft and gossip are driven by those sockets and timers, and never wait here.
 *
 * Work takes no time on a simulated clock, which has no `afterMicrotasks`. There is always room then, so
 * the queue adds no event to a simulation, and does not read its clock.
 */

import { soon } from '../microtask.ts';
import type { Clock } from '../world.ts';
import { type Job, OWN_JOB } from './job.ts';
import { TimeShare } from './time-share.ts';

/**
 * The time for callers in one round of the event loop. A write needs about six rounds. In shorter ones
 * fewer requests share a packet, which costs all servers more time.
 */
export const ROUND_MS = 8;
/** Less work than this is carried over to the next round, which spares a lone client a timer for each request. */
const CARRIED_MS_MAX = ROUND_MS / 8;
/**
 * With so many pieces waiting, a caller may have only `FEW_REQUESTS_MAX` new requests among them. With half
 * as many again it may have one, and with twice as many none. Work that has begun is never refused.
 */
export const WAITING_PIECES_MAX = 32_768;
/** An ordinary program has several requests open, and must not be refused because another one has thousands. */
const FEW_REQUESTS_MAX = 64;

/**
 * A piece cannot be interrupted, and the request of a bystander needs several rounds. So after a piece of this
 * length, such as the decoding of a huge body, its caller rests for a part of that time. The part is small,
 * because the time may have been that of a garbage collection.
 */
export const OVERLONG_PIECE_MS = 100;
const REST_PART = 1 / 8;
const REST_MS_MAX = 100;

/** The kinds share the time of their caller, so its small requests do not wait for its long lists. */
type PieceKind = 'new' | 'resumed' | 'long';

interface Piece {
  readonly job: Job;
  readonly kind: PieceKind;
  readonly work: () => void;
}

export class FairQueue {
  readonly #clock: Clock;
  readonly #afterMicrotasks: Clock['afterMicrotasks'];
  #waiting = new TimeShare<Piece>();
  /** The pieces of the callers that rest, by `nameCaller`. */
  readonly #resting = new Map<string, Piece[]>();
  #running: Job | undefined;
  #runningKind: PieceKind = 'new';
  #beganMs = 0;
  /** What the meter of the running job had counted when its piece began. */
  #meteredMs = 0;
  #roundMs = 0;
  #isArmed = false;
  #afterPieces: (() => void)[] = [];

  constructor(clock: Clock) {
    this.#clock = clock;
    this.#afterMicrotasks = clock.afterMicrotasks;
  }

  /** The job whose piece is running. Work that will wait reads it first, to go on as the same job. */
  get current(): Job {
    return this.#running ?? OWN_JOB;
  }

  /** Whether a piece is running, and another one waits for it. */
  get hasNextPiece(): boolean {
    return this.#running !== undefined && this.#waiting.size > 0;
  }

  /**
   * Begins a new request, at once if there is room. If it has waited, `work` must first check that its
   * caller is still there. `refuse` answers instead if the queue is full.
   */
  admit<T>(
    job: Job,
    work: (start: 'at once' | 'after a wait') => T | Promise<T>,
    refuse: () => T,
  ): T | Promise<T> {
    if (this.#afterMicrotasks === undefined) return work('at once');
    if (!this.#hasRoomFor(job)) {
      if (this.#isFullFor(job)) return refuse();
      return this.#wait(job, 'new').then(() => work('after a wait'));
    }
    this.#begin(job, 'new');
    let result: T | Promise<T> | undefined;
    try {
      result = work('at once');
      return result;
    } finally {
      if (result instanceof Promise) this.#afterMicrotasks(this.#endAndContinue);
      else this.#end();
    }
  }

  /** Continues a job after a wait, at once if there is room. */
  resume(job: Job, work: () => void): void {
    if (this.#afterMicrotasks === undefined) work();
    else if (this.#hasRoomFor(job)) this.#run({ job, kind: 'resumed', work });
    else this.#add({ job, kind: 'resumed', work });
  }

  /** The same for the code that follows this call. It must await the promise, if there is one. */
  awaitTurn(job: Job): Promise<void> | undefined {
    if (this.#afterMicrotasks === undefined || job === this.#running || job === OWN_JOB) {
      return undefined;
    }
    if (!this.#hasRoomFor(job)) return this.#wait(job, 'resumed');
    this.#begin(job, 'resumed');
    this.#afterMicrotasks(this.#endAndContinue);
    return undefined;
  }

  /**
   * Resolves like `pending`, in a turn of the current job. Requests that wait for the same event would
   * otherwise all go on in one piece.
   */
  resumeAfter<T>(pending: Promise<T>): Promise<T> {
    const job = this.current;
    if (job === OWN_JOB) return pending;
    return pending.then((value) => this.awaitTurn(job)?.then(() => value) ?? value);
  }

  /** Ends this round for long work that has used up a turn. Resolves in the next turn of that work. */
  yieldTurn(job: Job): Promise<void> {
    if (this.#afterMicrotasks === undefined) {
      return new Promise((resolve) => this.#clock.setTimeout(() => resolve(), 0));
    }
    this.#roundMs = ROUND_MS;
    return this.#wait(job, 'long');
  }

  /** Calls `flush` after the pieces that run in a row, so that what they send can share a packet. */
  afterPieces(flush: () => void): void {
    if (this.hasNextPiece) this.#afterPieces.push(flush);
    else if (this.#afterMicrotasks === undefined) soon(flush);
    else {
      this.#afterMicrotasks(() => {
        if (this.#running === undefined) flush();
        else this.#afterPieces.push(flush);
      });
    }
  }

  #hasRoom(): boolean {
    return this.#running === undefined && this.#roundMs < ROUND_MS;
  }

  #hasRoomFor(job: Job): boolean {
    return this.#hasRoom() && this.#findResting(job) === undefined;
  }

  #findResting(job: Job): Piece[] | undefined {
    return this.#resting.size === 0 ? undefined : this.#resting.get(nameCaller(job));
  }

  #beginRest(job: Job, pieceMs: number): void {
    const pieces: Piece[] = [];
    this.#resting.set(nameCaller(job), pieces);
    const endRest = (): void => {
      this.#resting.delete(nameCaller(job));
      for (const piece of pieces) this.#add(piece);
    };
    this.#clock.setTimeout(endRest, Math.min(Math.ceil(pieceMs * REST_PART), REST_MS_MAX));
  }

  #takeNext(): Piece | undefined {
    for (;;) {
      const piece = this.#waiting.take();
      const resting = piece && this.#findResting(piece.job);
      if (piece === undefined || resting === undefined) return piece;
      resting.push(piece);
    }
  }

  #isFullFor(job: Job): boolean {
    const { size } = this.#waiting;
    if (size < WAITING_PIECES_MAX) return false;
    if (size >= 2 * WAITING_PIECES_MAX) return true;
    const ownMax = size < 1.5 * WAITING_PIECES_MAX ? FEW_REQUESTS_MAX : 1;
    return this.#findShare(job).child('new').size >= ownMax;
  }

  #findShare({ group, caller }: Job): TimeShare<Piece> {
    return this.#waiting.child(group).child(caller);
  }

  #wait(job: Job, kind: PieceKind): Promise<void> {
    return new Promise((work) => this.#add({ job, kind, work }));
  }

  #add(piece: Piece): void {
    this.#findShare(piece.job).child(piece.kind).add(piece);
    this.#arm();
  }

  #run({ job, kind, work }: Piece): void {
    this.#begin(job, kind);
    // First, because `work` may throw.
    this.#afterMicrotasks?.(this.#endAndContinue);
    // It will use up the round, and finished answers must not wait for that.
    if (kind === 'long') this.#flush();
    work();
  }

  #begin(job: Job, kind: PieceKind): void {
    this.#running = job;
    this.#runningKind = kind;
    this.#meteredMs = job.meter?.countedMs ?? 0;
    this.#beganMs = this.#clock.monotonic();
  }

  /** Charges the running piece, and returns its time. */
  #end(): number {
    const ms = this.#clock.monotonic() - this.#beganMs;
    if (this.#waiting.size > 0) this.#findShare(this.current).child(this.#runningKind).charge(ms);
    if (ms >= OVERLONG_PIECE_MS && this.current !== OWN_JOB) this.#beginRest(this.current, ms);
    this.#running = undefined;
    this.#roundMs += ms;
    if (this.#roundMs > CARRIED_MS_MAX) this.#arm();
    return ms;
  }

  readonly #endAndContinue = (): void => {
    const { meter } = this.current;
    const ms = this.#end();
    meter?.addTime(ms - (meter.countedMs - this.#meteredMs));
    this.#continue();
  };

  #continue(): void {
    const next = this.#hasRoom() ? this.#takeNext() : undefined;
    if (next !== undefined) this.#run(next);
    else this.#flush();
  }

  #flush(): void {
    if (this.#afterPieces.length > 0) for (const flush of this.#afterPieces.splice(0)) flush();
  }

  #arm(): void {
    if (this.#isArmed) return;
    this.#isArmed = true;
    this.#clock.setTimeout(this.#beginRound, 0);
  }

  readonly #beginRound = (): void => {
    this.#isArmed = false;
    this.#roundMs = 0;
    // Time counts only while callers compete. This also lets go of their names.
    if (this.#waiting.size === 0) this.#waiting = new TimeShare();
    this.#continue();
  };
}

function nameCaller({ group, caller }: Job): string {
  return `${group} ${caller}`;
}

const QUEUES = new WeakMap<Clock, FairQueue>();

/** Returns the queue of the process that has this clock. */
export function findFairQueue(clock: Clock): FairQueue {
  let queue = QUEUES.get(clock);
  if (queue === undefined) {
    queue = new FairQueue(clock);
    QUEUES.set(clock, queue);
  }
  return queue;
}
