/** Compiles discovery chains from the config entries in the store. */

import { virtualAddress } from '../../../model/catalog/virtual-ip.ts';
import { ChainError } from '../../../model/discovery-chain/chain-error.ts';
import { compileChain } from '../../../model/discovery-chain/compile.ts';
import type {
  CompiledDiscoveryChain,
  DiscoveryChainRequest,
} from '../../../model/discovery-chain/discovery-chain.ts';
import { PARTITION } from '../../../model/discovery-chain/draft.ts';
import { protocolOf } from '../../../model/discovery-chain/protocol.ts';
import { sendable } from '../../../model/discovery-chain/size.ts';
import type { Indexed } from '../blocking-query.ts';
import { maxIndex } from '../index-rows.ts';
import { configEntriesTable } from '../tables.ts';
import type { StoreReader } from '../view.ts';
import { chainEntries, followedEntries } from './chain-entries.ts';
import { caConfiguration } from './small-tables.ts';
import { virtualRow } from './virtual-ip.ts';

/** `here`: the local datacenter. Throws a `ChainError` when the entries form no valid chain. */
export function discoveryChain(
  reader: StoreReader,
  request: DiscoveryChainRequest,
  here: string,
): Indexed<CompiledDiscoveryChain> {
  const authority = caConfiguration(reader);
  if (authority.result === null) throw new ChainError('no cluster ca config setup');
  const result = compiled(
    {
      service: request.Name,
      datacenter: request.EvaluateInDatacenter || here,
      usedIn: here,
      trustDomain: `${authority.result.ClusterID}.consul`,
      partition: request.EvaluateInPartition === null ? '' : PARTITION,
      overrides: {
        meshGatewayMode: request.OverrideMeshGateway.Mode,
        protocol: request.OverrideProtocol,
        connectTimeout: request.OverrideConnectTimeout,
      },
    },
    followedEntries(reader),
  );
  // The names of targets contain the trust domain, which a secondary takes from its primary.
  const index = Math.max(maxIndex(reader.unwatched, configEntriesTable.name), authority.index);
  const virtual = virtualRow(reader, request.Name);
  if (virtual === undefined) return { index, result };
  const AutoVirtualIPs = [virtualAddress(virtual.IP)];
  // Running proxies wait for a higher index, and must learn of addresses that are assigned by hand.
  const assignedAt = virtual.ModifyIndex > virtual.CreateIndex ? virtual.ModifyIndex : 0;
  return {
    index: Math.max(index, assignedAt),
    result: { ...result, AutoVirtualIPs, ManualVirtualIPs: virtual.ManualIPs },
  };
}

/** A change further down may have broken the chain: a write only checks chains one step up. */
function compiled(...given: Parameters<typeof compileChain>): CompiledDiscoveryChain {
  try {
    return sendable(compileChain(...given));
  } catch (cause) {
    if (!(cause instanceof ChainError)) throw cause;
    throw new ChainError(`failed to compile discovery chain: ${cause.message}`, { cause });
  }
}

/** The protocol of a service, from its own defaults or those of all proxies. */
export function protocolOfService(reader: StoreReader, name: string): string {
  return protocolOf(chainEntries(reader), name);
}
