/**
 * The limits of a chain as a whole. Its entries multiply: each subset that a router leads to gets
 * all failover targets, each target repeats the filter of its subset, and each split is repeated
 * for all splits below it. So entries of some kilobytes, each within its own limits, could make a
 * chain that no server can hold.
 */

import { bytesText } from '../../base/text/bytes.ts';
import { shortName } from '../../base/text/short-name.ts';
import { ChainError } from './chain-error.ts';
import type { CompiledDiscoveryChain } from './discovery-chain.ts';
import type { ChainDraft } from './draft.ts';

/** The most failover targets of all resolvers of a chain together. */
const FAILOVER_TARGETS_MAX = 10_000;
/** The most splits of one splitter, with those of the splitters below it. */
const SPLITS_MAX = 10_000;
/** The most splits and changes of headers that merging all nested splitters of a chain may create. */
const MERGED_MAX = 100_000;
const BYTES_MAX = 16 * 1024 * 1024;
/** What each value counts as, besides its text and its name. */
const VALUE_BYTES = 2;

/** The entries are valid, but their chain is beyond a limit that only mobius has. */
export class ChainSizeError extends ChainError {
  constructor(service: string, beyond: string, remedy: string) {
    const name = JSON.stringify(shortName(service));
    super(`the chain of ${name} is too large: it has more than ${beyond}. ${remedy}`);
  }
}

export function hasTooManyFailovers({ failoverTargets }: ChainDraft): boolean {
  return failoverTargets > FAILOVER_TARGETS_MAX;
}

/** Throws if the draft has left out failover targets. */
export function requireAllFailovers(draft: ChainDraft): void {
  if (!hasTooManyFailovers(draft)) return;
  throw new ChainSizeError(
    draft.request.service,
    `${FAILOVER_TARGETS_MAX} failover targets`,
    'Lead to fewer services and subsets, or give each fewer targets',
  );
}

/** Throws if one splitter would get too many `splits`, or all together too much that is `merged`. */
export function requireFewSplits(service: string, splits: number, merged: number): void {
  if (splits <= SPLITS_MAX && merged <= MERGED_MAX) return;
  throw new ChainSizeError(
    service,
    splits > SPLITS_MAX
      ? `${SPLITS_MAX} splits`
      : `${MERGED_MAX} splits and changes of headers in nested splitters`,
    'A split that leads to a splitter is repeated for each split there, with its headers: nest fewer splitters, or change fewer headers in them',
  );
}

/** Returns the chain, or throws if it is too large to be sent. A shared part counts each time. */
export function sendable(chain: CompiledDiscoveryChain): CompiledDiscoveryChain {
  if (roomAfter(chain, BYTES_MAX) >= 0) return chain;
  throw new ChainSizeError(
    chain.ServiceName,
    bytesText(BYTES_MAX),
    'Each of its targets repeats names, filters and settings: use fewer targets, or shorten those',
  );
}

/** About the memory that a chain takes. */
export function estimateChainBytes(chain: CompiledDiscoveryChain): number {
  return BYTES_MAX - roomAfter(chain, BYTES_MAX);
}

/** What `value` leaves of `room` bytes. It stops counting below zero, so `room` bounds its work. */
function roomAfter(value: unknown, room: number): number {
  let left = room - VALUE_BYTES;
  if (typeof value === 'string' || value instanceof Uint8Array) return left - value.length;
  if (typeof value !== 'object' || value === null) return left;
  const isList = Array.isArray(value);
  for (const [name, part] of Object.entries(value)) {
    left = roomAfter(part, isList ? left : left - name.length);
    if (left < 0) break;
  }
  return left;
}
