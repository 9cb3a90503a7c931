/** `DiscoveryChain.Get` on a server. */

import { RpcError, type ServedMethod, serve } from '../../rpc/method.ts';
import { DISCOVERY_CHAIN_GET } from '../../rpc/methods/discovery-chain.ts';
import { discoveryChain } from '../../state/store/index.ts';
import { requireConnect } from './connect-ca.ts';
import type { Needs, ReadDeps } from './deps.ts';
import { answerRead } from './read.ts';

type ChainDeps = ReadDeps & Needs<'connect'>;

export function discoveryChainEndpoints(deps: ChainDeps): readonly ServedMethod[] {
  return [
    serve(DISCOVERY_CHAIN_GET, async (request, origin) => {
      requireConnect(deps);
      if (request.Name === '') throw new RpcError('Must provide service name');
      return answerRead(deps, request, origin, (reader) => {
        const { index, result } = discoveryChain(reader, request, deps.datacenter);
        return { index, result: { Chain: result } };
      });
    }),
  ];
}
