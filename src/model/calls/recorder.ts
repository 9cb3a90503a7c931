/**
 * Records the calls of one sidecar or gateway, and reports them to its agent a second later. A call only
 * adds to counters here, and nothing runs while nobody calls.
 */

import { shortName } from '../../base/text/short-name.ts';
import { SECOND_MS } from '../../base/time.ts';
import type { AgentHttp } from '../../wire/http/agent-client.ts';
import { UnexpectedStatusError } from '../../wire/http/client.ts';
import { isCut } from '../../world/cuts.ts';
import type { Clock, TimerId } from '../../world/world.ts';
import type { CallerId } from './callers.ts';
import { FOLD_LIMITS, FoldedRecords } from './folding.ts';
import {
  type CallRecord,
  type CallReport,
  type NumberedCall,
  type Outcome,
  REASON_LENGTH_MAX,
  REPEAT_REPORT_MS,
} from './records.ts';

const NOT_FOUND = 404;
const REPORT_MS = SECOND_MS;
const RETRY_MS = 5 * SECOND_MS;
/** The bytes of open calls are reported this often, for so many of them in turn. */
const PROGRESS = { everyMs: 4 * SECOND_MS, callsMax: 200 } as const;
/** Of the calls that have begun, and of the long ones that have ended. Further reports follow at once. */
const CALLS_IN_REPORT_MAX = 500;
/**
 * A gateway or the caller may learn of a withdrawal first, and reset the call. If the sidecar learns of it
 * within this time, the call counts as ended. So the record of a broken call waits that long.
 */
export const LATE_REASON_MS = 3 * SECOND_MS;

export interface RecorderDeps {
  readonly clock: Clock;
  /** Returns nothing if the report cannot be lost while the agent runs. `unsupported`: that is Consul. */
  readonly send: (report: CallReport) => undefined | Promise<'taken' | 'failed' | 'unsupported'>;
}

type Called = Pick<CallRecord, 'Caller' | 'Service' | 'Site' | 'Address'>;

export class RecordedCall {
  /** 0 until it was reported as open. */
  id = 0;
  isWaiting = true;
  #sent = 0;
  #received = 0;
  readonly #recorder: CallRecorder;
  readonly #called: Called;
  readonly #startMs: number;

  constructor(recorder: CallRecorder, called: Called, startMs: number) {
    this.#recorder = recorder;
    this.#called = called;
    this.#startMs = startMs;
  }

  countSent(bytes: number): void {
    this.#sent += bytes;
    if (!this.isWaiting) this.#recorder.noteProgress(this);
  }

  countReceived(bytes: number): void {
    this.#received += bytes;
    if (!this.isWaiting) this.#recorder.noteProgress(this);
  }

  /** The text of another error may have a port number, which would keep equal calls from folding. */
  end(error?: Error): void {
    if (isCut(error)) this.#recorder.noteEnd(this, 'ended', error.message);
    else if (error) this.#recorder.noteBreak(this);
    else this.#recorder.noteEnd(this, 'closed', '');
  }

  /** Says that the call has broken because it had lost its right. */
  explain(reason: string): void {
    this.#recorder.noteLateReason(this, reason);
  }

  describe(nowMs: number, Outcome: Outcome, reason: string): CallRecord {
    const { Caller, Service, Site, Address } = this.#called;
    return {
      Caller: withShortNames(Caller),
      Service,
      Site,
      Node: '',
      Address,
      StartMs: Math.floor(this.#startMs),
      EndMs: Math.floor(Math.max(nowMs, this.#startMs)),
      Calls: 1,
      Sent: this.#sent,
      Received: this.#received,
      Outcome,
      Reason: reason.slice(0, REASON_LENGTH_MAX),
    };
  }
}

/** A site chooses the names in its certificates, and must not fill the records or spoil a report with one. */
function withShortNames(caller: CallerId): CallerId {
  const [Name, Place] = [shortName(caller.Name), shortName(caller.Place)];
  return Name === caller.Name && Place === caller.Place ? caller : { ...caller, Name, Place };
}

export class CallRecorder {
  readonly #deps: RecorderDeps;
  readonly #service: string;
  readonly #run: string;
  readonly #open = new Set<RecordedCall>();
  /** The open calls that the agent does not know, and those whose bytes it does not. */
  readonly #begun = new Set<RecordedCall>();
  readonly #moved = new Set<RecordedCall>();
  /** The calls that wait for a late reason, the oldest first. */
  readonly #broken = new Map<
    RecordedCall,
    { readonly record: CallRecord; readonly atMs: number }
  >();
  /** The ends of calls that the agent knows as open. */
  #endings: NumberedCall[] = [];
  #taken = new FoldedRecords(FOLD_LIMITS.taken);
  #refused = new FoldedRecords(FOLD_LIMITS.refused);
  #state: 'recording' | 'stopped' | 'unsupported' = 'recording';
  #timer: { readonly id: TimerId; readonly dueMs: number } | undefined;
  #isSending = false;
  #unsent: CallReport | undefined;
  #progressAtMs = 0;
  #seq = 0;
  #lastId = 0;

  /** The first report tells the agent that a run has begun, so that it can mark its loss. */
  constructor(deps: RecorderDeps, service: string, run: string) {
    this.#deps = deps;
    this.#service = service;
    this.#run = run;
    this.#report();
  }

  begin(called: Called): RecordedCall {
    const call = new RecordedCall(this, called, this.#deps.clock.now());
    if (this.#state !== 'recording') return call;
    this.#open.add(call);
    this.#begun.add(call);
    this.#reportIn(REPORT_MS);
    return call;
  }

  refuse(Caller: CallerId, reason: string): void {
    if (this.#state !== 'recording') return;
    const nowMs = this.#deps.clock.now();
    const called = { Caller, Service: this.#service, Site: '', Address: '' };
    this.#refused.add(new RecordedCall(this, called, nowMs).describe(nowMs, 'refused', reason));
    this.#reportIn(REPORT_MS);
  }

  noteProgress(call: RecordedCall): void {
    call.isWaiting = true;
    if (!this.#open.has(call)) return;
    this.#moved.add(call);
    this.#reportIn(PROGRESS.everyMs);
  }

  noteEnd(call: RecordedCall, outcome: Outcome, reason: string): void {
    if (this.#close(call))
      this.#queue(call, call.describe(this.#deps.clock.now(), outcome, reason));
  }

  noteBreak(call: RecordedCall): void {
    if (!this.#close(call)) return;
    const { clock } = this.#deps;
    this.#queueBroken(LATE_REASON_MS);
    const record = call.describe(clock.now(), 'broken', '');
    this.#broken.set(call, { record, atMs: clock.monotonic() });
  }

  noteLateReason(call: RecordedCall, reason: string): void {
    const broken = this.#broken.get(call);
    if (broken === undefined) return;
    this.#broken.delete(call);
    this.#queue(call, call.describe(broken.record.EndMs, 'ended', reason));
  }

  /** Ends the open calls with this reason, and sends the last report. */
  stop(reason: string): void {
    if (this.#state !== 'recording') return;
    for (const call of [...this.#open]) this.noteEnd(call, 'ended', reason);
    this.#state = 'stopped';
    this.#report();
  }

  /** Returns false if the call was not open. */
  #close(call: RecordedCall): boolean {
    if (!this.#open.delete(call)) return false;
    (call.id === 0 ? this.#begun : this.#moved).delete(call);
    this.#reportIn(REPORT_MS);
    return true;
  }

  #queue({ id: ID }: RecordedCall, Record: CallRecord): void {
    if (ID === 0) this.#taken.add(Record);
    else this.#endings.push({ ID, Record });
  }

  #queueBroken(leastAgeMs: number): void {
    const nowMs = this.#deps.clock.monotonic();
    for (const [call, { record, atMs }] of this.#broken) {
      if (nowMs - atMs < leastAgeMs) return;
      this.#broken.delete(call);
      this.#queue(call, record);
    }
  }

  /** A sign of life gives way to an earlier report. */
  #reportIn(delayMs: number): void {
    const { clock } = this.#deps;
    if (this.#isSending || (this.#timer && this.#timer.dueMs <= delayMs)) return;
    if (this.#timer && this.#unsent) return;
    if (this.#timer) clock.clearTimeout(this.#timer.id);
    this.#timer = { id: clock.setTimeout(() => this.#report(), delayMs), dueMs: delayMs };
  }

  #report(): void {
    if (this.#timer) this.#deps.clock.clearTimeout(this.#timer.id);
    this.#timer = undefined;
    if (this.#isSending) return;
    const report = this.#unsent ?? this.#takeReport();
    this.#unsent = undefined;
    const sending = this.#deps.send(report);
    if (sending === undefined) {
      this.#goOn(report, false);
      return;
    }
    this.#isSending = true;
    void sending.then((result) => {
      this.#isSending = false;
      if (result === 'taken') this.#goOn(report, true);
      else if (result === 'unsupported') this.#giveUp();
      else if (this.#state === 'recording') {
        this.#unsent = report;
        this.#reportIn(RETRY_MS);
      }
    });
  }

  /** An agent sees the end of its own sidecars. Any other must show that it still has its open calls. */
  #goOn({ IsLast }: CallReport, needsSignsOfLife: boolean): void {
    if (IsLast) return;
    const waiting = Math.max(this.#begun.size, this.#endings.length);
    if (this.#state === 'stopped' || waiting >= CALLS_IN_REPORT_MAX) this.#report();
    else if (waiting + this.#broken.size > 0 || !this.#taken.isEmpty || !this.#refused.isEmpty)
      this.#reportIn(REPORT_MS);
    else if (this.#moved.size > 0) this.#reportIn(PROGRESS.everyMs);
    else if (needsSignsOfLife && this.#open.size > 0) this.#reportIn(REPEAT_REPORT_MS);
  }

  #giveUp(): void {
    this.#state = 'unsupported';
    for (const calls of [this.#open, this.#begun, this.#moved, this.#broken]) calls.clear();
  }

  #takeReport(): CallReport {
    const { clock } = this.#deps;
    const Open = this.#takeOpen(this.#begun, CALLS_IN_REPORT_MAX);
    if (clock.monotonic() - this.#progressAtMs >= PROGRESS.everyMs) {
      this.#progressAtMs = clock.monotonic();
      Open.push(...this.#takeOpen(this.#moved, PROGRESS.callsMax));
    }
    this.#queueBroken(this.#state === 'stopped' ? 0 : LATE_REASON_MS);
    const brief = [...this.#taken.all, ...this.#refused.all].map((Record) => ({ ID: 0, Record }));
    this.#taken = new FoldedRecords(FOLD_LIMITS.taken);
    this.#refused = new FoldedRecords(FOLD_LIMITS.refused);
    const Ended = [...this.#endings.splice(0, CALLS_IN_REPORT_MAX), ...brief];
    const IsLast = this.#state === 'stopped' && this.#endings.length === 0;
    return { Service: this.#service, Run: this.#run, Seq: ++this.#seq, Open, Ended, IsLast };
  }

  #takeOpen(calls: Set<RecordedCall>, countMax: number): NumberedCall[] {
    const nowMs = this.#deps.clock.now();
    const taken: NumberedCall[] = [];
    for (const call of calls) {
      if (taken.length >= countMax) break;
      calls.delete(call);
      call.isWaiting = false;
      call.id ||= ++this.#lastId;
      taken.push({ ID: call.id, Record: call.describe(nowMs, 'open', '') });
    }
    return taken;
  }
}

/** The `send` of a recorder in a process of its own. A failure is not logged: its other requests fail too. */
export function createHttpSender(agent: Pick<AgentHttp, 'send'>): RecorderDeps['send'] {
  return (report) =>
    agent.send('PUT /v1/internal/calls/{service}', { service: report.Service }, report).then(
      () => 'taken' as const,
      (error: unknown) =>
        error instanceof UnexpectedStatusError && error.status === NOT_FOUND
          ? 'unsupported'
          : 'failed',
    );
}
