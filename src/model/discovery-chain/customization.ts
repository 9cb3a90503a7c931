/** The hash that distinguishes a chain with overrides from the one without. */

import type { ChainDraft } from './draft.ts';
import { structuralHash } from './structural-hash.ts';

const HASH_DIGITS = 8;

/**
 * The resulting protocol of the chain, and the hash of all overrides that had an effect; empty if
 * there are none. Proxies add the hash to names, so that both chains can be used side by side.
 */
export function customized(draft: ChainDraft): { protocol: string; hash: string } {
  const { customizedBy, request, protocol: spoken } = draft;
  const { meshGatewayMode, protocol, connectTimeout } = request.overrides;
  if (protocol !== '' && protocol !== spoken) customizedBy.add('protocol');
  if (customizedBy.size === 0) return { protocol: spoken, hash: '' };
  const Mode = customizedBy.has('meshGatewayMode') ? meshGatewayMode : '';
  const hash = structuralHash({
    type: '',
    fields: {
      OverrideMeshGateway: { type: 'MeshGatewayConfig', fields: { Mode } },
      OverrideProtocol: customizedBy.has('protocol') ? protocol : '',
      OverrideConnectTimeout: customizedBy.has('connectTimeout') ? BigInt(connectTimeout) : 0n,
    },
  });
  return { protocol: protocol || spoken, hash: hash.toString(16).slice(0, HASH_DIGITS) };
}
