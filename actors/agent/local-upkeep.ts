/** What runs for the agent's services beside their machine: timers, central settings and the rights of aliases. */

import type { LocalServicesEvent } from '../../machines/agent/local-services.steps.ts';
import type { LocalView } from '../../src/agent/local/definitions.ts';
import type { FetchLimit } from '../../src/rpc/fetch-limit.ts';
import type { RpcCaller } from '../../src/rpc/method.ts';
import type { Log } from '../../src/world/log/log.ts';
import type { TimerId, World } from '../../src/world/world.ts';
import { AliasRights, type AliasRightsDeps } from './alias-rights.ts';
import { CentralSettingsFollower } from './central-settings.ts';

export interface LocalUpkeepDeps extends Pick<AliasRightsDeps, 'node' | 'tokens' | 'rightsOf'> {
  readonly world: World;
  readonly log: Log;
  readonly rpc: RpcCaller;
  readonly datacenter: string;
  /** Applies to each read of central settings; absent: no limit. */
  readonly fetches?: FetchLimit;
}

/** The machine of the services; it receives what happens. */
export interface Recipient {
  send(event: LocalServicesEvent): void;
}

type TimerEvent = 'full-sync.due' | 'early-sync.due' | 'outputs.due' | 'verdict.overdue';

export interface Delay {
  readonly afterMs: number;
  /** Up to this time is added at random. */
  readonly spreadMs: number;
}

export class LocalUpkeep {
  readonly #deps: LocalUpkeepDeps;
  readonly #timers = new Map<TimerEvent, TimerId>();
  #central: CentralSettingsFollower | null = null;
  #aliases: AliasRights | null = null;

  constructor(deps: LocalUpkeepDeps) {
    this.#deps = deps;
  }

  waitsFor(type: TimerEvent): boolean {
    return this.#timers.has(type);
  }

  /** Sends the event after the delay; replaces a running timer for it. */
  sendLater(type: TimerEvent, { afterMs, spreadMs }: Delay, machine: Recipient): void {
    const { clock, random } = this.#deps.world;
    this.cancel(type);
    const due = (): void => {
      this.#timers.delete(type);
      machine.send({ type });
    };
    const spread = spreadMs === 0 ? 0 : random.float() * spreadMs;
    this.#timers.set(type, clock.setTimeout(due, afterMs + spread));
  }

  cancel(type: TimerEvent): void {
    const armed = this.#timers.get(type);
    if (armed !== undefined) this.#deps.world.clock.clearTimeout(armed);
    this.#timers.delete(type);
  }

  /** Follows the central settings of the view's proxies, and the rights of its aliases. */
  reconcile(view: LocalView, machine: Recipient): void {
    this.#central ??= new CentralSettingsFollower({
      ...this.#deps,
      clock: this.#deps.world.clock,
      changed: (id, settings) => machine.send({ type: 'central.changed', id, settings }),
    });
    this.#central.reconcile(view);
    this.#aliases ??= new AliasRights({
      ...this.#deps,
      clock: this.#deps.world.clock,
      judged: (id, verdict, isUnconfirmed) =>
        machine.send({ type: 'alias.judged', id, verdict, isUnconfirmed }),
    });
    this.#aliases.reconcile(view);
  }

  stop(): void {
    this.#central?.stop();
    this.#central = null;
    this.#aliases?.stop();
    this.#aliases = null;
    for (const timer of this.#timers.values()) this.#deps.world.clock.clearTimeout(timer);
    this.#timers.clear();
  }
}
