/**
 * Shows the actors of a child process to the inspector and the flight recorder of its parent. The
 * child reports their changes (`actor-list.ts`), and the parent keeps a stand-in for each actor,
 * below the node of that process.
 */

import type { AnyActorRef } from 'xstate';
import { FOUND_AT_PING } from '../../src/agent/recording/routine.ts';
import { sameValue } from '../../src/base/same-value.ts';
import type { ActorReport, Inspect } from './actor-list.ts';

type Shown = Pick<ActorReport, 'status'> &
  Partial<Pick<ActorReport, 'value' | 'context' | 'error'>>;

interface StandIn {
  readonly actor: AnyActorRef;
  readonly state: { snapshot: Shown };
}

export class Mirror {
  readonly #node: AnyActorRef;
  readonly #name: string;
  readonly #inspect: Inspect;
  readonly #standIns = new Map<string, StandIn>();
  /** The reports that have come before the charts were loaded. */
  readonly #early: ActorReport[] = [];
  #logicOf: ((machine: string) => unknown) | undefined;

  /**
   * `name` must differ for each process: the session IDs of two processes are alike. `machines` says
   * whether the stand-ins have whole charts, or only their names, which need no code to be loaded.
   */
  constructor(node: AnyActorRef, name: string, inspect: Inspect, machines: 'charts' | 'names') {
    this.#node = node;
    this.#name = name;
    this.#inspect = inspect;
    if (machines === 'names') {
      this.#logicOf = (id) => (id === '' ? undefined : { id });
      return;
    }
    // The inspector has loaded this already.
    void import('../../machines/all.ts').then(({ ALL_MACHINES }) => {
      this.#logicOf = (id) => ALL_MACHINES.find((machine) => machine.id === id);
      this.show(this.#early.splice(0));
    });
  }

  show(reports: readonly ActorReport[]): void {
    for (const report of reports) {
      if (this.#logicOf === undefined) this.#early.push(report);
      else this.#showOne(report);
    }
  }

  /** Shows all actors as stopped. */
  close(): void {
    this.#early.length = 0;
    for (const standIn of this.#standIns.values()) {
      this.#change(standIn, { ...standIn.state.snapshot, status: 'stopped' }, 'process.ended');
    }
    this.#standIns.clear();
  }

  #showOne(report: ActorReport): void {
    const { sessionId, status, value, context, error, cause } = report;
    const known = this.#standIns.get(sessionId);
    if (known === undefined && status !== 'active') return;
    const standIn = known ?? this.#add(report);
    if (status !== 'active') this.#standIns.delete(sessionId);
    const before = standIn.state.snapshot;
    // The recorder tells a change of state by the identity of the value.
    const isSame = JSON.stringify(value) === JSON.stringify(before.value);
    if (known && isSame && status === 'active' && sameValue(context, before.context)) return;
    const snapshot = { status, value: isSame ? before.value : value, context, error };
    this.#change(standIn, snapshot, cause || FOUND_AT_PING);
  }

  #add({ id, systemId, sessionId, parentSessionId = '', machine = '' }: ActorReport): StandIn {
    const state = { snapshot: { status: 'active' } };
    const actor = {
      id,
      systemId,
      sessionId: `${this.#name}/${sessionId}`,
      logic: this.#logicOf?.(machine),
      _parent: this.#standIns.get(parentSessionId)?.actor ?? this.#node,
      getSnapshot: () => state.snapshot,
    } as unknown as AnyActorRef;
    this.#standIns.set(sessionId, { actor, state });
    this.#inspect({ type: '@xstate.actor', actorRef: actor, rootId: rootOf(actor).sessionId });
    return { actor, state };
  }

  #change({ actor, state }: StandIn, snapshot: Shown, cause: string): void {
    state.snapshot = snapshot;
    this.#inspect({
      type: '@xstate.snapshot',
      actorRef: actor,
      rootId: rootOf(actor).sessionId,
      event: { type: cause },
      snapshot: actor.getSnapshot(),
    });
  }
}

function rootOf(actor: AnyActorRef): AnyActorRef {
  return actor._parent === undefined ? actor : rootOf(actor._parent);
}
