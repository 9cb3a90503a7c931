/** The method of `federation set-address`, which tells a datacenter the new address of another one. */

import { AddressRequest } from '../../model/federation/federation-status.ts';
import { str, struct } from '../../wire/msgpack/schema.ts';
import { phrase } from '../effect.ts';
import type { RpcMethod } from '../method.ts';

/** `Refusal` says why nothing was stored; it is empty otherwise. */
export const OPERATOR_SET_ADDRESS: RpcMethod<AddressRequest, { readonly Refusal: string }> = {
  name: 'Operator.FederationSetAddress',
  request: AddressRequest,
  reply: struct({ Refusal: str }),
  effect: {
    does: 'change',
    object: ({ Name, Address }) => phrase(Name, Address),
    failure: (_, { Refusal }) => Refusal || undefined,
    command: (request) => ({
      Name: 'federation set-address',
      words: [request.Name, request.Address],
    }),
  },
  needs: { rights: () => [['operator:write']] },
  routing: { to: 'leader', access: 'write' },
};
