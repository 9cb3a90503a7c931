/** The errors and warnings about a store that is filling or full. */

import { remedyText } from '../../base/shell/remedy.ts';
import { bytesText } from '../../base/text/bytes.ts';
import type { Fault } from '../../federation/problems/found.ts';
import { fault } from '../../federation/problems/found.ts';
import { quotaRemedy, quotaText } from '../../federation/problems/kinds/servers.ts';
import type { Warning } from '../../federation/status/warnings.ts';
import { warning } from '../../federation/status/warnings.ts';
import { STORE_FULL } from '../../rpc/errors.ts';
import { type StoreSize, sumOf } from '../../state/store/size.ts';
import type { StoreView } from '../../state/store/view.ts';
import { KIND_NAMES, largestKinds } from './kinds.ts';
import { type Bottleneck, bottleneckOf, type GroupLimit } from './limit.ts';

const KINDS_NAMED_MAX = 3;
/** A kind below this share of the largest one is not named. */
const NAMED_SHARE_MIN = 0.02;
/** The last words of a refusal, after which `users.ts` adds the names that the caller may read. */
export const REFUSAL_END = 'Writes are then accepted again without a restart.';

function limitText({ part, node, limitBytes }: Bottleneck): string {
  return quotaText(bytesText(limitBytes), node, part === 'heap');
}

/** Such as `keys (90 MiB); sessions (4 MiB)`. */
export function kindsText(view: StoreView, { part }: Bottleneck): string {
  const kinds = largestKinds(view, part).slice(0, KINDS_NAMED_MAX);
  return kinds
    .filter(({ bytes }) => bytes >= NAMED_SHARE_MIN * (kinds[0]?.bytes ?? 0))
    .map(({ kind, bytes }) => `${KIND_NAMES[kind]} (${bytesText(bytes)})`)
    .join('; ');
}

export function refusalText(view: StoreView, limit: GroupLimit, growth: StoreSize): string {
  const bottleneck = bottleneckOf(sumOf(view.size, growth), limit);
  const part = `${bottleneck.part}Bytes` as const;
  return [
    `${STORE_FULL}: it would add ${bytesText(growth[part])},`,
    `and the data take ${bytesText(view.size[part])} of ${limitText(bottleneck)}.`,
    `The largest kinds: ${kindsText(view, bottleneck)}.`,
    remedyText(quotaRemedy({ isOfHeap: bottleneck.part === 'heap' })),
    REFUSAL_END,
  ].join(' ');
}

/** The texts of the status have no figure that changes with each write. */
function fieldsOf(datacenter: string, view: StoreView, limit: GroupLimit) {
  const { part, node, limitBytes } = bottleneckOf(view.size, limit);
  const largest = KIND_NAMES[largestKinds(view, part)[0]?.kind ?? 'other'];
  return { datacenter, node, limit: bytesText(limitBytes), isOfHeap: part === 'heap', largest };
}

export function fillingWarning(datacenter: string, view: StoreView, limit: GroupLimit): Warning {
  return warning('store.filling', fieldsOf(datacenter, view, limit));
}

export function fullFault(datacenter: string, view: StoreView, limit: GroupLimit): Fault {
  return fault('store.full', fieldsOf(datacenter, view, limit));
}
