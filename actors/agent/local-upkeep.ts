/** What runs for the agent's services beside their machine: timers, checks and central settings. */

import type { LocalServicesEvent } from '../../machines/agent/local-services.steps.ts';
import type { ProbeTls } from '../../src/agent/checks/probes/connect.ts';
import { followRemoteAlias } from '../../src/agent/checks/probes/remote-alias.ts';
import { CheckRunner } from '../../src/agent/checks/runner.ts';
import type { CheckSettings, LocalView } from '../../src/agent/local/definitions.ts';
import type { CheckResult } from '../../src/agent/local/state.ts';
import type { FetchLimit } from '../../src/rpc/fetch-limit.ts';
import type { RpcCaller } from '../../src/rpc/method.ts';
import type { Log } from '../../src/world/log/log.ts';
import type { TimerId, World } from '../../src/world/world.ts';
import { CentralSettingsFollower } from './central-settings.ts';

export interface LocalUpkeepDeps {
  readonly world: World;
  readonly log: Log;
  readonly rpc: RpcCaller;
  readonly datacenter: string;
  /** Applies to each read of central settings; absent: no limit. */
  readonly fetches?: FetchLimit;
  readonly checks: CheckSettings;
  readonly probeTls: () => Promise<ProbeTls>;
}

/** The machine of the services; it receives what happens. */
export interface Recipient {
  send(event: LocalServicesEvent): void;
}

type TimerEvent = 'full-sync.due' | 'outputs.due';

export interface Delay {
  readonly afterMs: number;
  /** Up to this time is added at random. */
  readonly spreadMs: number;
}

export class LocalUpkeep {
  readonly #deps: LocalUpkeepDeps;
  readonly #timers = new Map<TimerEvent, TimerId>();
  #checks: CheckRunner | null = null;
  #central: CentralSettingsFollower | null = null;

  constructor(deps: LocalUpkeepDeps) {
    this.#deps = deps;
  }

  waitsFor(type: TimerEvent): boolean {
    return this.#timers.has(type);
  }

  /** Sends the event after the delay; replaces a running timer for it. */
  sendLater(type: TimerEvent, { afterMs, spreadMs }: Delay, machine: Recipient): void {
    const { clock, random } = this.#deps.world;
    const armed = this.#timers.get(type);
    if (armed !== undefined) clock.clearTimeout(armed);
    const due = (): void => {
      this.#timers.delete(type);
      machine.send({ type });
    };
    this.#timers.set(type, clock.setTimeout(due, afterMs + random.float() * spreadMs));
  }

  /** Runs exactly the checks of the view, and follows the central settings of its proxies. */
  reconcile(view: LocalView, machine: Recipient): void {
    this.#checks ??= this.#runChecks(machine);
    this.#checks.reconcile(view);
    this.#central ??= new CentralSettingsFollower({
      ...this.#deps,
      clock: this.#deps.world.clock,
      changed: (id, settings) => machine.send({ type: 'central.changed', id, settings }),
    });
    this.#central.reconcile(view);
  }

  hurryChecks(serviceId: string): void {
    this.#checks?.hurry(serviceId);
  }

  restartTtl(checkId: string): void {
    this.#checks?.restartTtl(checkId);
  }

  stop(): void {
    this.#central?.stop();
    this.#central = null;
    this.#checks?.stop();
    this.#checks = null;
    for (const timer of this.#timers.values()) this.#deps.world.clock.clearTimeout(timer);
    this.#timers.clear();
  }

  #runChecks(machine: Recipient): CheckRunner {
    const { world, rpc, datacenter, probeTls, checks } = this.#deps;
    const report = (results: readonly CheckResult[]): void =>
      machine.send({ type: 'checks.resulted', results });
    return new CheckRunner({
      world,
      tls: probeTls,
      settings: checks,
      report,
      followRemoteAlias: (definition, alias, signal) => {
        const deps = { rpc, clock: world.clock, datacenter, report };
        void followRemoteAlias(deps, definition, alias, signal);
      },
      doom: (id) => machine.send({ type: 'service.doomed', id }),
    });
  }
}
