/**
 * Tells the leader which services and checks of this agent the catalog lacks, so that `mobius status`
 * names them on every node. An agent that lacks nothing sends nothing.
 */

import type { LocalView } from '../../src/agent/local/definitions.ts';
import { textOf } from '../../src/base/errors/text.ts';
import { sameValue } from '../../src/base/same-value.ts';
import { REPORT_EVERY_MS, reportedAbsences } from '../../src/federation/overview/unregistered.ts';
import type { Unregistered } from '../../src/model/federation/overview.ts';
import { isUnknownMethod } from '../../src/rpc/errors.ts';
import type { RpcCaller } from '../../src/rpc/method.ts';
import { OPERATOR_REPORT_UNREGISTERED } from '../../src/rpc/methods/overview.ts';
import type { Log } from '../../src/world/log/log.ts';
import type { Clock, TimerId } from '../../src/world/world.ts';

/** Changes within this time are sent together, and what the next write mends is not sent at all. */
const GATHER_MS = 1_000;
/** Consul and earlier releases log an error for each report. */
const UNKNOWN_PAUSE_MS = 30 * REPORT_EVERY_MS;

export interface AbsenceReportsDeps {
  /** Adds the agent's own token. */
  readonly rpc: RpcCaller;
  readonly clock: Clock;
  readonly log: Log;
  readonly datacenter: string;
  readonly node: string;
}

export class AbsenceReports {
  readonly #deps: AbsenceReportsDeps;
  #absent: LocalView['absent'] | undefined;
  #items: readonly Unregistered[] = [];
  /** Whether the leader may hold a report that names something. */
  #isReported = false;
  #silentUntilMs = 0;
  #timer: TimerId | undefined;

  constructor(deps: AbsenceReportsDeps) {
    this.#deps = deps;
  }

  follow({ absent }: LocalView): void {
    if (absent === this.#absent) return;
    this.#absent = absent;
    const items = reportedAbsences(absent.values());
    if (sameValue(items, this.#items)) return;
    this.#items = items;
    this.#sendAfter(GATHER_MS);
  }

  stop(): void {
    if (this.#timer !== undefined) this.#deps.clock.clearTimeout(this.#timer);
    this.#timer = undefined;
    this.#absent = undefined;
    this.#items = [];
  }

  #sendAfter(ms: number): void {
    const { clock } = this.#deps;
    if (this.#timer !== undefined) clock.clearTimeout(this.#timer);
    this.#timer = clock.setTimeout(() => this.#send(), ms);
  }

  /** A report that fails is not repeated early: the next one follows, and the leader forgets old ones. */
  #send(): void {
    const { rpc, clock, log, datacenter: Datacenter, node: Node } = this.#deps;
    const Items = this.#items;
    this.#timer = undefined;
    if (Items.length > 0) this.#sendAfter(REPORT_EVERY_MS);
    else if (!this.#isReported) return;
    if (clock.monotonic() < this.#silentUntilMs) return;
    this.#isReported = Items.length > 0;
    const request = { Datacenter, Token: '', Node, Items };
    rpc.call(OPERATOR_REPORT_UNREGISTERED, request).catch((error: unknown) => {
      if (isUnknownMethod(textOf(error)))
        this.#silentUntilMs = clock.monotonic() + UNKNOWN_PAUSE_MS;
      log.debug('cannot tell the leader what the catalog lacks', { error });
    });
  }
}
