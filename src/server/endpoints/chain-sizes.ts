/**
 * Refuses a change of a config entry that would make a discovery chain too large for proxies to read.
 * The leader does that before the log. The state machine cannot, since servers of Consul would accept
 * the change; it does refuse every other broken chain.
 */

import { ChainError } from '../../model/discovery-chain/chain-error.ts';
import { compileChain } from '../../model/discovery-chain/compile.ts';
import type { ChainEntries } from '../../model/discovery-chain/entries.ts';
import { ChainSizeError, sendable } from '../../model/discovery-chain/size.ts';
import { RpcError } from '../../rpc/method.ts';
import { chainEntries, type OtherEntry } from '../../state/store/read/chain-entries.ts';
import { CHAIN_KINDS } from '../../state/store/read/exports.ts';
import { nameKey } from '../../state/store/table.ts';
import type { StoreReader } from '../../state/store/view.ts';
import { ANYWHERE, leadingTo } from '../../state/store/write/chain-rules.ts';
import type { Steps } from '../../world/turns.ts';

/**
 * Checks the chain of the entry's service, and each chain that leads to it, one in each step. Throws an
 * `RpcError`. A chain that is too large already blocks no deletion, and no change of another service.
 */
export function* requireSmallChains(view: StoreReader, changed: OtherEntry): Steps<void> {
  if (!CHAIN_KINDS.includes(changed.kind)) return;
  const before = chainEntries(view);
  const after = chainEntries(view, changed);
  for (const key of leadingTo(view, changed.name)) {
    const isOwn = key === nameKey(changed.name);
    const service = isOwn ? changed.name : key;
    const excess = findExcess(service, after);
    const isWritten = isOwn && changed.row !== null;
    if (excess && (isWritten || !findExcess(service, before))) throw new RpcError(excess.message);
    yield;
  }
}

function findExcess(service: string, entries: ChainEntries): ChainSizeError | undefined {
  try {
    sendable(compileChain({ ...ANYWHERE, service }, entries));
  } catch (error) {
    if (error instanceof ChainSizeError) return error;
    if (!(error instanceof ChainError)) throw error;
  }
  return undefined;
}
