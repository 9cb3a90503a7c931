/** The errors and warnings about a store that is filling or full. */

import { advice, type Remedy, remedyText } from '../../base/shell/remedy.ts';
import { bytesText } from '../../base/text/bytes.ts';
import type { Fault } from '../../federation/diagnosis/fault.types.ts';
import type { Warning } from '../../federation/status/warnings.ts';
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
  return `the ${bytesText(limitBytes)} that the server ${node} allows${part === 'heap' ? ' in its heap' : ''}`;
}

function remedyOf({ part }: Bottleneck): Remedy {
  return part === 'heap'
    ? advice`Delete what is not needed, or restart the servers one by one with a larger heap (NODE_OPTIONS=--max-old-space-size=<MiB>).`
    : advice`Delete what is not needed, or raise limits.store_max_bytes on the servers if they have the memory for it.`;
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
    remedyText(remedyOf(bottleneck)),
    REFUSAL_END,
  ].join(' ');
}

/** The texts of the status have no figure that changes with each write. */
function largestText(view: StoreView, { part }: Bottleneck): string {
  return `The largest part are ${KIND_NAMES[largestKinds(view, part)[0]?.kind ?? 'other']}.`;
}

export function fillingWarning(datacenter: string, view: StoreView, limit: GroupLimit): Warning {
  const bottleneck = bottleneckOf(view.size, limit);
  return {
    kind: 'store.filling',
    cause: `The data of ${datacenter} take most of ${limitText(bottleneck)}. At that limit, writes that add data are refused. ${largestText(view, bottleneck)}`,
    remedy: remedyOf(bottleneck),
  };
}

export function fullFault(datacenter: string, view: StoreView, limit: GroupLimit): Fault {
  const bottleneck = bottleneckOf(view.size, limit);
  return {
    id: 'store.full',
    hop: 'leader',
    datacenter,
    cause: `${datacenter} refuses writes that add data, because its data have reached ${limitText(bottleneck)}. ${largestText(view, bottleneck)}`,
    remedy: remedyOf(bottleneck),
  };
}
