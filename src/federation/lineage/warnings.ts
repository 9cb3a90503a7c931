/** Reports the places that have gone back in time: this one, and its neighbours. */

import { ROWS } from '../../state/rows/table.ts';
import { checkedRecordIn } from '../../state/store/read/checked-record.ts';
import type { StoreReader } from '../../state/store/view.ts';
import { timeText } from '../links/faults.ts';
import { firstFew } from '../problems/words.ts';
import { type Warning, warning } from '../status/warnings.ts';
import { findNeighbours, type OwnGap, readOwnGap } from './records.ts';

export function listGapWarnings(reader: StoreReader, datacenter: string): readonly Warning[] {
  const own = readOwnGap(reader, datacenter);
  const ofOthers = findNeighbours(reader, ({ seen }) => seen?.gap).map(({ name, seen }) =>
    warning('lineage.went-back', {
      datacenter,
      place: name,
      witnesses: [datacenter],
      witnessCount: 1,
      since: formatTime(seen?.gap?.sinceMs),
      until: formatTime(seen?.stamp.atMs),
    }),
  );
  return own === undefined ? ofOthers : [describeOwnGap(reader, datacenter, own), ...ofOthers];
}

export function describeOwnGap(reader: StoreReader, datacenter: string, gap: OwnGap): Warning {
  const connected = checkedRecordIn(reader, ROWS.connectedSinceGap)?.places ?? [];
  return warning('lineage.went-back', {
    datacenter,
    place: datacenter,
    witnesses: firstFew(gap.witnesses),
    witnessCount: gap.witnesses.length,
    isClaim: gap.isClaim,
    since: formatTime(gap.sinceMs),
    until: formatTime(gap.untilMs),
    connected: firstFew(connected),
    connectedCount: connected.length,
  });
}

function formatTime(unixMs = 0): string {
  return unixMs === 0 ? '' : timeText(unixMs);
}
