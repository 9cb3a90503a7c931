/** The time line below a recording: one lane for each node, the position, and the buttons that move it. */

import type { ComponentChildren } from 'preact';
import { useMemo, useState } from 'preact/hooks';
import type { FlightNode } from '../recorded/flight.ts';
import type { Span } from '../recorded/steps.ts';
import { durationWords } from '../words.ts';
import { useKeys } from './canvas.tsx';
import { linkTo } from './place.ts';
import { type Player, timeText } from './player.ts';

/** A lane is drawn in this many columns, and is this high. */
const COLUMNS = 500;
const HEIGHT = 16;
const ZOOM_STEP = 4;
const SHORTEST_MS = 200;

export function TimeLine({ player }: { readonly player: Player }) {
  const { replay, move } = player;
  const { flight, whole, at } = replay;
  const [zoomed, setZoomed] = useState<Span>();
  const around = (lengthMs: number): Span | undefined => {
    const from = Math.max(whole.from, Math.min(at - lengthMs / 2, whole.to - lengthMs));
    return lengthMs >= whole.to - whole.from ? undefined : { from, to: from + lengthMs };
  };
  const isOutside = zoomed !== undefined && (at < zoomed.from || at > zoomed.to);
  const span = (isOutside ? around(zoomed.to - zoomed.from) : zoomed) ?? whole;
  const lengthMs = Math.max(span.to - span.from, 1);
  const zoom = (factor: number): void =>
    setZoomed(around(Math.max(lengthMs * factor, SHORTEST_MS)));
  const xOf = (time: number): number => ((time - span.from) / lengthMs) * COLUMNS;
  const bars = useMemo(() => barsOf(player, span), [player.fits, span.from, span.to]);
  useKeys((key) => {
    if (key === ',') move('before');
    if (key === '.') move('after');
  });
  const marks = new Set(flight.history.map((line) => Math.floor(xOf(line.at))));
  return (
    <footer class="time-line">
      <div class="bar">
        <button type="button" title="One step back (,)" onClick={() => move('before')}>
          ◀ Back
        </button>
        <button type="button" title="One step forward (.)" onClick={() => move('after')}>
          Forward ▶
        </button>
        <output aria-label="Position">{momentText(at)}</output>
        <span class="gap" />
        {flight.notes.length > 0 && <Notes notes={flight.notes} />}
        <span class="muted">
          {timeText(span.from).slice(0, 8)} to {timeText(span.to).slice(0, 8)} (
          {durationWords(lengthMs)})
        </span>
        <button type="button" onClick={() => zoom(1 / ZOOM_STEP)}>
          Zoom in
        </button>
        <button type="button" disabled={zoomed === undefined} onClick={() => zoom(ZOOM_STEP)}>
          Zoom out
        </button>
      </div>
      <div class="lanes" style={{ '--lanes': replay.nodes.length + Math.min(marks.size, 1) }}>
        {replay.nodes.map(({ name, spans }, node) => (
          <div key={name} class="lane">
            <span>
              <a href={linkTo({ process: name })}>{name}</a> <ClockNote node={flight.nodes[node]} />
            </span>
            <Lane title={`When ${name} has recorded, and what`} x={xOf(at)}>
              {spans.map(({ from, to }) => (
                <rect
                  key={from}
                  class="ran"
                  x={xOf(from)}
                  width={Math.max(xOf(to) - xOf(from), 0.5)}
                  height={HEIGHT}
                />
              ))}
              <path class="news" d={bars[node]?.news} />
              <path class="trouble" d={bars[node]?.trouble} />
            </Lane>
          </div>
        ))}
        {flight.history.length > 0 && (
          <div class="lane">
            <span class="muted">history</span>
            <Lane title="The lines of the history" x={xOf(at)}>
              <path class="lines" d={[...marks].map((x) => barPath(x, HEIGHT * 0.7)).join('')} />
            </Lane>
          </div>
        )}
        <input
          type="range"
          aria-label="Time"
          aria-valuetext={momentText(at)}
          min={Math.floor(span.from)}
          max={Math.ceil(span.to)}
          step={Math.max(1, Math.round(lengthMs / 2000))}
          value={at}
          onInput={(event) => player.goToTime(event.currentTarget.valueAsNumber)}
        />
      </div>
    </footer>
  );
}

function Lane(props: {
  readonly title: string;
  readonly x: number;
  readonly children: ComponentChildren;
}) {
  return (
    <svg viewBox={`0 0 ${COLUMNS} ${HEIGHT}`} preserveAspectRatio="none" role="img">
      <title>{props.title}</title>
      {props.children}
      <line x1={props.x} x2={props.x} y2={HEIGHT} />
    </svg>
  );
}

function ClockNote({ node }: { readonly node: FlightNode | undefined }) {
  if (!node?.clock) return <span class="muted">clock not compared</span>;
  const { aheadMs, errorMs } = node.clock;
  const side = aheadMs > 0 ? 'ahead' : 'behind';
  const difference = `was ${durationWords(Math.abs(aheadMs))} ${side}`;
  return (
    <span class="muted" title="Its times are corrected by what was measured at the collection.">
      clock {aheadMs === 0 ? '' : difference} ±{durationWords(errorMs)}
    </span>
  );
}

function Notes({ notes }: { readonly notes: readonly string[] }) {
  return (
    <details class="notes">
      <summary class="warning">
        {notes.length === 1 ? '1 note' : `${notes.length} notes`} on what is missing or uncertain
      </summary>
      <div>
        {notes.map((note) => (
          <p key={note}>{note}</p>
        ))}
      </div>
    </details>
  );
}

function momentText(at: number): string {
  const day = new Date(at).toLocaleDateString('en-GB', { dateStyle: 'medium' });
  const parts = new Intl.DateTimeFormat('en-GB', { timeZoneName: 'short' }).formatToParts(at);
  const zone = parts.find(({ type }) => type === 'timeZoneName')?.value ?? '';
  return `${day}, ${timeText(at)} ${zone}`;
}

function barPath(x: number, height: number): string {
  return `M${x} ${HEIGHT}v${-height}h1v${height}z`;
}

/** For each node, a bar in each column whose height grows with the number of steps there. */
function barsOf({ replay, fits }: Player, { from, to }: Span) {
  const lanes = replay.nodes.map(() => ({
    news: new Map<number, number>(),
    trouble: new Map<number, number>(),
  }));
  for (const step of replay.steps.slice(replay.stepsUntil(from - 1), replay.stepsUntil(to))) {
    const counts = fits(step)
      ? lanes[step.node]?.[replay.isTrouble(step) ? 'trouble' : 'news']
      : undefined;
    const x = Math.min(
      Math.floor(((step.entry.at - from) / (to - from || 1)) * COLUMNS),
      COLUMNS - 1,
    );
    counts?.set(x, (counts.get(x) ?? 0) + 1);
  }
  const pathOf = (counts: ReadonlyMap<number, number>): string =>
    Array.from(counts, ([x, count]) => barPath(x, Math.min(HEIGHT, 5 + 2 * Math.log2(count)))).join(
      '',
    );
  return lanes.map(({ news, trouble }) => ({ news: pathOf(news), trouble: pathOf(trouble) }));
}
