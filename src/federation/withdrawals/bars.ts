/** Lists what sidecars must refuse although its certificate is valid. The servers read it from their store. */

import { Memo } from '../../base/memoize.ts';
import { MINUTE_MS } from '../../base/time.ts';
import { apartRules, SHAPE_KIND } from '../../model/federation/shape.ts';
import type { TrustBundle } from '../../model/peering/peering.ts';
import { type Bars, peerMark } from '../../model/withdrawals/bars.ts';
import { MARK_DIGITS } from '../../model/withdrawals/mark.ts';
import { OF_PERSON, type Withdrawal } from '../../model/withdrawals/withdrawal.ts';
import { ROWS } from '../../state/rows/table.ts';
import { trustBundles } from '../../state/store/read/peering.ts';
import { configEntries, systemMetadata } from '../../state/store/read/small-tables.ts';
import type { StoreReader } from '../../state/store/view.ts';
import { removedOthers } from '../members/barred.ts';
import { shapeAmong } from '../paths/stored.ts';
import { readLedger } from './ledger.ts';

/** A peer is told the latest marks, and no more are taken from one. */
const PEER_MARKS_MAX = 1_024;

/** A person's certificate has expired by then, and a peer that was online has ended its calls. */
const PERSON_MARK_MS = 20 * MINUTE_MS;

/** The field `WithdrawnMarks` of this mesh's trust bundle. The logouts of a day must not crowd out a service's mark. */
export function writeMarksForPeers(reader: StoreReader): string {
  const all = readLedger(reader, 'certificates').result.filter((one) => !one.IsRevived);
  const latestMs = all.at(-1)?.AtMs ?? 0;
  const isSpent = ({ Detail, AtMs }: Withdrawal) =>
    Detail === OF_PERSON && AtMs < latestMs - PERSON_MARK_MS;
  const ranked = [...all.filter(isSpent), ...all.filter((one) => !isSpent(one))];
  return ranked
    .slice(-PEER_MARKS_MAX)
    .map(({ Name }) => Name)
    .join('');
}

export function areMarksOfPeer(text: string): boolean {
  return text.length <= PEER_MARKS_MAX * MARK_DIGITS && text.length % MARK_DIGITS === 0;
}

const OF_PEERS = new Memo<TrustBundle, readonly string[]>();

export function splitMarks(text: string): readonly string[] {
  return Array.from({ length: text.length / MARK_DIGITS }, (_, at) =>
    text.slice(at * MARK_DIGITS, (at + 1) * MARK_DIGITS),
  );
}

function listPeerMarks(bundle: TrustBundle): readonly string[] {
  const { TrustDomain, WithdrawnMarks: text } = bundle;
  return OF_PEERS.from(bundle, '', () =>
    splitMarks(text).map((mark) => peerMark(TrustDomain, mark)),
  );
}

/** The marks that this mesh has withdrawn, the oldest first. */
function readWithdrawnMarks(reader: StoreReader) {
  const { index, result } = readLedger(reader, 'certificates');
  return { index, result: result.filter((one) => !one.IsRevived).map(({ Name }) => Name) };
}

export function readBars(reader: StoreReader, own: string) {
  const marks = readWithdrawnMarks(reader);
  const replaced = readLedger(reader, 'datacenter');
  const bundles = trustBundles(reader);
  const entries = configEntries(reader, SHAPE_KIND);
  const apart = apartRules(shapeAmong(entries.result), own);
  const charterIndex = systemMetadata(reader, ROWS.charter.name).result?.ModifyIndex ?? 0;
  const bars: Bars = {
    Marks: [...marks.result, ...bundles.result.flatMap(listPeerMarks)],
    Removed: removedOthers(reader, own),
    Replaced: replaced.result.map(({ Name, AtMs }) => ({ Datacenter: Name, AtMs })),
    Apart: apart.map(({ pattern, except }) => ({ Pattern: pattern, Except: except })),
  };
  const index = Math.max(
    1,
    marks.index,
    replaced.index,
    bundles.index,
    entries.index,
    charterIndex,
  );
  return { index, result: { Bars: bars } };
}
