/** The steps of a recording: what happened on all nodes, in the order in which a reader walks it. */

import type { Entry, RecordedActor } from '../../../agent/recording/format.ts';
import { isFailure } from '../../../agent/recording/routine.ts';
import { stateText } from '../drawing/process-model.ts';
import { troubleIn } from '../drawing/states.ts';
import type { Chart } from '../stream.ts';
import { durationWords, valueWords, wordsOf } from '../words.ts';
import type { FlightNode } from './flight.ts';

/** An actor as the page names it. */
export interface StepActor {
  readonly name: string;
  /** Names it in links, as `keyOf` does. */
  readonly key: string;
  /** The name under which it sends messages: its own, or that of the nearest actor above it. */
  readonly sender: string;
  readonly machine?: string;
}

export interface Step {
  /** The place of its node in the recording, and of its entry in that node. */
  readonly node: number;
  readonly index: number;
  readonly entry: Entry;
  /** The actor that has changed, or that receives the message. */
  readonly actor: StepActor | undefined;
}

export interface Span {
  readonly from: number;
  readonly to: number;
}

/** Ordered by time, then by node, then as each node has recorded them. */
export function stepsOf(nodes: readonly FlightNode[]): readonly Step[] {
  return nodes.flatMap(stepsOfNode).sort((a, b) => a.entry.at - b.entry.at);
}

/** How the page names a recorded actor. `known` has the actors before it, by their IDs. */
export function stepActorOf(
  { name, isNamed, parent = -1, machine = '' }: RecordedActor,
  known: ReadonlyMap<number, StepActor>,
): StepActor {
  const above = isNamed ? undefined : known.get(parent);
  return {
    name,
    machine,
    key: above ? `${above.key}/${name}` : name,
    sender: above?.sender ?? name,
  };
}

function stepsOfNode({ entries }: FlightNode, node: number): readonly Step[] {
  const steps: Step[] = [];
  const actors = new Map<number, StepActor>();
  let run: number | undefined;
  const add = (actor: RecordedActor) => actors.set(actor.id, stepActorOf(actor, actors));
  for (const [index, entry] of entries.entries()) {
    if (entry.kind === 'actor') add(entry);
    if (entry.kind === 'begin') for (const actor of entry.actors) add(actor);
    // The beginning of a later file of the same run is nothing that happened.
    const isStart = entry.kind === 'begin' && entry.run !== run && entry.actors.length === 0;
    if (entry.kind === 'begin') run = entry.run;
    if (entry.kind === 'traffic' || (entry.kind === 'begin' && !isStart)) continue;
    const to = entry.kind === 'message' ? entry.to : undefined;
    const receiver = to === undefined ? undefined : { name: to, key: to, sender: to };
    steps.push({ node, index, entry, actor: 'id' in entry ? actors.get(entry.id) : receiver });
  }
  return steps;
}

/** The times in which the node has recorded. Between them it did not run, or could not write. */
export function spansOf({ entries }: FlightNode): readonly Span[] {
  const spans: { from: number; to: number }[] = [];
  let run: number | undefined;
  for (const [index, entry] of entries.entries()) {
    const last = spans.at(-1);
    const isBreak =
      entry.kind === 'begin' && (entry.run !== run || entries[index + 1]?.kind === 'gap');
    if (entry.kind === 'begin') run = entry.run;
    if (last === undefined || isBreak) spans.push({ from: entry.at, to: entry.at });
    else last.to = entry.at;
  }
  return spans;
}

/** Whether the step is one of those that repeat while nothing happens. */
export function isRoutine({ entry }: Step): boolean {
  if (entry.kind === 'state') return entry.routine === true;
  if (entry.kind === 'context') return entry.cause === '';
  if (entry.kind === 'actor') return entry.machine === 'connection';
  if (entry.kind === 'end') return entry.error === undefined;
  return entry.kind === 'log' && entry.level === 'debug';
}

/** `chart` is that of the step's actor. */
export function isTrouble({ entry }: Step, chart: Chart | undefined): boolean {
  if (entry.kind === 'log') return entry.level === 'warn' || entry.level === 'error';
  if (entry.kind === 'state')
    return isFailure(entry.cause) || troubleIn(chart, entry.value).length > 0;
  return entry.kind === 'end' ? entry.error !== undefined : entry.kind === 'gap';
}

/** A step in two parts, for the two lines of a row. `says` puts the type of an event into words. */
export function wordsOfStep(
  { entry, actor }: Step,
  says: (type: string) => string,
): readonly [what: string, detail: string] {
  const name = actor?.name ?? 'an actor';
  const because = (cause: string): string => (cause === '' ? 'seen at a later look' : says(cause));
  switch (entry.kind) {
    case 'begin':
      return ['The process starts', `release ${entry.release} ${entry.commit}`.trim()];
    case 'stop':
      return ['The process ends', ''];
    case 'actor':
      return [`${name} starts`, valueWords(entry.value)];
    case 'state':
      return [`${name}: ${valueWords(entry.value)}`, because(entry.cause)];
    case 'context':
      return [`${name}: its context changes`, because(entry.cause)];
    case 'end':
      return [`${name} ${entry.error === undefined ? 'ends' : 'fails'}`, entry.error ?? ''];
    case 'message':
      return [wordsOf(entry.type), `${entry.from} → ${entry.to}`];
    case 'log':
      return [entry.text, `log of ${entry.actor || 'the process'}, ${entry.level}`];
    case 'skipped':
      return [`${entry.count} entries are left out`, `${entry.subject} came too fast`];
    case 'gap':
      return [`A gap of ${durationWords(entry.at - entry.since)} ends`, entry.reason];
    case 'clock':
      return [`The clock is set by ${durationWords(entry.stepMs)}`, 'earlier times are corrected'];
    case 'traffic':
      return ['', ''];
  }
}

/** What a filter searches, in lower case: the words of the page and the names of the source. */
export function textOfStep(step: Step, says: (type: string) => string): string {
  const { entry, actor } = step;
  const source = entry.kind === 'message' ? entry.type : '';
  const state = entry.kind === 'state' ? `${stateText(entry.value)} ${entry.cause}` : '';
  const fields = 'fields' in entry ? JSON.stringify(Object.values(entry.fields)) : '';
  return [...wordsOfStep(step, says), actor?.key, source, state, fields].join(' ').toLowerCase();
}
