/**
 * Draws only the state in which an actor spends its life, for a chart that would be folded if it
 * were drawn whole. The first region of that state gets most of the room, and the others a column.
 */

import type { Chart, ChartState } from '../stream.ts';
import { wordsOf } from '../words.ts';
import { type Area, type DrawingTools, moved, type Scene, type Size, TEXTS } from './scene.ts';
import { drawChart } from './statechart.ts';
import { isWithin, statesBelow } from './states.ts';

/** The share of the width for the column of the other regions. */
const COLUMN_SHARE = 0.3;
const GAP = 8;
const HEADING = TEXTS.title.line;

/** A chart without a focus is drawn whole. */
export async function drawFocus(chart: Chart, room: Size, tools: DrawingTools): Promise<Scene> {
  const focus = statesBelow(chart.root).find(({ id }) => id === chart.focus);
  const [first, ...others] = focus?.kind === 'parallel' ? focus.states : [];
  if (first === undefined) return drawChart(chart, { room, show: 'legible' }, tools);
  const draw = (root: ChartState, size: Size): Promise<Scene> => {
    const transitions = chart.transitions.filter(({ source }) => isWithin(source, root.id));
    return drawChart({ id: chart.id, root, transitions }, { room: size, show: 'names' }, tools);
  };
  const cell = { width: room.width * COLUMN_SHARE, height: room.height / others.length };
  const column = await Promise.all(others.map((region) => draw(region, cell)));
  const columnWidth = Math.max(0, ...column.map(({ width }) => width));
  const columnHeight = column.reduce((sum, { height }) => sum + height + HEADING + GAP, -GAP);
  const rest = Math.max(room.width - columnWidth, room.width / 2);
  const main = await draw(first, { width: rest, height: room.height - HEADING });
  const height = Math.max(main.height + HEADING, columnHeight);
  const x = main.width + 2 * GAP;
  const parts = [framed(first, main, { x: GAP, y: GAP, width: main.width, height })];
  let y = GAP;
  for (const [at, scene] of column.entries()) {
    const high = scene.height + HEADING + (height - columnHeight) / column.length;
    parts.push(framed(others[at] ?? first, scene, { x, y, width: columnWidth, height: high }));
    y += high + GAP;
  }
  return {
    width: x + columnWidth + GAP,
    height: height + 2 * GAP,
    boxes: parts.flatMap(({ boxes }) => boxes),
    arrows: parts.flatMap(({ arrows }) => arrows),
  };
}

/** Puts the drawing of a region into the middle of the region's box. */
function framed({ id, key }: ChartState, scene: Scene, area: Area): Scene {
  const { x, y, width, height } = area;
  const inner = moved(
    scene,
    x + (width - scene.width) / 2,
    y + (height + HEADING - scene.height) / 2,
  );
  const lines = [{ text: wordsOf(key), kind: 'title' } as const];
  return {
    ...inner,
    boxes: [{ id, shape: 'region', isInitial: false, lines, ...area }, ...inner.boxes],
  };
}
