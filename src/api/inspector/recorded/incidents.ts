/**
 * The incidents of a recording: the times for which an actor was in a state that its chart marks as
 * trouble, and the crashes of actors and of processes. A reader begins with this list, and steps through one of them.
 */

import type { Entry, Recorded, RecordedActor } from '../../../agent/recording/format.ts';
import { noticesOf } from '../drawing/context.ts';
import { troubleIn } from '../drawing/states.ts';
import type { Chart } from '../stream.ts';
import { durationWords, wordsOf } from '../words.ts';
import type { Flight, FlightNode } from './flight.ts';
import { type StepActor, stepActorOf } from './steps.ts';

/** An actor that retries leaves its bad state for each attempt, which is no recovery. */
const SAME_INCIDENT_MS = 30_000;
/** Many actors begin without what they need, such as a tunnel that has not been dialed yet. */
export const START_MS = 15_000;

/** Nodes are collected one after another. Those whose recordings end this close ran to the end. */
export const SAME_END_MS = 60_000;

export interface Incident {
  readonly node: string;
  /** The key of the actor in links; empty for the whole process. */
  readonly actor: string;
  readonly what: string;
  /** The failure in the actor's context, or else what the chart says about the state. */
  readonly cause: string;
  readonly from: number;
  readonly to: number;
  /** `unknown`: the actor, its process or the recording has ended during the trouble. */
  readonly end: 'recovered' | 'crashed' | 'unknown';
}

/** Ordered by their beginning. */
export function incidentsOf({ nodes, charts }: Flight): readonly Incident[] {
  const byMachine = new Map(charts.map((chart) => [chart.id, chart]));
  const endAt = Math.max(...nodes.map(({ entries }) => entries.at(-1)?.at ?? 0));
  return nodes
    .flatMap((node) => [...incidentsOfNode(node, byMachine), ...listDeaths(node, endAt)])
    .sort((a, b) => a.from - b.from);
}

/** The runs that end without a `stop`, although a later run or the other nodes go on until `endAt`. */
function listDeaths({ name: node, entries }: FlightNode, endAt: number): readonly Incident[] {
  const found: Incident[] = [];
  const note = (from: number, to: number, next: string): void => {
    const cause = `It was killed, has crashed or has lost its disk at an unknown time within the ${durationWords(to - from)} until ${next}: a quiet process writes only every few minutes.`;
    found.push({
      node,
      actor: '',
      what: 'the process ends abruptly',
      cause,
      from,
      to,
      end: 'crashed',
    });
  };
  let run: number | undefined;
  let lastAt = 0;
  for (const entry of entries) {
    if (entry.kind === 'begin' && run !== undefined && entry.run !== run)
      note(lastAt, entry.at, 'its next start');
    if (entry.kind === 'begin') run = entry.run;
    if (entry.kind === 'stop') run = undefined;
    lastAt = entry.at;
  }
  if (run !== undefined && endAt - lastAt > SAME_END_MS)
    note(lastAt, endAt, 'the end of the recording');
  return found;
}

export function lengthWords({ from, to, end }: Incident): string {
  const length = durationWords(Math.round((to - from) / 1000) * 1000 || Math.round(to - from));
  return { recovered: `for ${length}`, crashed: '', unknown: `for at least ${length}` }[end];
}

/** One actor, as far as the entries have been read. */
interface Watched extends StepActor {
  readonly chart: Chart | undefined;
  /** Trouble that ends before this time is part of the actor's start. */
  readonly startedAt: number;
  context: Recorded;
  /** Its latest incident. It goes on while its end is `unknown`. */
  incident: Incident | undefined;
}

/** Whether trouble at this time belongs to the actor's latest incident. Its start is kept apart. */
function goesOn({ to, end }: Incident, { startedAt }: Watched, at: number): boolean {
  return end === 'unknown' || (at - to < SAME_INCIDENT_MS && (to >= startedAt || at < startedAt));
}

function incidentsOfNode(
  { name: node, entries }: FlightNode,
  charts: ReadonlyMap<string, Chart>,
): readonly Incident[] {
  const found: Incident[] = [];
  const actors = new Map<number, Watched>();
  let run: number | undefined;
  let lastAt = 0;

  const keep = ({ incident, startedAt }: Watched, at: number): void => {
    if (incident === undefined) return;
    const to = incident.end === 'unknown' ? at : incident.to;
    const isStart = incident.end === 'recovered' && to < startedAt;
    if (!isStart) found.push({ ...incident, to });
  };
  const end = (id: number, at: number): void => {
    const actor = actors.get(id);
    if (actor) keep(actor, at);
    actors.delete(id);
  };
  const enter = (actor: Watched, value: Recorded, at: number): void => {
    const { incident, chart, context, key } = actor;
    const [state] = troubleIn(chart, value);
    if (state === undefined) {
      if (incident?.end === 'unknown') actor.incident = { ...incident, to: at, end: 'recovered' };
    } else if (incident && goesOn(incident, actor, at)) {
      actor.incident = { ...incident, end: 'unknown' };
    } else {
      keep(actor, at);
      const notices = noticesOf({ status: 'active', value, context }, chart);
      const cause = notices.find(({ kind }) => kind === 'failure')?.text ?? state.description;
      const what = `${actor.name}: ${wordsOf(state.key)}`;
      actor.incident = { node, actor: key, what, cause, from: at, to: at, end: 'unknown' };
    }
  };
  const meet = (recorded: RecordedActor, at: number, startedAt: number): void => {
    const { id, machine = '', value = null, context = {} } = recorded;
    const fresh = { chart: charts.get(machine), startedAt, context, incident: undefined };
    const actor = actors.get(id) ?? { ...stepActorOf(recorded, actors), ...fresh };
    actors.set(id, actor);
    enter(actor, value, at);
  };
  const begin = (entry: Entry<'begin'>): void => {
    // A later file of the same run lists the actors again, and their trouble goes on.
    const living = new Set(entry.run === run ? entry.actors.map(({ id }) => id) : []);
    for (const id of actors.keys()) if (!living.has(id)) end(id, lastAt);
    for (const actor of entry.actors) meet(actor, entry.at, 0);
    run = entry.run;
  };

  for (const entry of entries) {
    const { at } = entry;
    const actor = 'id' in entry ? actors.get(entry.id) : undefined;
    if (entry.kind === 'begin') begin(entry);
    if (entry.kind === 'actor') meet(entry, at, at + START_MS);
    if (actor && 'context' in entry && entry.context) actor.context = entry.context;
    if (actor && entry.kind === 'state') enter(actor, entry.value, at);
    // A call that a state has invoked fails in its ordinary work, and has no chart.
    if (actor?.chart && entry.kind === 'end' && entry.error !== undefined) {
      const crash = { what: `${actor.name} fails`, cause: entry.error, from: at, to: at };
      found.push({ node, actor: actor.key, ...crash, end: 'crashed' });
    }
    if (entry.kind === 'end') end(entry.id, at);
    lastAt = at;
  }
  for (const id of actors.keys()) end(id, lastAt);
  return found;
}
