/** Draws routes: those of one actor, between its senders and its receivers, or those of a few actors. */

import type { RouteLine } from '../stream.ts';
import { wordsOf } from '../words.ts';
import {
  type ArrowContent,
  type BoxContent,
  boxSize,
  type DrawingTools,
  edgeOf,
  flowing,
  type Scene,
  sceneOf,
} from './scene.ts';

/** All routes from one actor to another. */
export interface RoutePair {
  readonly id: string;
  readonly from: string;
  readonly to: string;
  /** Indexes in the route table. */
  readonly routes: readonly number[];
}

export function routePairs(routes: readonly RouteLine[]): readonly RoutePair[] {
  const pairs = new Map<string, { id: string; from: string; to: string; routes: number[] }>();
  for (const [index, { from, to }] of routes.entries()) {
    const id = `${from} → ${to}`;
    const pair = pairs.get(id) ?? { id, from, to, routes: [] };
    pairs.set(id, pair);
    pair.routes.push(index);
  }
  return [...pairs.values()];
}

/**
 * An actor that both sends and receives has a box on each side, so that no arrow points back. The
 * first line of each box is the actor's name, and the middle box has that name as its ID.
 */
export function drawRoutes(
  actor: string,
  routes: readonly RouteLine[],
  tools: DrawingTools,
): Promise<Scene> {
  const boxes = [boxOf(actor, actor)];
  const arrows: ArrowContent[] = [];
  for (const { id, from, to, routes: places } of routePairs(routes)) {
    if (from !== actor && to !== actor) continue;
    const other = from === actor ? boxOf(`to ${to}`, to) : boxOf(`from ${from}`, from);
    boxes.push(other);
    arrows.push({
      id,
      from: from === actor ? actor : other.id,
      to: from === actor ? other.id : actor,
      lines: places.map((at) => ({ text: wordsOf(routes[at]?.type ?? ''), kind: 'label' })),
      isFailure: false,
      isBack: false,
    });
  }
  const ends = Math.max(...['from', 'to'].map((side) => countOf(boxes, side)));
  const children = boxes.map((box) => {
    const { width, height } = boxSize(box, tools);
    return { id: box.id, width, height: box.id === actor ? Math.max(height, ends * 14) : height };
  });
  const edges = arrows.map((arrow) => edgeOf(arrow, tools));
  const layoutOptions = { ...flowing('RIGHT'), 'elk.spacing.nodeNode': '10' };
  return sceneOf({ id: '/', layoutOptions, children, edges }, { boxes, arrows }, tools);
}

/** Each actor has one box, with its name as the ID. */
export function drawRouteMap(routes: readonly RouteLine[], tools: DrawingTools): Promise<Scene> {
  const names = [...new Set(routes.flatMap(({ from, to }) => [from, to]))];
  const boxes = names.map((name) => boxOf(name, name));
  const arrows = routePairs(routes).map(
    ({ id, from, to, routes: places }): ArrowContent => ({
      ...{ id, from, to, isFailure: false, isBack: false },
      lines: places.map((at) => ({ text: wordsOf(routes[at]?.type ?? ''), kind: 'label' })),
    }),
  );
  const children = boxes.map((box) => ({ id: box.id, ...boxSize(box, tools), height: 44 }));
  const edges = arrows.map((arrow) => edgeOf(arrow, tools));
  const graph = { id: '/', layoutOptions: flowing('RIGHT'), children, edges };
  return sceneOf(graph, { boxes, arrows }, tools);
}

function countOf(boxes: readonly BoxContent[], side: string): number {
  return boxes.filter(({ id }) => id.startsWith(`${side} `)).length;
}

function boxOf(id: string, name: string): BoxContent {
  return { id, shape: 'plain', isInitial: false, lines: [{ text: name, kind: 'title' }] };
}
