/**
 * Runs the checks of this agent, with one small runner for each, all on the world's clock. When the
 * list of checks changes, it starts new ones and stops removed ones. It reports the results.
 */

import type { TimerId } from '../../world/world.ts';
import {
  type CheckDefinition,
  type CheckRun,
  type CheckSettings,
  type LocalCheck,
  type LocalView,
  outputLimit,
  type ProbeRun,
} from '../local/definitions.ts';
import type { CheckResult } from '../local/state.ts';
import type { ProbeWorld } from './probes/connect.ts';
import type { ProbeResult } from './probes/result.ts';
import { probe } from './probes.ts';

/**
 * First pause after a run of a check that has never passed; it grows up to the check's interval. A
 * new service is often registered just before it listens.
 */
export const FIRST_RETRY_MS = 250;
/** The same for a proxy that has just accepted its listeners and is about to open them. */
const HURRIED_RETRY_MS = 50;
/** Growth of the pauses: a service is detected as healthy at most a quarter later than possible. */
const RETRY_GROWTH = 1.25;
/**
 * At start, first runs are spread over this time for each check, up to the check's interval: a host
 * may have thousands of checks.
 */
export const BOOT_SPREAD_MS = 10;
/** How often the runner looks for services to deregister because a check stayed critical. */
export const REAP_INTERVAL_MS = 30_000;

export interface CheckRunnerDeps extends ProbeWorld {
  readonly settings: Pick<CheckSettings, 'outputBytesMax'>;
  readonly report: (results: readonly CheckResult[]) => void;
  /** Keeps an alias check of another node up to date until `signal` is aborted. */
  readonly followRemoteAlias: (
    definition: CheckDefinition,
    alias: Extract<CheckRun, { kind: 'alias' }>,
    signal: AbortSignal,
  ) => void;
  /** A check of the service was critical for too long: deregister the service. */
  readonly doom: (serviceId: string) => void;
}

interface ProbeStart {
  readonly definition: CheckDefinition;
  readonly run: ProbeRun;
  /** Status before the first run. */
  readonly status: string;
  readonly spreadMs: number;
}

interface Runner {
  readonly definition: CheckDefinition;
  /** Differs from the definition's run when the check goes through a proxy. */
  readonly run: CheckRun;
  stop(): void;
  /** Restarts the TTL of a TTL check. */
  restart(): void;
  /** Runs a critical check now, and retries it at short intervals. */
  hurry(): void;
}

const IDLE = { stop: () => {}, restart: () => {}, hurry: () => {} };

export class CheckRunner {
  readonly #deps: CheckRunnerDeps;
  readonly #runners = new Map<string, Runner>();
  readonly #criticalSince = new Map<string, number>();
  #view: LocalView | null = null;
  #reaper: TimerId;

  constructor(deps: CheckRunnerDeps) {
    this.#deps = deps;
    this.#reaper = this.#armReaper();
  }

  /** Runs exactly the checks of `view`. Unchanged ones keep running. */
  reconcile(view: LocalView): void {
    const spreadMs = this.#view === null ? view.checks.size * BOOT_SPREAD_MS : 0;
    this.#view = view;
    for (const [id, runner] of this.#runners) {
      const definition = view.checks.get(id)?.definition;
      const same = definition === runner.definition && runOf(view, definition) === runner.run;
      if (same) continue;
      runner.stop();
      this.#runners.delete(id);
    }
    for (const [id, local] of view.checks) {
      this.#noteCritical(id, local);
      if (!this.#runners.has(id))
        this.#runners.set(id, this.#start(local, runOf(view, local.definition), spreadMs));
    }
    for (const id of this.#criticalSince.keys()) {
      if (!view.checks.has(id)) this.#criticalSince.delete(id);
    }
  }

  restartTtl(id: string): void {
    this.#runners.get(id)?.restart();
  }

  /** Runs the critical checks of a service at once, without waiting for their intervals. */
  hurry(serviceId: string): void {
    for (const runner of this.#runners.values()) {
      if (runner.definition.serviceId === serviceId) runner.hurry();
    }
  }

  stop(): void {
    for (const runner of this.#runners.values()) runner.stop();
    this.#runners.clear();
    this.#deps.world.clock.clearTimeout(this.#reaper);
  }

  #noteCritical(id: string, { check }: LocalCheck): void {
    if (check.Status !== 'critical') this.#criticalSince.delete(id);
    else if (!this.#criticalSince.has(id)) {
      this.#criticalSince.set(id, this.#deps.world.clock.monotonic());
    }
  }

  #armReaper(): TimerId {
    return this.#deps.world.clock.setTimeout(() => {
      this.#reap();
      this.#reaper = this.#armReaper();
    }, REAP_INTERVAL_MS);
  }

  #reap(): void {
    const now = this.#deps.world.clock.monotonic();
    const doomed = new Set<string>();
    for (const [id, since] of this.#criticalSince) {
      const definition = this.#view?.checks.get(id)?.definition;
      if (definition === undefined || definition.serviceId === '') continue;
      const afterMs = definition.deregisterServiceAfterMs;
      if (afterMs > 0 && now - since >= afterMs) doomed.add(definition.serviceId);
    }
    for (const id of doomed) this.#deps.doom(id);
  }

  #start({ check, definition }: LocalCheck, run: CheckRun, spreadMs: number): Runner {
    switch (run.kind) {
      case 'ttl':
        return this.#startTtl(definition, run);
      case 'alias': {
        const stopping = new AbortController();
        const remote = run.node !== '' && run.node !== check.Node;
        if (remote) this.#deps.followRemoteAlias(definition, run, stopping.signal);
        return { ...IDLE, definition, run, stop: () => stopping.abort() };
      }
      case 'maintenance':
        return { ...IDLE, definition, run };
      default:
        return this.#startProbe({ definition, run, status: check.Status, spreadMs });
    }
  }

  #startTtl(definition: CheckDefinition, run: Extract<CheckRun, { kind: 'ttl' }>): Runner {
    const { clock } = this.#deps.world;
    const expire = (): void => {
      const last = this.#view?.checks.get(definition.id)?.check.Output ?? '';
      const output = expiredText(last);
      this.#deps.report([{ id: definition.id, status: 'critical', output }]);
    };
    let timer = clock.setTimeout(expire, run.ttlMs);
    const stop = (): void => clock.clearTimeout(timer);
    const restart = (): void => {
      stop();
      timer = clock.setTimeout(expire, run.ttlMs);
    };
    return { ...IDLE, definition, run, stop, restart };
  }

  /**
   * The first run starts within `spreadMs`. A check that is critical and has not passed since its
   * start is retried at short intervals, so that a service is used as soon as possible. This
   * includes a service that was registered again with another address: its check starts with the
   * old status.
   */
  #startProbe({ definition, run, status: first, spreadMs }: ProbeStart): Runner {
    const { clock, random } = this.#deps.world;
    const { intervalMs } = run;
    const outputMax = outputLimit(definition, this.#deps.settings);
    const threshold = new Threshold(definition);
    const stopping = new AbortController();
    let retryMs = FIRST_RETRY_MS;
    let critical = first === 'critical';
    let running = false;
    const once = async (): Promise<void> => {
      running = true;
      const result = await probe(this.#deps, run, outputMax, stopping.signal);
      running = false;
      if (stopping.signal.aborted) return;
      const status = threshold.take(result.status, result.counts);
      if (status !== null) {
        this.#deps.report([{ id: definition.id, status, output: result.output }]);
      }
      if (status !== null) critical = status === 'critical';
      if (result.status !== 'critical') retryMs = intervalMs;
      timer = clock.setTimeout(() => void once(), critical ? retryMs : intervalMs);
      if (critical) retryMs = Math.min(RETRY_GROWTH * retryMs, intervalMs);
    };
    const firstMs = random.float() * Math.min(spreadMs, intervalMs);
    let timer = clock.setTimeout(() => void once(), firstMs);
    const stop = (): void => {
      stopping.abort();
      clock.clearTimeout(timer);
    };
    const hurry = (): void => {
      if (!critical) return;
      retryMs = HURRIED_RETRY_MS;
      if (running) return;
      clock.clearTimeout(timer);
      timer = clock.setTimeout(() => void once(), 0);
    };
    return { ...IDLE, definition, run, stop, hurry };
  }
}

/** A check of a service behind a proxy may have to go through the proxy. */
function runOf({ exposed }: LocalView, definition: CheckDefinition): CheckRun {
  return exposed.get(definition.id)?.run ?? definition.run;
}

const EXPIRED = 'TTL expired';

function expiredText(last: string): string {
  if (last === '' || last.startsWith(EXPIRED)) return last === '' ? EXPIRED : last;
  return `${EXPIRED} (last output before timeout follows): ${last}`;
}

type ThresholdLimits = Pick<
  CheckDefinition,
  'successBeforePassing' | 'failuresBeforeWarning' | 'failuresBeforeCritical'
>;

/**
 * Counts equal results in a row. Both counters start at their limits, so that the first result
 * counts at once; a warning counts as a success.
 */
export class Threshold {
  readonly #limits: ThresholdLimits;
  #good: number;
  #bad: number;

  constructor(limits: ThresholdLimits) {
    this.#limits = limits;
    this.#good = limits.successBeforePassing;
    this.#bad = limits.failuresBeforeCritical;
  }

  /** The status to report; `null` while there are not enough equal results. */
  take(status: ProbeResult['status'], counts?: 'at once'): ProbeResult['status'] | null {
    const { successBeforePassing, failuresBeforeWarning, failuresBeforeCritical } = this.#limits;
    if (counts === 'at once') return status;
    if (status === 'critical') {
      this.#good = 0;
      this.#bad += 1;
      if (this.#bad >= failuresBeforeCritical) return status;
      return failuresBeforeWarning > 0 && this.#bad >= failuresBeforeWarning ? 'warning' : null;
    }
    this.#bad = 0;
    this.#good += 1;
    return this.#good >= successBeforePassing ? status : null;
  }
}
