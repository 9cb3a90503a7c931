/** Paints the boxes and arrows of a drawing as SVG, and marks those that are active or chosen. */

import {
  type Area,
  type Arrow,
  arrowFor,
  BOX_PADDING,
  DOT_ROOM,
  LABEL_PADDING,
  type Scene,
  TEXTS,
  type TextLine,
} from '../drawing/scene.ts';
import type { TakenTransition } from '../stream.ts';

const CORNER = 7;

export interface Marks {
  /** IDs of boxes and arrows. */
  readonly active: ReadonlySet<string>;
  /** The active boxes that are red. */
  readonly trouble?: ReadonlySet<string>;
  readonly chosen: string;
  /** The transitions that have led to the active states. */
  readonly trail?: readonly TakenTransition[];
  /** The text for the line of each box that counts. */
  readonly counts?: ReadonlyMap<string, string>;
}

export function SceneView({ scene, marks }: { readonly scene: Scene; readonly marks: Marks }) {
  const trail = new Set(marks.trail?.map((taken) => arrowFor(scene, taken)?.id));
  const toneOf = ({ id, from, to, isFailure }: Arrow): string => {
    const isMarked =
      marks.chosen === ''
        ? marks.active.has(id) || trail.has(id)
        : from === marks.chosen || to === marks.chosen;
    if (isMarked) return 'marked';
    return isFailure ? 'failure' : 'usual';
  };
  const classOf = (id: string): string =>
    [
      marks.active.has(id) && 'active',
      marks.trouble?.has(id) && 'trouble',
      id === marks.chosen && 'chosen',
    ]
      .filter(Boolean)
      .join(' ');
  // Texts come last, so that no arrow is painted over one.
  return (
    <>
      <defs>
        {['usual', 'failure', 'marked'].map((tone) => (
          <marker
            key={tone}
            id={`tip-${tone}`}
            class={tone}
            viewBox="0 0 8 8"
            refX="8"
            refY="4"
            markerWidth="8"
            markerHeight="8"
            markerUnits="userSpaceOnUse"
            orient="auto"
          >
            <path d="M0 0 8 4 0 8z" />
          </marker>
        ))}
      </defs>
      {scene.boxes.map(({ id, shape, x, y, width, height }) => (
        <rect
          key={id}
          data-box={id}
          class={`box ${shape} ${classOf(id)}`}
          rx={shape === 'any' ? 14 : 8}
          {...{ x, y, width, height }}
        />
      ))}
      {scene.arrows.map((arrow) => (
        <path
          key={arrow.id}
          data-arrow={arrow.id}
          class={`arrow ${toneOf(arrow)}`}
          d={pathOf(arrow)}
          marker-end={`url(#tip-${toneOf(arrow)})`}
        />
      ))}
      {scene.arrows.map(
        (arrow) =>
          arrow.label && (
            <g key={arrow.id} class={`arrow-label ${toneOf(arrow)}`}>
              <rect rx="4" {...arrow.label} />
              <Lines lines={arrow.lines} area={arrow.label} padding={LABEL_PADDING} indent={0} />
            </g>
          ),
      )}
      {scene.boxes.map((box) => (
        <g key={box.id} data-box={box.id} class={`box-text ${box.shape} ${classOf(box.id)}`}>
          {box.isInitial && <circle cx={box.x + BOX_PADDING.x + 4} cy={box.y + 16} r="4" />}
          <Lines
            lines={box.lines.map((line) =>
              line.isCount ? { ...line, text: marks.counts?.get(box.id) ?? '' } : line,
            )}
            area={box}
            padding={BOX_PADDING}
            indent={box.isInitial ? DOT_ROOM : 0}
          />
        </g>
      ))}
    </>
  );
}

function Lines(props: {
  readonly lines: readonly TextLine[];
  readonly area: Area;
  readonly padding: { readonly x: number; readonly y: number };
  /** Of the first line. */
  readonly indent: number;
}) {
  const { lines, area, padding, indent } = props;
  let top = area.y + padding.y;
  return lines.map(({ text, kind, hangs, isCount }, at) => {
    const { size, weight, line } = TEXTS[kind];
    top += line;
    return (
      <text
        key={top}
        x={area.x + padding.x + (at === 0 ? indent : 0) + (hangs ? DOT_ROOM : 0)}
        y={top - line / 2 + size * 0.35}
        font-size={size}
        font-weight={weight}
        class={isCount ? 'count' : kind}
      >
        {text}
      </text>
    );
  });
}

/** The arrow's line, with round corners. */
function pathOf({ points }: Arrow): string {
  const parts = points.map((point, at) => {
    const [before, after] = [points[at - 1], points[at + 1]];
    if (before === undefined) return `M${point.x} ${point.y}`;
    if (after === undefined) return `L${point.x} ${point.y}`;
    const towards = ({ x, y }: typeof point): string => {
      const share = Math.min(0.5, CORNER / Math.hypot(x - point.x, y - point.y));
      return `${point.x + (x - point.x) * share} ${point.y + (y - point.y) * share}`;
    };
    return `L${towards(before)}Q${point.x} ${point.y} ${towards(after)}`;
  });
  return parts.join('');
}
