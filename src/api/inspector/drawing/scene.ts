/**
 * A drawing as data: boxes, arrows and their texts, each with its place. The layout library ELK
 * finds the places; this file holds what the drawings of charts and of routes share.
 */

import type { ElkExtendedEdge, ElkLabel, ElkNode, ElkPoint } from 'elkjs/lib/elk-api.js';
import type { TakenTransition } from '../stream.ts';

/** The size of each kind of text, and the height of one of its lines, in px. */
export const TEXTS = {
  title: { size: 14, weight: 600, line: 20 },
  note: { size: 12, weight: 400, line: 16 },
  label: { size: 12, weight: 400, line: 15 },
} as const;

export type TextKind = keyof typeof TEXTS;

/** What a drawing needs from its surroundings: a browser has real fonts, a test has none. */
export interface DrawingTools {
  widthOf(text: string, kind: TextKind): number;
  layOut(graph: ElkNode): Promise<ElkNode>;
}

export interface Size {
  readonly width: number;
  readonly height: number;
}

export interface Area extends Size, ElkPoint {}

export interface TextLine {
  readonly text: string;
  readonly kind: TextKind;
  /** Whether it continues the line before, and so is indented. */
  readonly hangs?: boolean;
  /** Whether its text only keeps room for a number that changes while the drawing stays. */
  readonly isCount?: boolean;
}

export interface BoxContent {
  readonly id: string;
  readonly shape: 'plain' | 'group' | 'region' | 'final' | 'any';
  readonly isInitial: boolean;
  readonly lines: readonly TextLine[];
}

export interface ArrowContent {
  readonly id: string;
  readonly from: string;
  readonly to: string;
  readonly lines: readonly TextLine[];
  readonly isFailure: boolean;
  /** Whether the layout got it reversed, so that all arrows of the graph point forward. */
  readonly isBack: boolean;
  /** In a chart, the transitions that it shows, each as `source → target`. */
  readonly transitions?: readonly string[];
}

export interface Arrow extends ArrowContent {
  readonly points: readonly ElkPoint[];
  readonly label: Area | undefined;
}

export interface Scene extends Size {
  /** A box comes before those inside it. */
  readonly boxes: readonly (BoxContent & Area)[];
  readonly arrows: readonly Arrow[];
}

export const BOX_PADDING = { x: 10, y: 6 } as const;
export const LABEL_PADDING = { x: 5, y: 2 } as const;
/** Room for the dot before the name of an initial state, or for the sign of a list's item. */
export const DOT_ROOM = 13;

/** Breaks a text between words. A word that is wider than `widthMax` stays whole. */
export function wrapped(
  text: string,
  kind: TextKind,
  widthMax: number,
  tools: DrawingTools,
): TextLine[] {
  const lines: string[] = [];
  for (const word of text.split(/[ \n]+/).filter((one) => one !== '')) {
    const longer = `${lines.at(-1)} ${word}`;
    const fits = lines.length > 0 && tools.widthOf(longer, kind) <= widthMax;
    if (fits) lines[lines.length - 1] = longer;
    else lines.push(word);
  }
  return lines.map((line) => ({ text: line, kind }));
}

function sizeOf(lines: readonly TextLine[], padding: ElkPoint, tools: DrawingTools): Size {
  const widest = Math.max(
    0,
    ...lines.map(({ text, kind, hangs }) => tools.widthOf(text, kind) + (hangs ? DOT_ROOM : 0)),
  );
  const height = lines.reduce((sum, { kind }) => sum + TEXTS[kind].line, 0);
  return { width: Math.ceil(widest) + 2 * padding.x, height: height + 2 * padding.y };
}

export function boxSize({ lines, isInitial }: BoxContent, tools: DrawingTools): Size {
  const { width, height } = sizeOf(lines, BOX_PADDING, tools);
  const title = sizeOf(lines.slice(0, 1), BOX_PADDING, tools).width + (isInitial ? DOT_ROOM : 0);
  return { width: Math.max(width, title), height };
}

/** The arrow as ELK takes it. Its label lies on the line, so that it cannot be another's. */
export function edgeOf(arrow: ArrowContent, tools: DrawingTools): ElkExtendedEdge {
  const [source, target] = arrow.isBack ? [arrow.to, arrow.from] : [arrow.from, arrow.to];
  const label: ElkLabel = {
    // ELK leaves out a label without a text.
    text: arrow.id,
    layoutOptions: { 'elk.edgeLabels.inline': 'true' },
    ...sizeOf(arrow.lines, LABEL_PADDING, tools),
  };
  const labels = arrow.lines.length === 0 ? [] : [label];
  return { id: arrow.id, sources: [source], targets: [target], labels };
}

/** Options of ELK for a graph whose arrows flow in one direction. */
export function flowing(direction: 'DOWN' | 'RIGHT'): Record<string, string> {
  return {
    'elk.algorithm': 'layered',
    'elk.direction': direction,
    'elk.spacing.nodeNode': '18',
    'elk.spacing.edgeNode': '12',
    'elk.spacing.edgeEdge': '9',
    'elk.spacing.componentComponent': '18',
    'elk.layered.spacing.nodeNodeBetweenLayers': '14',
    'elk.layered.spacing.edgeNodeBetweenLayers': '13',
    'elk.layered.spacing.edgeEdgeBetweenLayers': '8',
    'elk.layered.nodePlacement.strategy': 'NETWORK_SIMPLEX',
  };
}

/** Lays out the graph, and gives each box and arrow its place. */
export async function sceneOf(
  graph: ElkNode,
  contents: { readonly boxes: readonly BoxContent[]; readonly arrows: readonly ArrowContent[] },
  tools: DrawingTools,
): Promise<Scene> {
  const absolute = { 'elk.json.shapeCoords': 'ROOT', 'elk.json.edgeCoords': 'ROOT' };
  const root = await tools.layOut({
    ...graph,
    layoutOptions: { ...graph.layoutOptions, ...absolute },
  });
  const below = (node: ElkNode): ElkNode[] => [node, ...(node.children ?? []).flatMap(below)];
  const nodes = below(root);
  const edges = nodes.flatMap((node) => node.edges ?? []);
  const boxes = nodes.flatMap((node) => {
    const content = contents.boxes.find(({ id }) => id === node.id);
    return content === undefined ? [] : [{ ...content, ...areaOf(node) }];
  });
  const arrows = contents.arrows.map((content): Arrow => {
    const edge = edges.find(({ id }) => id === content.id);
    const points = (edge?.sections ?? []).flatMap(({ startPoint, bendPoints = [], endPoint }) => [
      startPoint,
      ...bendPoints,
      endPoint,
    ]);
    const label = edge?.labels?.[0];
    if (content.isBack) points.reverse();
    return { ...content, points, label: label && areaOf(label) };
  });
  return { width: root.width ?? 0, height: root.height ?? 0, boxes, arrows };
}

function areaOf({ x = 0, y = 0, width = 0, height = 0 }: Partial<Area>): Area {
  return { x, y, width, height };
}

/** The arrow that shows a transition; `undefined` if the drawing has none for it. */
export function arrowFor(scene: Scene, [source, target]: TakenTransition): Arrow | undefined {
  return scene.arrows.find(({ transitions }) => transitions?.includes(`${source} → ${target}`));
}

/** The scale at which a drawing just fits into `room`. */
export function scaleIn(room: Size, drawing: Size): number {
  return Math.min(room.width / drawing.width, room.height / drawing.height);
}

/** The same drawing at another place, to make one drawing of several. */
export function moved(scene: Scene, dx: number, dy: number): Scene {
  const move = <Placed extends ElkPoint>(one: Placed): Placed => ({
    ...one,
    x: one.x + dx,
    y: one.y + dy,
  });
  const arrows = scene.arrows.map((arrow) => ({
    ...arrow,
    points: arrow.points.map(move),
    label: arrow.label && move(arrow.label),
  }));
  return { ...scene, boxes: scene.boxes.map(move), arrows };
}
