/** The round trip of a site's line: now, and as the servers of its hub have noted it. */

import './peers.css';
import { useState } from 'preact/hooks';
import { DAY_MS, HOUR_MS } from '../../../../../base/time.ts';
import { api, type ReplyOf } from '../../../../../wire/http/api.ts';
import { useLive } from '../../data/live.ts';
import type { Site } from '../../data/overview.ts';
import { span } from '../../data/words.ts';
import { Select } from '../../editor/fields.tsx';
import { Facts, Section } from '../../parts/page.tsx';
import { Loaded } from '../../parts/states.tsx';

type Past = ReplyOf<'GET /v1/operator/federation/round-trips'>;

const RANGES = [
  ['hours', 'Last 3 hours'],
  ['day', 'Last day'],
  ['week', 'Last 7 days'],
] as const;
const RANGE_MS = { hours: 3 * HOUR_MS, day: DAY_MS, week: 7 * DAY_MS };
/** The share of the drawing's height that the longest round trip takes. */
const FILLED = 0.85;
const TIME = new Intl.DateTimeFormat('en-GB', {
  weekday: 'short',
  hour: '2-digit',
  minute: '2-digit',
});

export const roundTripsOf = (name: string, dc: string) =>
  api('GET /v1/operator/federation/round-trips', { name, dc });

interface RoundTripProps {
  readonly name: string;
  /** The datacenter at the near end of the line. */
  readonly dc: string;
  readonly line: Site['Line'];
}

export function RoundTrip({ name, dc, line }: RoundTripProps) {
  const past = useLive(roundTripsOf(name, dc));
  const [range, setRange] = useState<keyof typeof RANGE_MS>('day');
  return (
    <Section
      title="Round trip"
      actions={
        <Select label="Time of the curve" value={range} choices={RANGES} onChange={setRange} />
      }
    >
      {line && (
        <Facts
          facts={{
            Latest: line.RoundTripMs > 0 ? `${line.RoundTripMs} ms` : 'not known',
            Usually: `${line.UsualMs} ms`,
            'Reconnections in 1 h': line.Reconnections,
          }}
        />
      )}
      <Loaded live={past}>
        {(value) => <Curve past={value} rangeMs={RANGE_MS[range]} usualMs={line?.UsualMs ?? 0} />}
      </Loaded>
    </Section>
  );
}

interface CurveProps {
  readonly past: Past;
  readonly rangeMs: number;
  readonly usualMs: number;
}

function Curve({ past: { PeriodMs, Periods, Gaps }, rangeMs, usualMs }: CurveProps) {
  // The browser's clock may be behind that of the servers.
  const endMs = Math.max(Date.now(), Periods?.at(-1)?.AtMs ?? 0);
  const beginMs = (Math.floor(endMs / PeriodMs) + 1) * PeriodMs - rangeMs;
  const shown = (Periods ?? []).filter(({ AtMs }) => AtMs >= beginMs);
  const [worst] = shown.toSorted((a, b) => b.LongestMs - a.LongestMs);
  if (worst === undefined)
    return <p class="muted">{['Nothing was noted in this time.', ...(Gaps ?? [])].join(' ')}</p>;
  const [width, topMs] = [rangeMs / PeriodMs, Math.max(worst.LongestMs, usualMs, 1) / FILLED];
  const barOf = (atMs: number, ms: number) =>
    `M${(atMs - beginMs) / PeriodMs} 1v${-ms / topMs}h1V1z`;
  const outages = shown.filter(({ WasOffline }) => WasOffline);
  const lastOutage = outages.at(-1);
  const caption = [
    `Each bar is the longest round trip of ${span(PeriodMs)}, and the dashed line is the usual one.`,
    worst.LongestMs > 0 && `The longest was ${worst.LongestMs} ms, on ${TIME.format(worst.AtMs)}.`,
    lastOutage && `Red marks an outage; the last was on ${TIME.format(lastOutage.AtMs)}.`,
    ...(Gaps ?? []),
  ];
  return (
    <div class="round-trips">
      <svg
        viewBox={`0 0 ${width} 1`}
        preserveAspectRatio="none"
        role="img"
        aria-label="Round trips over time"
      >
        <path class="outages" d={outages.map(({ AtMs }) => barOf(AtMs, topMs)).join('')} />
        <path
          class="bars"
          d={shown.map(({ AtMs, LongestMs }) => barOf(AtMs, LongestMs)).join('')}
        />
        {usualMs > 0 && <path class="usual" d={`M0 ${1 - usualMs / topMs}H${width}`} />}
      </svg>
      <div class="axis muted">
        <span>{TIME.format(beginMs)}</span>
        <span>{TIME.format(beginMs + rangeMs / 2)}</span>
        <span>now</span>
      </div>
      <p class="muted">{caption.filter(Boolean).join(' ')}</p>
    </div>
  );
}
