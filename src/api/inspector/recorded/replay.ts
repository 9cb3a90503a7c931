/**
 * A position in a recording, and the model of each node as it stood there. Nothing is computed
 * again: each state is the one that the node has written down.
 */

import type { Entry, RecordedActor } from '../../../agent/recording/format.ts';
import { ProcessModel, TRAIL_MAX } from '../drawing/process-model.ts';
import { type ForPage, PROTOCOL_VERSION, type SupervisedChild } from '../stream.ts';
import { type ArrowedEntry, withArrows } from './arrows.ts';
import type { Flight, FlightNode } from './flight.ts';
import { type Incident, incidentsOf, SAME_END_MS } from './incidents.ts';
import { withDistinctNames } from './names.ts';
import { isTrouble, type Span, type Step, spansOf, stepsOf } from './steps.ts';

/** What an actor sends within this time after a step is shown as following from it. */
const FOLLOWS_MS = 1_000;
const FOLLOWING_MAX = 12;

/** The first index of `items` at which `isLater` holds. It must hold for all after that. */
function firstLater<Item>(items: readonly Item[], isLater: (item: Item, at: number) => boolean) {
  let [low, high] = [0, items.length];
  while (low < high) {
    const middle = (low + high) >>> 1;
    if (isLater(items[middle] as Item, middle)) high = middle;
    else low = middle + 1;
  }
  return low;
}

export class Replay {
  readonly flight: Flight;
  readonly nodes: readonly ReplayedNode[];
  readonly steps: readonly Step[];
  readonly incidents: readonly Incident[];
  readonly whole: Span;
  /** The moment that is shown. */
  at = 0;
  /** The number of steps that have happened. */
  done = 0;
  /** The last of them, unless the moment was chosen by its time. */
  step: Step | undefined;

  constructor(recorded: Flight) {
    const flight = withArrows(withDistinctNames(recorded));
    this.flight = flight;
    this.nodes = flight.nodes.map((node) => new ReplayedNode(node, flight));
    this.steps = stepsOf(flight.nodes);
    this.incidents = incidentsOf(flight);
    const ends = this.nodes.map(({ spans }) => spans.at(-1)?.to ?? 0);
    const to = Math.max(...ends);
    this.whole = { from: Math.min(...this.nodes.map(({ spans }) => spans[0]?.from ?? to)), to };
    this.goToTime(flight.openAt ?? Math.min(...ends.filter((end) => to - end < SAME_END_MS)));
  }

  isTrouble(step: Step): boolean {
    return isTrouble(
      step,
      this.flight.charts.find(({ id }) => id === step.actor?.machine),
    );
  }

  /** The number of steps up to and including that time. */
  stepsUntil(at: number): number {
    return firstLater(this.steps, ({ entry }) => entry.at > at);
  }

  goToTime(at: number): void {
    this.at = at;
    this.done = this.stepsUntil(at);
    this.step = undefined;
    for (const node of this.nodes) node.show(at, (entry) => entry.at > at);
  }

  goToStep(step: Step): void {
    const { at } = step.entry;
    const isLater = (time: number, node: number, index: number): boolean =>
      (time - at || node - step.node || index - step.index) > 0;
    this.at = at;
    this.done = firstLater(this.steps, ({ entry, node, index }) => isLater(entry.at, node, index));
    this.step = step;
    for (const [number, node] of this.nodes.entries()) {
      node.show(at, (entry, index) => isLater(entry.at, number, index));
    }
  }

  /** Up to `max` wanted steps before or after the position, the nearest first. */
  near(side: 'before' | 'after', isWanted: (step: Step) => boolean, max: number): Step[] {
    const found: Step[] = [];
    const [first, by] = side === 'after' ? [this.done, 1] : [this.done - (this.step ? 2 : 1), -1];
    for (let at = first; found.length < max; at += by) {
      const step = this.steps[at];
      if (step === undefined) break;
      if (isWanted(step)) found.push(step);
    }
    return found;
  }

  /**
   * What the actor of the present step did next: the change that a message has caused in it, and the
   * messages that it sent. The recording has their order, but no proof that one caused the other.
   */
  following(): readonly Step[] {
    const { step } = this;
    if (step?.actor === undefined) return [];
    const { sender } = step.actor;
    const found: Step[] = [];
    let awaited = step.entry.kind === 'message' ? step.entry.type : undefined;
    const last = this.stepsUntil(this.at + FOLLOWS_MS);
    for (const next of this.steps.slice(this.done, last)) {
      const { entry, actor, node } = next;
      if (node !== step.node || found.length === FOLLOWING_MAX) continue;
      if (entry.kind === 'message') awaited = undefined;
      const isEffect = 'cause' in entry && entry.cause === awaited && actor?.sender === sender;
      if (isEffect || (entry.kind === 'message' && entry.from === sender)) found.push(next);
    }
    return found;
  }
}

/** `trail` lists the actor's latest changes of state. */
type Standing = RecordedActor & {
  readonly movedAt: number;
  readonly trail?: readonly ArrowedEntry[];
};

/** One node at the position of the replay. */
class ReplayedNode {
  readonly name: string;
  readonly spans: readonly Span[];
  readonly model = new ProcessModel();
  /** Of a node that is `unrecorded`, the model holds what was last recorded. */
  status: 'recorded' | 'unrecorded' = 'unrecorded';
  readonly #entries: readonly Entry[];
  readonly #flight: Flight;
  readonly #actors = new Map<number, Standing>();
  readonly #traffic = new Map<string, number>();
  #release = '';
  /** The number of entries that have been applied; -1 before the first position. */
  #applied = -1;

  constructor(node: FlightNode, flight: Flight) {
    this.name = node.name;
    this.spans = spansOf(node);
    this.#entries = node.entries;
    this.#flight = flight;
  }

  /** Shows all entries before the first for which `isLater` holds. */
  show(at: number, isLater: (entry: Entry, index: number) => boolean): void {
    const isRecorded = this.spans.some(({ from, to }) => from <= at && at <= to);
    this.status = isRecorded ? 'recorded' : 'unrecorded';
    const count = firstLater(this.#entries, isLater);
    if (count !== this.#applied) {
      this.#countTraffic(count);
      this.#apply(count);
      this.model.apply(this.#news());
    }
    const messages = [...this.#traffic.values()].reduce((sum, one) => sum + one, 0);
    const unknown = { events: 0, deadLetters: 0, dropped: 0, untracked: 0, unlisted: 0 };
    this.model.apply([{ type: '@mobius.totals', messages, at, ...unknown }]);
  }

  #countTraffic(count: number): void {
    const applied = Math.max(this.#applied, 0);
    const sign = count > applied ? 1 : -1;
    for (const entry of this.#entries.slice(Math.min(count, applied), Math.max(count, applied))) {
      if (entry.kind !== 'traffic') continue;
      for (const [route, times] of Object.entries(entry.counts)) {
        this.#traffic.set(route, (this.#traffic.get(route) ?? 0) + sign * Number(times));
      }
    }
  }

  #apply(count: number): void {
    let first = count;
    const floor = count > this.#applied ? Math.max(this.#applied, 0) : 0;
    while (first > floor && this.#entries[first - 1]?.kind !== 'begin') first -= 1;
    if (first > floor) first -= 1;
    if (first === 0) this.#actors.clear();
    for (let index = first; index < count; index += 1) {
      this.#applyOne(this.#entries[index] as Entry, index);
    }
    this.#applied = count;
  }

  #applyOne(entry: Entry, index: number): void {
    if (entry.kind === 'begin') {
      this.#release = entry.release;
      this.#actors.clear();
      for (const actor of entry.actors) this.#actors.set(actor.id, { ...actor, movedAt: 0 });
    } else if (entry.kind === 'actor') this.#actors.set(entry.id, { ...entry, movedAt: 0 });
    else if (entry.kind === 'end') this.#actors.delete(entry.id);
    else if (entry.kind === 'state' || entry.kind === 'context') {
      const actor = this.#actors.get(entry.id);
      if (actor === undefined) return;
      const moved = entry.kind === 'state' && {
        value: entry.value,
        movedAt: entry.routine ? actor.movedAt : index,
        trail: [...(actor.trail ?? []), entry].slice(-TRAIL_MAX),
      };
      const context = entry.context && { context: entry.context };
      this.#actors.set(entry.id, { ...actor, ...moved, ...context });
    }
  }

  /** The node as the stream of a live process would tell it to a new viewer. */
  #news(): readonly ForPage[] {
    const { charts, routes } = this.#flight;
    const process = { name: this.name, version: this.#release, pid: 0, neighbours: [] };
    const counts = routes.map(
      ({ from, type, to }, at) => [at, this.#traffic.get(`${from} ${type} ${to}`) ?? 0] as const,
    );
    return [
      { type: '@mobius.hello', ...process, charts, routes },
      ...[...this.#actors.values()].flatMap(newsOf),
      { type: '@mobius.traffic', counts },
    ];
  }
}

function newsOf(actor: Standing): readonly ForPage[] {
  const { id, name, isNamed, parent, machine = null, value = null, context = {}, movedAt } = actor;
  const sessionId = String(id);
  const common = { sessionId, name, createdAt: '0', id: `e${movedAt}` };
  const news: ForPage[] = [
    {
      type: '@xstate.actor',
      ...{ ...common, rootId: '', _version: PROTOCOL_VERSION, machine },
      parentId: parent === undefined ? null : String(parent),
      systemId: isNamed ? name : null,
      snapshot: { status: 'active', value, context },
    },
    ...(actor.trail ?? [{ at: 0, taken: [] }]).map(
      ({ at, taken = [] }): ForPage => ({
        ...{ type: '@mobius.state', ...common, state: '', cause: '' },
        ...{ createdAt: String(at), taken },
      }),
    ),
  ];
  const { strategy, intensity, recentRestarts, view, crowd } = context;
  if (crowd) {
    const counts = Object.entries(crowd).map(([state, count]) => [state, Number(count)]);
    news.push({ type: '@mobius.census', sessionId, counts: Object.fromEntries(counts) });
  }
  if (machine !== 'supervisor' || !Array.isArray(view)) return news;
  const children = view.filter((child): child is SupervisedChild => typeof child?.id === 'string');
  const numbers = { intensity: Number(intensity), recentRestarts: Number(recentRestarts) };
  const type = '@mobius.supervision';
  return [...news, { type, sessionId, strategy: String(strategy), ...numbers, children }];
}
