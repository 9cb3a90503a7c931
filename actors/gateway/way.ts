/** Binds the chart of one way to its legs, and logs its changes. */

import { type Actor, type AnyActorRef, createActor } from 'xstate';
import { wayMachine } from '../../machines/gateway/way.ts';
import { sameValue } from '../../src/base/same-value.ts';
import type { Leg, WayFacts } from '../../src/federation/ways/legs.ts';
import type { WayReport } from '../../src/wire/tunnel/messages.ts';
import type { Log } from '../../src/world/log/log.ts';

export interface WayDeps {
  readonly parent: AnyActorRef;
  readonly log: Log;
  readonly to: string;
  /** The chart has a new report, perhaps at the end of a trial. */
  reported(): void;
}

export class Way {
  static readonly #bindings = new WeakMap<AnyActorRef, Way>();
  static readonly #logic = wayMachine.provide({
    actions: {
      report: ({ self }, { way }) => {
        const bound = Way.#bindings.get(self);
        if (bound) bound.#take(way);
      },
    },
  });

  readonly #deps: WayDeps;
  readonly #actor: Actor<typeof wayMachine>;
  #legs: readonly Leg[] = [];
  #report: WayReport | undefined;
  #logged: WayReport | undefined;
  #turn = 0;

  constructor(deps: WayDeps, facts: WayFacts) {
    const { parent, to } = deps;
    this.#deps = deps;
    this.#actor = createActor(Way.#logic, { parent, id: `way.${to}`, input: { to, facts } });
    Way.#bindings.set(this.#actor, this);
    this.#actor.start();
  }

  /** In the order of preference. */
  get legs(): readonly Leg[] {
    return this.#legs;
  }

  nextTurn(): number {
    this.#turn += 1;
    return this.#turn;
  }

  /** `legs` are best first. Returns what the chart makes of them. */
  update(legs: readonly Leg[], facts: WayFacts): WayReport | undefined {
    const known = this.#actor.getSnapshot().context.facts;
    if (!sameValue(known, facts)) this.#actor.send({ type: 'legs.changed', facts });
    const report = this.#report;
    // A direct way that has just returned is still on trial.
    const isSecond = ({ relays }: Leg) => Number(report?.kind === 'relayed' && relays.length === 0);
    this.#legs = legs.toSorted((a, b) => isSecond(a) - isSecond(b));
    if (report !== undefined) this.#log(report);
    return report;
  }

  stop(): void {
    this.#actor.send({ type: 'shutdown' });
  }

  #take(report: WayReport): void {
    this.#report = report;
    this.#deps.reported();
  }

  /** The link of a server warns if a datacenter does not answer. A detour is known only here. */
  #log(report: WayReport): void {
    const { to: datacenter, kind: way, relays, problem } = report;
    const { kind: before = 'none', relays: passed = [] } = this.#logged ?? {};
    this.#logged = report;
    if (before === way && sameValue(passed, relays)) return;
    const isDetour = way === 'relayed' && problem !== '' && before !== 'none';
    this.#deps.log[isDetour ? 'warn' : 'info']('the way to a datacenter has changed', {
      datacenter,
      way,
      ...(relays.length > 0 && { relays }),
      ...(problem && { problem }),
    });
  }
}
