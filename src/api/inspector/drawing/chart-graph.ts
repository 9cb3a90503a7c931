/** Turns a chart into the boxes and arrows of one level of detail, and into a graph for ELK. */

import type { ElkNode } from 'elkjs/lib/elk-api.js';
import type { Chart, ChartState } from '../stream.ts';
import { wordsOf } from '../words.ts';
import {
  type ArrowContent,
  type BoxContent,
  boxSize,
  type DrawingTools,
  edgeOf,
  flowing,
  type Scene,
  type Size,
  sceneOf,
  type TextLine,
  wrapped,
} from './scene.ts';
import { arrowLabelOf, isWithin, statesBelow } from './states.ts';

const NOTE_WIDTH = 200;
const WIDE_NOTE_WIDTH = 340;
const LABEL_WIDTH = 175;
const INSET = 12;
const ARROW_ROOM = 13;
/** From this many arrows on, those that fan out of a state, or end in a failure, may be named. */
const FAN_MIN = 3;
/** The most arrows between two columns. Each is named at both ends, which is harder to follow. */
const CUT_MAX = 4;

const COUNT_LINE: TextLine = { text: '999k so far', kind: 'title', isCount: true };

/** How much a drawing says. */
export interface Detail {
  readonly hasDescriptions: boolean;
  /** Which arrows are not drawn, but named in the box at which they begin. */
  readonly names: 'nothing' | 'shortcuts' | 'shortcuts and failures';
  /** States at this depth only name their inner states; the machine has depth 0. */
  readonly foldedAt: number;
  /** Whether a long sequence continues in a second column. ELK's own wrapping loses arrows. */
  readonly isSplit?: boolean;
  /** Whether each innermost box has a line for the number of actors in its state. */
  readonly hasCounts?: boolean;
}

export interface Arrangement {
  readonly outer: 'DOWN' | 'RIGHT';
  readonly inner: 'DOWN' | 'RIGHT';
}

/** The boxes and arrows of a chart at one level of detail. */
export class ChartGraph {
  readonly #chart: Chart;
  readonly #detail: Detail;
  readonly #tools: DrawingTools;
  /** The chart's states without those that are folded away, and with the boxes "any state". */
  readonly #root: ChartState;
  readonly #states: readonly ChartState[];
  readonly #arrows: readonly ArrowContent[];
  /** The arrows that are not drawn, but named in the box at which they begin. */
  readonly #named: readonly ArrowContent[];
  /** The arrows between two columns, which are named at both ends. */
  readonly #cut: readonly ArrowContent[];
  readonly #boxes: readonly BoxContent[];

  constructor(chart: Chart, detail: Detail, tools: DrawingTools) {
    this.#chart = { ...chart, transitions: chart.transitions.filter(({ isBug }) => !isBug) };
    this.#detail = detail;
    this.#tools = tools;
    this.#root = this.#shown(chart.root, 0);
    this.#states = statesBelow(this.#root);
    const all = this.#findArrows();
    this.#named = all.filter(
      (arrow) => this.#isFanned(arrow, all) || this.#endsInFailure(arrow, all),
    );
    const others = all.filter((arrow) => !this.#named.includes(arrow));
    this.#cut = detail.isSplit ? middleCut(flowOrder(this.#root, others), others) : [];
    this.#arrows = others.filter((arrow) => !this.#cut.includes(arrow));
    this.#boxes = this.#states.map((state) => this.#boxOf(state));
  }

  /** The area of all boxes and labels together, in square px. */
  get area(): number {
    const labels = this.#arrows.flatMap((arrow) => edgeOf(arrow, this.#tools).labels ?? []);
    const sizes = [...this.#boxes.map((box) => boxSize(box, this.#tools)), ...labels];
    return sizes.reduce((sum, { width = 0, height = 0 }) => sum + width * height, 0);
  }

  equals(other: ChartGraph): boolean {
    return JSON.stringify(this.#boxes) === JSON.stringify(other.#boxes);
  }

  allows({ outer, inner }: Arrangement): boolean {
    const groups = this.#states.slice(1).filter(({ states }) => states.length > 0);
    return outer === inner || groups.some((group) => !this.#isCrossed(group));
  }

  draw(arrangement: Arrangement, room: Size): Promise<Scene> {
    const isLone = this.#root.states.length === 0;
    const root = this.#nodeOf(this.#root, arrangement.outer, arrangement);
    const graph = isLone ? { id: '/', children: [root] } : root;
    const layoutOptions = {
      ...graph.layoutOptions,
      'elk.aspectRatio': String((room.width / room.height) * this.#stretch(arrangement)),
    };
    const boxes = isLone ? this.#boxes : this.#boxes.slice(1);
    return sceneOf({ ...graph, layoutOptions }, { boxes, arrows: this.#arrows }, this.#tools);
  }

  /** For the window's true shape, ELK stacks unconnected parts that would fit side by side. */
  #stretch({ outer }: Arrangement): number {
    return outer === 'DOWN' && this.#root.kind !== 'parallel' ? 2.5 : 1;
  }

  #shown(state: ChartState, depth: number): ChartState {
    if (depth >= this.#detail.foldedAt) return { ...state, states: [] };
    const states = state.states.map((child) => this.#shown(child, depth + 1));
    const leadsInside = this.#chart.transitions.some(
      ({ source, target }) => source === state.id && target?.startsWith(`${state.id}.`),
    );
    return { ...state, states: leadsInside ? [...states, anyStateIn(state)] : states };
  }

  /** The innermost shown state that is, or contains, the state `id`. */
  #boxFor(id: string): ChartState {
    return this.#states.findLast((state) => isWithin(id, state.id)) ?? this.#root;
  }

  /** The boxes that a transition's arrow joins; the same box twice if it has no arrow. */
  #endsOf(source: string, target: string): readonly [string, string] {
    const [from, to] = [this.#boxFor(source), this.#boxFor(target)];
    if (from === to) return [from.id, to.id];
    if (isWithin(to.id, from.id)) return [anyStateIn(from).id, to.id];
    // To enter one's own ancestor again is to go to its initial state.
    if (isWithin(from.id, to.id)) return this.#endsOf(source, to.initial ?? source);
    return [from.id, to.id];
  }

  #findArrows(): readonly ArrowContent[] {
    const pairs = new Map<
      string,
      { from: string; to: string; labels: Set<string>; transitions: string[] }
    >();
    for (const transition of this.#chart.transitions) {
      if (transition.target === null) continue;
      const [from, to] = this.#endsOf(transition.source, transition.target);
      if (from === to) continue;
      const pair = pairs.get(`${from} → ${to}`) ?? { from, to, labels: new Set(), transitions: [] };
      pairs.set(`${from} → ${to}`, pair);
      pair.transitions.push(`${transition.source} → ${transition.target}`);
      pair.labels.add(arrowLabelOf(transition, this.#chart));
    }
    const order = flowOrder(this.#root, [...pairs.values()]);
    return [...pairs].map(([id, { from, to, labels, transitions }]) => ({
      id,
      transitions,
      from,
      to,
      lines: this.#listed([...labels], labels.size > 1 ? '• ' : '', LABEL_WIDTH),
      isFailure: [...labels].every((label) => /\bfailed\b/.test(label.split(',')[0] ?? '')),
      isBack: order.indexOf(from) > order.indexOf(to),
    }));
  }

  /**
   * A procedure may resume in any of its phases. An arrow to each would hide those that show the
   * order of the phases. Where room is short, the same is done for a state that only passes on to
   * the states that lead back to it, so that those states need not be folded away.
   */
  #isFanned(arrow: ArrowContent, all: readonly ArrowContent[]): boolean {
    const isCrowded = this.#detail.names === 'shortcuts and failures';
    const isShortcut = ({ from, to }: ArrowContent): boolean =>
      all.some(
        (other) =>
          (other.to === to && other.from !== from) ||
          (isCrowded && other.from === to && other.to === from),
      ) &&
      this.#chart.transitions.some(
        (one) => one.source === from && one.target === to && one.event === '',
      );
    const fan = all.filter((one) => one.from === arrow.from && isShortcut(one));
    return this.#detail.names !== 'nothing' && fan.length >= FAN_MIN && fan.includes(arrow);
  }

  /** Each step of a procedure may fail, and those arrows would run along its whole length. */
  #endsInFailure(arrow: ArrowContent, all: readonly ArrowContent[]): boolean {
    const fan = all.filter(
      ({ to, isFailure }) => to === arrow.to && (isFailure || to.endsWith('.failed')),
    );
    return (
      this.#detail.names === 'shortcuts and failures' &&
      fan.length >= FAN_MIN &&
      fan.includes(arrow)
    );
  }

  #listed(texts: readonly string[], sign: string, widthMax: number): TextLine[] {
    return texts.flatMap((text) => {
      // A label that needs several lines breaks before its guard.
      const fits = this.#tools.widthOf(sign + text, 'label') <= widthMax;
      const parts = fits ? [sign + text] : (sign + text).split(/(?<=,) /);
      return parts
        .flatMap((part) => wrapped(part, 'label', widthMax, this.#tools))
        .map((line, at) => ({ ...line, hangs: at > 0 && sign !== '' }));
    });
  }

  #boxOf(state: ChartState): BoxContent {
    const { id } = state;
    if (state.key === ANY) {
      return { id, shape: 'any', isInitial: false, lines: [{ text: 'any state', kind: 'note' }] };
    }
    const parent = this.#states.find(({ states }) => states.includes(state));
    const isGroup = state.states.length > 0;
    // Arrows into a group would run through a long heading.
    const isDescribed = this.#detail.hasDescriptions && !(isGroup && this.#isCrossed(state));
    const isFolded = !isGroup && this.#innerNames(state).length > 0;
    const noteWidth = isGroup || isFolded ? WIDE_NOTE_WIDTH : NOTE_WIDTH;
    const lines: TextLine[] = [
      { text: wordsOf(state.key), kind: 'title' },
      ...(this.#detail.hasCounts && !isGroup ? [COUNT_LINE] : []),
      ...(isDescribed ? wrapped(state.description, 'note', noteWidth, this.#tools) : []),
      ...this.#listed(isFolded ? [this.#innerNames(state).join('\u00a0· ')] : [], '▸ ', noteWidth),
      ...this.#listed(this.#loopsOf(state), '↻ ', noteWidth),
      ...this.#listed(this.#namedArrowsOf(state), '→ ', noteWidth),
      ...this.#cutLinesOf(state),
    ];
    const plain = state.kind === 'final' ? 'final' : 'plain';
    const shape = parent?.kind === 'parallel' ? 'region' : isGroup ? 'group' : plain;
    return { id, shape, isInitial: parent?.initial === id, lines };
  }

  #innerNames({ id }: ChartState): readonly string[] {
    const whole = statesBelow(this.#chart.root).find((state) => state.id === id);
    return (whole?.states ?? []).map(({ key }) => wordsOf(key));
  }

  #cutLinesOf({ id }: ChartState): readonly TextLine[] {
    const nameOf = (state: string): string => wordsOf(this.#boxFor(state).key);
    return this.#cut.flatMap(({ from, to, lines }) => {
      const label = lines.map(({ text }) => text).join(' ');
      if (from === id) return this.#listed([`${nameOf(to)} (${label})`], '→ ', WIDE_NOTE_WIDTH);
      return to === id ? this.#listed([`from ${nameOf(from)}`], '← ', WIDE_NOTE_WIDTH) : [];
    });
  }

  #namedArrowsOf({ id }: ChartState): readonly string[] {
    const own = this.#named.filter(({ from }) => from === id);
    const nameOf = ({ to }: ArrowContent): string => wordsOf(this.#boxFor(to).key);
    if (own.length >= FAN_MIN) return [`one of: ${own.map(nameOf).join('\u00a0· ')}`];
    return own.map((arrow) =>
      arrow.isFailure && !arrow.to.endsWith('.failed')
        ? `${nameOf(arrow)}, on failure`
        : nameOf(arrow),
    );
  }

  /** The transitions that lead back to their own state. A machine of one state lists all. */
  #loopsOf(state: ChartState): readonly string[] {
    const isLone = this.#chart.root.states.length === 0;
    const loops = this.#chart.transitions.filter(({ source, target }) => {
      if (source !== state.id) return false;
      if (target === null) return isLone;
      return isWithin(source, target) && new Set(this.#endsOf(source, target)).size === 1;
    });
    return [...new Set(loops.map((transition) => arrowLabelOf(transition, this.#chart)))];
  }

  /** Whether an arrow joins a state inside the group with one outside. */
  #isCrossed({ id }: ChartState): boolean {
    const isInside = (end: string): boolean => end.startsWith(`${id}.`);
    return this.#arrows.some(({ from, to }) => isInside(from) !== isInside(to));
  }

  /** Whether ELK must arrange the group together with its parent or with a child. */
  #isOpen(state: ChartState): boolean {
    return [state, ...state.states].some((one) => this.#isCrossed(one));
  }

  #nodeOf(state: ChartState, around: 'DOWN' | 'RIGHT', arrangement: Arrangement): ElkNode {
    const box = this.#boxes[this.#states.indexOf(state)] ?? this.#boxOf(state);
    const head = boxSize(box, this.#tools);
    if (state.states.length === 0) {
      // Each arrow needs room at the side of the box, or the heads run into each other.
      const ends = this.#arrows.map(({ from, to, isBack }) => (isBack ? [to, from] : [from, to]));
      const counts = [0, 1].map((side) => ends.filter((pair) => pair[side] === state.id).length);
      const side = around === 'DOWN' ? 'width' : 'height';
      return {
        id: state.id,
        ...head,
        [side]: Math.max(head[side], Math.max(...counts) * ARROW_ROOM),
      };
    }
    const isRoot = state === this.#root;
    const isCrossed = this.#isCrossed(state);
    const isOpen = this.#isOpen(state);
    const joinsParent = isCrossed || (isOpen && this.#hasOpenParent(state));
    const direction = isRoot || joinsParent ? around : arrangement.inner;
    const top = isRoot ? INSET : head.height + 4;
    // ELK turns the least size of a nested group round when the arrows flow down.
    const least = joinsParent && direction === 'DOWN' ? `(0,${head.width})` : `(${head.width},0)`;
    const own = this.#arrows.filter(({ from, to }) => this.#commonParent(from, to) === state);
    return {
      id: state.id,
      layoutOptions: {
        ...flowing(direction),
        ...(own.length === 0 && !isOpen && { 'elk.algorithm': 'rectpacking' }),
        'elk.hierarchyHandling': isOpen ? 'INCLUDE_CHILDREN' : 'SEPARATE_CHILDREN',
        'elk.padding': `[top=${top},left=${INSET},bottom=${INSET},right=${INSET}]`,
        ...(!isRoot && {
          'elk.nodeSize.constraints': 'MINIMUM_SIZE',
          'elk.nodeSize.minimum': least,
        }),
      },
      children: state.states.map((child) => this.#nodeOf(child, direction, arrangement)),
      edges: own.map((arrow) => edgeOf(arrow, this.#tools)),
    };
  }

  #hasOpenParent(state: ChartState): boolean {
    return this.#states.some((one) => one.states.includes(state) && this.#isOpen(one));
  }

  #commonParent(from: string, to: string): ChartState | undefined {
    return this.#states.findLast(({ id }) => isWithin(from, id) && isWithin(to, id));
  }
}

/** The fewest arrows that join the first and the second half of the states; none if they are many. */
function middleCut(
  order: readonly string[],
  arrows: readonly ArrowContent[],
): readonly ArrowContent[] {
  const joined = order.filter((id) => arrows.some(({ from, to }) => from === id || to === id));
  const middle = Math.floor(joined.length / 2);
  const cuts = [middle, middle - 1, middle + 1].map((at) =>
    arrows.filter(({ from, to }) => joined.indexOf(from) < at !== joined.indexOf(to) < at),
  );
  const fewest = cuts.reduce((a, b) => (b.length < a.length ? b : a));
  return fewest.length <= CUT_MAX ? fewest : [];
}

const ANY = '*';

/** The box at which the arrows begin that lead from a whole group to one of its own states. */
function anyStateIn({ id }: ChartState): ChartState {
  const nothing = { description: '', initial: null, invokes: [], entry: [], exit: [], states: [] };
  return { id: `${id}.${ANY}`, key: ANY, kind: 'atomic', isTrouble: false, ...nothing };
}

/**
 * The IDs of all states in the order in which an actor reaches them, so that a chart reads from its
 * initial state onwards, and only the arrows that close a loop point back.
 */
function flowOrder(
  state: ChartState,
  arrows: readonly { readonly from: string; readonly to: string }[],
): readonly string[] {
  const seen = new Set<ChartState>();
  const order: ChartState[] = [];
  const visit = (one: ChartState): void => {
    if (seen.has(one)) return;
    seen.add(one);
    const next = state.states.filter(({ id }) =>
      arrows.some(({ from, to }) => isWithin(from, one.id) && isWithin(to, id)),
    );
    for (const other of next) visit(other);
    order.unshift(one);
  };
  const initial = state.states.filter(({ id }) => id === state.initial);
  const starts = state.kind === 'parallel' ? state.states.toReversed() : state.states;
  for (const one of [...initial, ...starts]) visit(one);
  return [state.id, ...order.flatMap((child) => flowOrder(child, arrows))];
}
