/** Draws the graph of calls. The label of an arrow opens its details, or offers to allow the call. */

import { useMemo } from 'preact/hooks';
import { placeText } from '../../data/calls.ts';
import { Icon } from '../../parts/icon.tsx';
import { Status } from '../../parts/marks.tsx';
import { useWidth } from '../../parts/width.ts';
import { href, hrefWith } from '../../shell/address.ts';
import { nameOf, TONES } from './arrow.tsx';
import type { Arrow, Service } from './graph.ts';
import { layoutOf, NARROW, type Point, type Shape, WIDE } from './layout.ts';

/** With more, a service shows their number. */
const PLACES_NAMED = 2;
const WIDE_FROM_PX = 600;
const SHORT = new Intl.NumberFormat('en', { notation: 'compact' });

/** The line through the points, and the head of its arrow. */
function pathsOf(points: readonly Point[], { direction }: Shape): readonly [string, string] {
  const at = (along: number, across: number) =>
    direction === 'right' ? `${along} ${across}` : `${across} ${along}`;
  const flat = points.map(({ x, y }) => (direction === 'right' ? { x, y } : { x: y, y: x }));
  const line = flat.map(({ x, y }, index) => {
    const before = flat[index - 1];
    if (before === undefined) return `M${at(x, y)}`;
    const middle = (before.x + x) / 2;
    return `C${at(middle, before.y)} ${at(middle, y)} ${at(x, y)}`;
  });
  const [before, end] = flat.slice(-2);
  if (!before || !end) return ['', ''];
  const back = end.x + (end.x > before.x ? -6 : 6);
  return [line.join(''), `M${at(back, end.y - 4)}L${at(end.x, end.y)}L${at(back, end.y + 4)}`];
}

function labelOf({ verdict, connections, to }: Arrow): string {
  if (verdict === 'denied' || verdict === 'failing') return verdict;
  if (verdict === 'unknown' && to.peer === '') return 'not known';
  if (connections === undefined) return verdict === 'partly' ? 'by request' : 'declared';
  return connections === 0
    ? 'no calls'
    : `${SHORT.format(connections)} ${connections === 1 ? 'call' : 'calls'}`;
}

const at = ({ x, y }: Point) => ({ left: `${x}px`, top: `${y}px` });

interface DrawingProps {
  readonly arrows: readonly Arrow[];
  readonly services: readonly Service[];
}

export function Drawing({ arrows: given, services }: DrawingProps) {
  // The order of the arrows follows their verdicts, and the drawing must not.
  const arrows = given.toSorted((a, b) => (a.id < b.id ? -1 : 1));
  const room = useWidth();
  const shape = room.width > 0 && room.width < WIDE_FROM_PX ? NARROW : WIDE;
  const { width, height, centres, routes } = useMemo(
    () =>
      layoutOf(
        arrows.map(({ from, to }) => ({ from: from.id, to: to.id })),
        shape,
      ),
    [arrows.map(({ id }) => id).join(), shape],
  );
  return (
    <div ref={room.ref} role="group" class="map calls" aria-label="Graph of calls" tabIndex={0}>
      <div style={{ width: `${width}px`, height: `${height}px` }}>
        {arrows.map((arrow, index) => {
          const route = routes[index];
          const [line, head] = pathsOf(route?.points ?? [], shape);
          const tone = TONES[arrow.verdict];
          return (
            route && (
              <div key={arrow.id} class={`path is-${tone} ${arrow.verdict}-call`}>
                <svg aria-hidden="true">
                  <path class="line" d={line} />
                  <path d={head} />
                </svg>
                <span class="placed" style={at(route.label)}>
                  <a
                    class={`path-label ${tone}`}
                    href={hrefWith({ call: arrow.id })}
                    title={arrow.text}
                    aria-label={`${nameOf(arrow)}: ${labelOf(arrow)}`}
                  >
                    {tone === 'critical' && <Icon name="critical" />}
                    {labelOf(arrow)}
                  </a>
                </span>
              </div>
            )
          );
        })}
        {services.map((service) => {
          const centre = centres.get(service.id);
          return (
            centre && <Card key={service.id} service={service} centre={centre} size={shape.node} />
          );
        })}
      </div>
    </div>
  );
}

function Card({
  service: { name, peer, health, places },
  centre,
  size,
}: {
  readonly size: Shape['node'];
  readonly service: Service;
  readonly centre: Point;
}) {
  const named = places.map(placeText).join(', ');
  const where =
    places.length > PLACES_NAMED ? `${places.length} datacenters` : named || 'not reached yet';
  return (
    <a
      class="neighbour placed"
      style={{ ...at(centre), width: `${size.width}px`, height: `${size.height}px` }}
      href={peer === '' ? href(['services', name]) : href(['peers'])}
      title={`${name}: ${named}`}
    >
      <Status health={health}>{name}</Status>
      <small class="muted cut">{peer === '' ? where : `@${peer}`}</small>
    </a>
  );
}
