/**
 * The messages of the inspector's stream, one JSON object each.
 *
 * The three `@xstate.*` types are those that Stately's inspector accepts from a WebSocket, so that
 * it can be used too. Types that it does not support have our own prefix and are sent only to our
 * page.
 */

/** The version of Stately's inspection protocol that defines these types. */
export const PROTOCOL_VERSION = '0.7.2';

/** A JSON value. */
/** In place of a text that is not declared as safe. */
export const HIDDEN = '(hidden)';

export type Json =
  null | boolean | number | string | readonly Json[] | { readonly [key: string]: Json };

interface Inspection {
  readonly sessionId: string;
  readonly rootId: string;
  /** Milliseconds since the Unix epoch, as text. */
  readonly createdAt: string;
  readonly id: string;
  readonly _version: string;
}

export interface ActorSnapshot {
  readonly status: string;
  /** State of a machine; absent for other actors. */
  readonly value?: Json;
  readonly context?: Json;
  readonly output?: Json;
  readonly error?: Json;
}

export interface ActorAppeared extends Inspection {
  readonly type: '@xstate.actor';
  readonly name: string;
  readonly parentId: string | null;
  readonly snapshot: ActorSnapshot;
  /** The machine as JSON text. Only for Stately's inspector; our page uses the machine's name. */
  readonly definition?: string;
  /** Name in the actor system, and ID of the actor's machine. */
  readonly systemId: string | null;
  readonly machine: string | null;
}

export interface EventReceived extends Inspection {
  readonly type: '@xstate.event';
  readonly event: { readonly type: string; readonly [key: string]: Json };
  readonly sourceId: string | null;
}

export interface SnapshotChanged extends Inspection {
  readonly type: '@xstate.snapshot';
  readonly event: { readonly type: string };
  readonly snapshot: ActorSnapshot;
}

/** A message of the route table. It may also appear as an `@xstate.event`. */
export interface MessageSent {
  readonly type: '@mobius.message';
  readonly id: string;
  readonly createdAt: string;
  readonly from: string;
  readonly to: string;
  readonly event: { readonly type: string; readonly [key: string]: Json };
  /** The actor that received it; null if there was none, or the receiver is not an actor. */
  readonly sessionId: string | null;
  /** Present if it repeats while nothing happens. */
  readonly routine?: true;
}

/** An actor has entered states; snapshots, which are sent at intervals, may never show them. */
export interface StateEntered {
  readonly type: '@mobius.state';
  readonly id: string;
  readonly createdAt: string;
  readonly sessionId: string;
  /** The actor's name; the actor may have ended by now. */
  readonly name: string;
  /** Paths, joined by ` | `: `health.critical`. */
  readonly state: string;
  /** Type of the event that caused it, or the cause that the chart names on the arrow. */
  readonly cause: string;
  /** The transitions that it took. A recording does not have them. */
  readonly taken?: readonly TakenTransition[];
  /** Present if the actor only goes round a loop that it has shown before. */
  readonly routine?: true;
}

/** The IDs of a transition's source and target. */
export type TakenTransition = readonly [source: string, target: string];

/** Numbers for the chart of an actor's crowd, which the page cannot count from the running actors. */
export interface Census {
  readonly type: '@mobius.census';
  readonly sessionId: string;
  /** By the ID of a state: the rows of a table in it, or the children that have ended in it. */
  readonly counts: { readonly [state: string]: number };
}

/** A process that the demo can stop and start again. */
export interface Switchable {
  readonly name: string;
  readonly datacenter: string;
  readonly kind: 'server' | 'gateway';
}

export interface RouteLine {
  readonly from: string;
  readonly type: string;
  readonly to: string;
  readonly why: string;
}

/** The first message on each connection. The page must discard all earlier data. */
export interface Hello {
  readonly type: '@mobius.hello';
  readonly name: string;
  readonly version: string;
  readonly pid: number;
  /** The inspectors of other processes, which the page also connects to. */
  readonly neighbours: readonly { readonly name: string; readonly url: string }[];
  /** Only the demo has these. */
  readonly switchable?: readonly Switchable[];
  readonly routes: readonly RouteLine[];
  readonly charts: readonly Chart[];
}

export interface Supervision {
  readonly type: '@mobius.supervision';
  readonly sessionId: string;
  readonly strategy: string;
  readonly intensity: number;
  readonly recentRestarts: number;
  readonly children: readonly SupervisedChild[];
}

export interface SupervisedChild {
  readonly id: string;
  readonly status: string;
  readonly restarts: number;
  readonly lastError?: string;
}

/** An actor has ended; it is removed from the tree. */
export interface ActorEnded {
  readonly type: '@mobius.ended';
  readonly sessionId: string;
}

/** Total message counts of the routes that had traffic since the last batch. */
export interface Traffic {
  readonly type: '@mobius.traffic';
  /** Pairs of an index in `Hello.routes` and a count. */
  readonly counts: readonly (readonly [number, number])[];
}

export interface Totals {
  readonly type: '@mobius.totals';
  readonly messages: number;
  readonly events: number;
  readonly deadLetters: number;
  /** Events and messages not sent to this page because there were too many. */
  readonly dropped: number;
  /** Actors not tracked because there were too many. */
  readonly untracked: number;
  /** Messages that are missing in the route table. */
  readonly unlisted: number;
  /** Wall clock of the process, ms since the Unix epoch. */
  readonly at: number;
}

export type ForStately = ActorAppeared | EventReceived | SnapshotChanged;

export type ForPage =
  | ForStately
  | MessageSent
  | StateEntered
  | Hello
  | Supervision
  | Census
  | ActorEnded
  | Traffic
  | Totals;

/** A statechart as data for the drawing. */
export interface Chart {
  readonly id: string;
  readonly root: ChartState;
  /** The transitions of all states, in document order. */
  readonly transitions: readonly ChartTransition[];
  /** The ID of a state that is drawn alone, while it is active and all details are not asked for. */
  readonly focus?: string;
  /** The chart that many children of this actor, or the rows of its table, each follow. */
  readonly crowd?: { readonly machine: string; readonly title: string; readonly isTable: boolean };
}

export interface ChartState {
  /** Path from the machine, joined by dots: `gossip-pool.present.alone`. */
  readonly id: string;
  readonly key: string;
  readonly kind: 'atomic' | 'compound' | 'parallel' | 'final' | 'history';
  /** What the state means, as written in the chart; empty if the chart does not say. */
  readonly description: string;
  /** Whether the chart tags the state as `trouble`: in it, the actor cannot do its job. */
  readonly isTrouble: boolean;
  readonly initial: string | null;
  /** Names of the actors that run while the state is active. */
  readonly invokes: readonly string[];
  readonly entry: readonly string[];
  readonly exit: readonly string[];
  readonly states: readonly ChartState[];
}

export interface ChartTransition {
  readonly source: string;
  /** Null: the state does not change. */
  readonly target: string | null;
  /** XState's event type; empty for `always`. */
  readonly event: string;
  /** The event in words, such as `failed` or `after 5 s`; empty for `always`. */
  readonly trigger: string;
  /** The guard in words, such as `if it has gateways`. */
  readonly guard: string | null;
  readonly description: string;
  readonly actions: readonly string[];
  /** Present if only a bug can cause it. It is listed with its state, and not drawn. */
  readonly isBug?: true;
}
