/** `DiscoveryChain.Get` on a server. */

import type { CompiledDiscoveryChain } from '../../model/discovery-chain/discovery-chain.ts';
import { estimateChainBytes } from '../../model/discovery-chain/size.ts';
import { RpcError, type ServedMethod, serve } from '../../rpc/method.ts';
import { DISCOVERY_CHAIN_GET } from '../../rpc/methods/discovery-chain.ts';
import { discoveryChain, type StoreReader } from '../../state/store/index.ts';
import { requireConnect } from './connect-ca.ts';
import type { InvitingSetup, Needs, ReadDeps } from './deps.ts';
import { answerRead, questionOf } from './read.ts';

type ChainDeps = ReadDeps & Needs<'connect'> & { readonly inviting?: InvitingSetup | undefined };

/** A chain repeats its names many times, in its keys, server names and hashes. */
const NAME_LENGTH_MAX = 65_536;

export function discoveryChainEndpoints(deps: ChainDeps): readonly ServedMethod[] {
  return [
    serve(DISCOVERY_CHAIN_GET, async (request, origin) => {
      requireConnect(deps);
      if (request.Name === '') throw new RpcError('Must provide service name');
      const { Name, EvaluateInDatacenter, EvaluateInNamespace, OverrideProtocol } = request;
      const texts = [Name, EvaluateInDatacenter, EvaluateInNamespace, OverrideProtocol];
      if (texts.some(({ length }) => length > NAME_LENGTH_MAX)) {
        throw new RpcError(`the names of a chain may have at most ${NAME_LENGTH_MAX} characters`);
      }
      const read = (reader: StoreReader) => {
        const { index, result } = discoveryChain(reader, request, deps.datacenter);
        const Chain = deps.inviting ? throughGateways(result, deps.datacenter) : result;
        return { index, result: { Chain } };
      };
      // The proxies that call one service ask the same question, whichever agents they belong to.
      const { EvaluateInPartition, OverrideMeshGateway, OverrideConnectTimeout } = request;
      return answerRead(deps, request, origin, read, {
        question: questionOf(
          'chain',
          texts,
          EvaluateInPartition,
          OverrideMeshGateway.Mode,
          String(OverrideConnectTimeout),
        ),
        bytesOf: ({ Chain }) => estimateChainBytes(Chain),
      });
    }),
  ];
}

/** Under `start`, gateways are the only way between datacenters, so the default mode is `local`. */
function throughGateways(chain: CompiledDiscoveryChain, own: string): CompiledDiscoveryChain {
  const targets = Object.entries(chain.Targets ?? {}).map(([id, target]) => {
    const isOpen = target.MeshGateway.Mode === '' && !target.External && target.Datacenter !== own;
    return [id, isOpen ? { ...target, MeshGateway: { Mode: 'local' } } : target] as const;
  });
  return { ...chain, Targets: Object.fromEntries(targets) };
}
