/**
 * A crowd is the many things of one actor that each follow a chart of their own: the links of a
 * transport, the connections of a port, the members of a pool. Their chart is drawn under the
 * actor's, with the number of them in each state.
 */

import type { Chart } from '../stream.ts';
import { type KnownActor, type ProcessModel, shortCount } from './process-model.ts';
import { type DrawingTools, moved, type Scene, TEXTS, wrapped } from './scene.ts';
import { drawChart, type Wish } from './statechart.ts';
import { activeStates, statesBelow } from './states.ts';

/** The actor's own chart is drawn for this share of the height, and the crowd's gets what is left. */
const OWN_SHARE = 0.33;
const GAP = 10;
const HEADING_WIDTH = 760;

export function crowdChart(model: ProcessModel, chart: Chart | undefined): Chart | undefined {
  return model.hello?.charts.find(({ id }) => id === chart?.crowd?.machine);
}

/**
 * The number in each state of the crowd's chart, by the state's ID; for a final state, the number
 * that have ended there. A recording lacks these totals.
 */
export function countCrowd(model: ProcessModel, owner: KnownActor): ReadonlyMap<string, number> {
  const { crowd } = model.chartOf(owner) ?? {};
  const chart = crowdChart(model, model.chartOf(owner));
  const census = model.censuses.get(owner.sessionId);
  if (crowd === undefined || chart === undefined) return new Map();
  if (crowd.isTable) return new Map(Object.entries(census ?? {}));
  const isBelow = (actor: KnownActor | undefined): boolean =>
    actor !== undefined &&
    (actor.parentId === owner.sessionId || isBelow(model.actors.get(actor.parentId ?? '')));
  const active = [...model.actors.values()]
    .filter((actor) => actor.machine === chart.id && isBelow(actor))
    .map(({ snapshot }) => activeStates(chart.id, snapshot.value));
  const counts = new Map<string, number>();
  for (const { id, kind } of statesBelow(chart.root).slice(1)) {
    if (kind !== 'final') counts.set(id, active.filter((states) => states.has(id)).length);
    else if (census !== undefined) counts.set(id, census[id] ?? 0);
  }
  return counts;
}

/** Whether one of the crowd is now in a state that means trouble, as a dead member is. */
export function hasCrowdInTrouble(model: ProcessModel, owner: KnownActor): boolean {
  const [chart, counts] = [crowdChart(model, model.chartOf(owner)), countCrowd(model, owner)];
  return (chart ? statesBelow(chart.root) : []).some(
    ({ id, kind, isTrouble }) => isTrouble && kind !== 'final' && (counts.get(id) ?? 0) > 0,
  );
}

/** `3 now`, or for a final state `57 so far`. */
export function countWords(chart: Chart, counts: ReadonlyMap<string, number>) {
  const counted = statesBelow(chart.root).filter(({ id }) => counts.has(id));
  return new Map(
    counted.map(({ id, kind }) => [
      id,
      `${shortCount(counts.get(id) ?? 0)} ${kind === 'final' ? 'so far' : 'now'}`,
    ]),
  );
}

/** One drawing of both charts. That of the crowd is in a frame, which has the machine's ID. */
export async function drawWithCrowd(
  { own, crowd }: { readonly own: Chart; readonly crowd: Chart },
  { room, show }: Wish,
  tools: DrawingTools,
): Promise<Scene> {
  const above = await drawChart(
    own,
    { show, room: { ...room, height: room.height * OWN_SHARE } },
    tools,
  );
  const lines = [
    { text: own.crowd?.title ?? crowd.id, kind: 'title' } as const,
    ...wrapped(crowd.root.description, 'note', HEADING_WIDTH, tools),
  ];
  const headingHeight = lines.reduce((sum, { kind }) => sum + TEXTS[kind].line, GAP);
  const top = above.height + GAP;
  const rest = Math.max(room.height - top - headingHeight, room.height / 2);
  const wish = { show, hasCounts: true, room: { ...room, height: rest } };
  const below = await drawChart(crowd, wish, tools);
  const width = Math.max(above.width, below.width, HEADING_WIDTH + 2 * GAP);
  const height = headingHeight + below.height;
  const frame = { id: crowd.id, shape: 'group', isInitial: false, lines } as const;
  const upper = moved(above, (width - above.width) / 2 + GAP, 0);
  const lower = moved(below, (width - below.width) / 2 + GAP, top + headingHeight);
  return {
    width: width + 2 * GAP,
    height: top + height + GAP,
    boxes: [...upper.boxes, { ...frame, x: GAP, y: top, width, height }, ...lower.boxes],
    arrows: [...upper.arrows, ...lower.arrows],
  };
}
