/** `DiscoveryChain.*` */

import {
  DiscoveryChainRequest,
  DiscoveryChainResponse,
} from '../../model/discovery-chain/discovery-chain.ts';
import type { RpcMethod } from '../method.ts';
import { mayReadSettings } from '../permits/config-entry.ts';

export const DISCOVERY_CHAIN_GET: RpcMethod<DiscoveryChainRequest, DiscoveryChainResponse> = {
  name: 'DiscoveryChain.Get',
  request: DiscoveryChainRequest,
  reply: DiscoveryChainResponse,
  effect: { does: 'read', object: ({ Name }) => Name },
  needs: { rights: ({ Name }) => [['service:read', Name]], permits: mayReadSettings },
};
