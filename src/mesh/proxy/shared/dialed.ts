/**
 * The caller's end of a shared connection. It opens the streams of calls, follows which of them the
 * other sidecar has answered, and notices when an answer is overdue.
 */

import type { CallMessage, InstanceCounts } from '../../../wire/calls/messages.ts';
import { ANSWER_DELAY_MS, type Answer, CallSession } from '../../../wire/calls/session.ts';
import type { TunnelStream } from '../../../wire/tunnel/stream.ts';
import type { ByteStream, TimerId, TlsHandshake } from '../../../world/world.ts';
import type { Intake, Life, SharingDeps } from './life.ts';

/** As long as the head start of a dial. */
const SILENT_MIN_MS = 1_000;
/** After so long without an answer, the delay of the last one says nothing of the line. */
const RECENT_MS = 120_000;
/**
 * Gateways need so many round trips to find a tunnel silent, open another and resume its connections. A
 * call's time limit has `spareMs` for them, beside the fixed waits and one lost packet.
 */
const NEW_TUNNEL = { roundTrips: 12, spareMs: 1_500, maxMs: 10_000 } as const;
/** Below this round trip, a ping ahead of a call costs less than a handshake did. */
const NEAR_MS = 20;

/** What has become of an opening. After an error, the call may have reached the service. */
export type Verdict = Exclude<Answer, 'received'> | Error;

export interface DialedOwner {
  /** The other sidecar has named itself and its service's instances. */
  greeted(): void;
  /** The other sidecar reports that the instances of its service have changed. */
  recounted(): void;
  /** The other sidecar, or this one, is overloaded by the calls of this connection. */
  crowded(): void;
  /** Finds or dials another connection to the same process. Resolves with the error of a failed dial. */
  findSibling(): Promise<DialedConnection | Error | undefined>;
  /** Whether a caller that repeats its call could get to another instance. */
  hasOtherWay(): boolean;
  ended(): void;
}

export interface DialedOptions {
  readonly name: string;
  readonly connection: ByteStream;
  /** The duration of the dial, which stands for the round trip until that is known. */
  readonly dialMs: number;
  /** The time limit of a dial, which also holds for the answer to a call. */
  readonly timeoutMs: number;
  readonly owner: DialedOwner;
}

export class DialedConnection {
  readonly tls: TlsHandshake | undefined;
  /** Resolves after the greeting, or when none can be expected soon. */
  readonly greeting: Promise<void>;
  readonly openedAtMs: number;
  hello: Extract<CallMessage, { type: 'hello' }> | undefined;
  counts: InstanceCounts | undefined;
  countedAtMs = 0;
  /** Whether the other sidecar has connected the latest call that it has answered. A refusal is a reset. */
  hasTakenCalls = false;
  readonly #deps: SharingDeps;
  readonly #owner: DialedOwner;
  readonly #session: CallSession;
  readonly #life: Life;
  readonly #unanswered = new Map<
    number,
    { stream: TunnelStream; atMs: number; decide(verdict: Verdict): void }
  >();
  /** Those who wait for the answer to a `recall`, by the number of the connection that it names. */
  readonly #recalls = new Map<number, (last: number | undefined) => void>();
  #endGreeting = (): void => {};
  #probe: { readonly done: Promise<void>; readonly end: () => void } | undefined;
  /** The newest stream whose opening is known to have arrived. */
  #confirmedId = 0;
  /** Since when the other end owes an answer. It begins by owing its greeting. */
  #owedSinceMs: number | undefined;
  /** The opening whose answer measures the round trip. */
  #timed: { readonly id: number; readonly atMs: number } | undefined;
  #roundTripMs: number;
  #timer: TimerId | undefined;
  /** Ends when a silent connection is heard again, or is given up. */
  #doubt: { readonly done: Promise<void>; end(): void } | undefined;
  #isSilent = false;
  #isRecalling = false;
  #error: Error | undefined;
  /** Why the last recall could not be dialed. */
  #dialError: Error | undefined;

  constructor(deps: SharingDeps, { name, connection, dialMs, timeoutMs, owner }: DialedOptions) {
    this.#deps = deps;
    this.#owner = owner;
    this.tls = connection.tls;
    this.openedAtMs = this.#nowMs;
    this.#roundTripMs = dialMs;
    this.greeting = new Promise((resolve) => {
      this.#endGreeting = resolve;
    });
    this.#session = new CallSession({
      connection,
      clock: deps.world.clock,
      windows: deps.windows,
      listener: {
        message: (message) => this.#take(message),
        answered: (id, answer, isReset) => this.#answered(id, answer, isReset),
        probe: () => void this.probe(),
        heard: () => this.#heard(),
        ponged: (ms) => {
          this.#roundTripMs = Math.min(this.#roundTripMs, ms);
        },
        closed: (error) => this.#closed(error),
      },
    });
    this.#life = deps.startLife(
      name,
      { patienceMs: Math.max(timeoutMs - SILENT_MIN_MS, SILENT_MIN_MS) },
      {
        countUse: () => {
          const { lastId: calls, streamCount: open } = this.#session;
          this.#life.tell({ type: 'use.counted', calls, open });
        },
        drain: () => this.#session.drain(),
        recall: () => void this.#recall(),
        abandon: () => this.#abandon(),
        close: (reason) => {
          this.#session.close(new Error(reason));
          this.#abandon();
          owner.ended();
        },
      },
    );
    this.#expectAnswer();
  }

  get intake(): Intake {
    return this.#life.intake;
  }

  /** Whether calls wait for an answer that has not come in time, or can no longer come. */
  get isInDoubt(): boolean {
    return (this.#isSilent || this.#error !== undefined) && this.#unanswered.size > 0;
  }

  get roundTripMs(): number {
    return this.#roundTripMs;
  }

  get isNear(): boolean {
    return this.#roundTripMs < NEAR_MS;
  }

  get quietMs(): number {
    return this.#nowMs - this.#session.heardAtMs;
  }

  /** How much longer than usual an answer may take, because the line is full. */
  get slackMs(): number {
    const quietMs = (this.#owedSinceMs ?? this.#nowMs) - this.#session.heardAtMs;
    return quietMs < RECENT_MS ? this.#session.slackMs : 0;
  }

  /** While it is silent and not given up: resolves when it is heard again, or is given up. */
  get doubt(): Promise<void> | undefined {
    return this.#doubt?.done;
  }

  /** The probe that is under way, if there is one. */
  get probing(): Promise<void> | undefined {
    return this.#probe?.done;
  }

  /** Finds out by a ping whether the connection still works. Resolves when it has answered, or is silent. */
  probe(): Promise<void> {
    if (this.#isSilent || this.#error !== undefined) return Promise.resolve();
    if (this.#probe !== undefined) return this.#probe.done;
    const sentAtMs = this.#nowMs;
    let end = (): void => {};
    const done = new Promise<void>((resolve) => {
      end = () => {
        if (!this.#isSilent) this.#noteRoundTrip(this.#nowMs - sentAtMs);
        resolve();
      };
    });
    this.#probe = { done, end };
    this.#session.ping();
    this.#expectAnswer();
    return done;
  }

  /** Opens the stream of a call, unless it takes none. `decide` is called once, before the stream gets a frame. */
  open(decide: (verdict: Verdict) => void): TunnelStream | undefined {
    const stream = this.#isSilent ? undefined : this.#session.open();
    if (stream === undefined) return undefined;
    this.#unanswered.set(stream.id, { stream, decide, atMs: this.#nowMs });
    if (this.#owedSinceMs === undefined) this.#timed = { id: stream.id, atMs: this.#nowMs };
    this.#expectAnswer();
    return stream;
  }

  /** Asks for the answer to the next call at once, since its caller sends nothing before that. */
  urge(): void {
    this.#session.send({ type: 'urgent' });
  }

  /** Stops waiting for the answer to a call that its caller has given up. */
  forget({ id }: TunnelStream): void {
    this.#unanswered.delete(id);
  }

  noteOverload(): void {
    this.#owner.crowded();
  }

  retire(reason: string): void {
    this.#life.tell({ type: 'retire', reason });
  }

  close(reason: string): void {
    this.#life.tell({ type: 'close', reason });
  }

  get #nowMs(): number {
    return this.#deps.world.clock.monotonic();
  }

  #take(message: CallMessage): void {
    if (message.type === 'hello' && this.hello === undefined) {
      this.hello = message;
      this.#roundTripMs = this.#nowMs - (this.#owedSinceMs ?? this.#nowMs);
    } else if (message.type === 'instances') {
      const isFirst = this.counts === undefined;
      this.counts = message;
      this.countedAtMs = this.#nowMs;
      if (isFirst) this.#finishGreeting();
      else this.#owner.recounted();
    } else if (message.type === 'crowded') this.#owner.crowded();
    else if (message.type === 'leaving') this.#leaveAfter(message.last);
    else if (message.type === 'recalled') this.#recalls.get(message.connection)?.(message.last);
  }

  #finishGreeting(): void {
    this.#life.tell({ type: 'connection.proven' });
    this.#owner.greeted();
    this.#endGreeting();
  }

  #answered(id: number, answer: Answer, isReset: boolean): void {
    if (answer !== 'received' && this.#unanswered.has(id)) this.hasTakenCalls = !isReset;
    const atMs = id > this.#confirmedId ? this.#unanswered.get(id)?.atMs : undefined;
    if (atMs !== undefined) this.#session.noteRoundTrip(this.#nowMs - atMs - ANSWER_DELAY_MS);
    this.#confirmedId = Math.max(this.#confirmedId, id);
    if (id === this.#timed?.id) {
      // The other end may have held its answer back, so the time only bounds the round trip.
      const tookMs = this.#nowMs - this.#timed.atMs;
      this.#timed = undefined;
      this.#noteRoundTrip(
        Math.min(Math.max(this.#roundTripMs, tookMs - 2 * ANSWER_DELAY_MS), tookMs),
      );
    }
    if (answer !== 'received' && this.#unanswered.size > 0) this.#decide(id, answer);
  }

  /** A sudden delay may have been an outage, and would lengthen the next call's time limits. One more ping tells. */
  #noteRoundTrip(ms: number): void {
    const isSudden = ms > 2 * this.#roundTripMs + ANSWER_DELAY_MS;
    this.#roundTripMs = ms;
    if (isSudden && this.#error === undefined && !this.#session.awaitsPong) this.#session.ping();
  }

  #decide(id: number, verdict: Verdict): void {
    const opening = this.#unanswered.get(id);
    if (opening === undefined) return;
    this.#unanswered.delete(id);
    opening.decide(verdict);
    if (verdict !== 'taken') opening.stream.destroy();
  }

  /** The other sidecar has read no opening after `last`, and will take none. */
  #leaveAfter(last: number): void {
    this.retire('the other sidecar takes no further call on it');
    for (const id of [...this.#unanswered.keys()]) if (id > last) this.#decide(id, 'declined');
  }

  #abandon(): void {
    this.#endDoubt();
    const error =
      this.#dialError ??
      this.#error ??
      new Error('i/o timeout: the other sidecar has not answered');
    for (const id of [...this.#unanswered.keys()]) this.#decide(id, error);
    // An orderly end would wait for the other sidecar too.
    if (this.#session.streamCount === 0) this.#session.close(error);
  }

  async #recall(): Promise<void> {
    // A silent connection may close while its calls are being recalled.
    if (this.#isRecalling) return;
    this.#isRecalling = true;
    const { hello } = this;
    const sibling = hello && this.isInDoubt ? await this.#owner.findSibling() : undefined;
    if (hello !== undefined && sibling instanceof DialedConnection && this.isInDoubt) {
      const last = await sibling.#askLast(hello.connection);
      if (last !== undefined) this.#leaveAfter(last);
    }
    this.#isRecalling = false;
    this.#dialError = sibling instanceof Error ? sibling : undefined;
    const [isUnreachable, hasOtherWay] = [sibling instanceof Error, this.#owner.hasOtherWay()];
    this.#life.tell({ type: 'recall.ended', isUnreachable, hasOtherWay });
  }

  #askLast(connection: number): Promise<number | undefined> {
    if (this.#error !== undefined) return Promise.resolve(undefined);
    return new Promise((resolve) => {
      this.#recalls.get(connection)?.(undefined);
      this.#recalls.set(connection, (last) => {
        this.#recalls.delete(connection);
        resolve(last);
      });
      this.#session.send({ type: 'recall', connection });
    });
  }

  #closed(error: Error): void {
    this.#error = error;
    if (this.#timer !== undefined) this.#deps.world.clock.clearTimeout(this.#timer);
    this.#endDoubt();
    for (const answer of [...this.#recalls.values()]) answer(undefined);
    this.#life.tell({ type: 'connection.closed', unanswered: this.#unanswered.size });
    this.#endWaits();
  }

  // The methods below notice when the other end has stopped answering.

  #heard(): void {
    if (this.#probe !== undefined && !this.#session.awaitsPong) this.#endProbe();
    const isOwed = this.#confirmedId < this.#session.lastId || this.#probe || !this.hello;
    if (!isOwed) this.#owedSinceMs = undefined;
    if (!this.#isSilent) return;
    this.#isSilent = false;
    this.#dialError = undefined;
    this.#life.tell({ type: 'connection.heard' });
    this.#endDoubt();
    if (isOwed) this.#expectAnswer();
  }

  #expectAnswer(): void {
    this.#owedSinceMs ??= this.#nowMs;
    if (this.#timer === undefined) this.#checkSilence();
  }

  #checkSilence(): void {
    this.#timer = undefined;
    if (this.#owedSinceMs === undefined || this.#isSilent) return;
    const { slackMs } = this;
    const limitMs = Math.max(SILENT_MIN_MS + slackMs, 2 * (this.#roundTripMs + ANSWER_DELAY_MS));
    const leftMs = Math.max(this.#owedSinceMs, this.#session.heardAtMs) + limitMs - this.#nowMs;
    if (leftMs > 0) {
      this.#timer = this.#deps.world.clock.setTimeout(
        () => this.#checkSilence(),
        Math.ceil(leftMs),
      );
      return;
    }
    this.#isSilent = true;
    this.#timed = undefined;
    let end = (): void => {};
    const done = new Promise<void>((resolve) => {
      end = resolve;
    });
    this.#doubt = { done, end };
    this.#life.tell({ type: 'connection.silent', slackMs: Math.max(slackMs, this.#newTunnelMs) });
    this.#endWaits();
  }

  /** The extra time for which a call without another way waits on a long line, as after a change of its address. */
  get #newTunnelMs(): number {
    const { roundTrips, spareMs, maxMs } = NEW_TUNNEL;
    return this.#owner.hasOtherWay()
      ? 0
      : Math.min(roundTrips * this.#roundTripMs - spareMs, maxMs);
  }

  #endDoubt(): void {
    this.#doubt?.end();
    this.#doubt = undefined;
  }

  #endWaits(): void {
    this.#endProbe();
    this.#endGreeting();
  }

  #endProbe(): void {
    this.#probe?.end();
    this.#probe = undefined;
  }
}
