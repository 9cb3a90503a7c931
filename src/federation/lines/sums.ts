/** Adds up what the processes of one or several datacenters have counted, and says what is missing. */

import { MINUTE_MS, SECOND_MS } from '../../base/time.ts';
import type { CountedLines, LineBytes, PlaceLine } from '../../model/federation/line.ts';
import type { GaugeValue } from '../../world/metrics/metrics.ts';
import { timeText } from '../links/faults.ts';
import { LINE_GAUGES, SHARED_ADDRESS } from './counts.ts';

/** A process that has begun to count this much later than the first one is named. */
const LATE_MS = 2 * MINUTE_MS;

const SHARED =
  'Servers have dialed without a tunnel from an address that several datacenters share, so those bytes count for none.';

/** What one server and its gateway have counted. */
export function readCountedLines(node: string, gauges: readonly GaugeValue[]): CountedLines {
  const Counters = gauges
    .filter(({ name }) => name === LINE_GAUGES.seconds)
    .map(({ labels, value }) => ({ Node: node, Process: labels['process'] ?? '', Seconds: value }));
  const rows = gauges.flatMap(({ name, labels: { to: Place = '', use }, value }): LineBytes[] => {
    const none = { Place, Calls: 0, Servers: 0, Backups: 0 };
    if (name === LINE_GAUGES.backups) return [{ ...none, Backups: value }];
    if (name !== LINE_GAUGES.bytes) return [];
    return [use === 'calls' ? { ...none, Calls: value } : { ...none, Servers: value }];
  });
  return { Counters, Bytes: addByPlace(rows), Gaps: [] };
}

export function addCountedLines(all: readonly CountedLines[]): CountedLines {
  return {
    Counters: all.flatMap(({ Counters }) => Counters),
    Bytes: addByPlace(all.flatMap(({ Bytes }) => Bytes)),
    Gaps: all.flatMap(({ Gaps }) => Gaps),
  };
}

/** Stands for counts that could not be read. */
export function describeGap(gap: string): CountedLines {
  return { Counters: [], Bytes: [], Gaps: [gap] };
}

function addByPlace(rows: readonly LineBytes[]): readonly LineBytes[] {
  const sums = new Map<string, LineBytes>();
  for (const { Place, Calls, Servers, Backups } of rows) {
    const sum = sums.get(Place) ?? { Calls: 0, Servers: 0, Backups: 0 };
    sums.set(Place, {
      Place,
      Calls: sum.Calls + Calls,
      Servers: sum.Servers + Servers,
      Backups: sum.Backups + Backups,
    });
  }
  return [...sums.values()];
}

/** Returns what describes the line of each place whose far ends are all in `counted`. */
export function createLineDescriber(
  { Counters, Bytes, Gaps: unread }: CountedLines,
  nowMs: number,
) {
  const startOf = (seconds: number): string => timeText(nowMs - seconds * SECOND_MS);
  const longest = Math.max(...Counters.map(({ Seconds }) => Seconds));
  const late = Counters.filter(({ Seconds }) => (longest - Seconds) * SECOND_MS > LATE_MS);
  const lateServers = late.filter(({ Process }) => Process === 'server').map(({ Node }) => Node);
  const common = [
    ...unread,
    ...late
      .filter(({ Node, Process }) => Process === 'server' || !lateServers.includes(Node))
      .map(
        ({ Node, Process, Seconds }) =>
          `The ${Process} on ${Node} has counted only since its start at ${startOf(Seconds)}.`,
      ),
  ];
  const byPlace = new Map(Bytes.map((one) => [one.Place, one]));
  return (Name: string, Kind: 'site' | 'spoke'): PlaceLine => {
    const Gaps = Kind === 'spoke' && byPlace.has(SHARED_ADDRESS) ? [...common, SHARED] : common;
    if (Counters.length === 0) return { Name, Kind, Counted: null, Gaps };
    const { Calls = 0, Servers = 0, Backups = 0 } = byPlace.get(Name) ?? {};
    // A gateway's count is a second older than its server's, and begins again when it restarts.
    const Upkeep = Math.max(Servers - Backups, 0);
    return { Name, Kind, Counted: { Calls, Backups, Upkeep, Since: startOf(longest) }, Gaps };
  };
}
